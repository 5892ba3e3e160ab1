// Oracle runs the published kube-scheduler over an in-memory API and a fake clock, and prints the expected results of
// the conformance tests. ../README.md describes its input and output.
//
//	oracle decide [--lines] [--config FILE] [--feature-gates LIST] [--pod NS/NAME]... FILE|DIR...
//	oracle run [--config FILE] [--feature-gates LIST] --script FILE FILE|DIR...
//	oracle calls [--config FILE] [--feature-gates LIST] FILE...
//	oracle config [--feature-gates LIST] [FILE]
//	oracle gates
//
// A DIR expands to its cluster.yaml, pending.yaml and extenders.yaml, and to its config.yaml unless --config is given.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	goruntime "runtime"
	"strings"
	"unsafe"

	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/klog/v2"
	configv1 "k8s.io/kube-scheduler/config/v1"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	configscheme "k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/metrics"
	"sigs.k8s.io/yaml"
)

//go:linkname flushBackoffQCompleted k8s.io/kubernetes/pkg/scheduler/backend/queue.(*PriorityQueue).flushBackoffQCompleted
func flushBackoffQCompleted(q *queue.PriorityQueue, logger klog.Logger)

//go:linkname lenBackoff k8s.io/kubernetes/pkg/scheduler/backend/queue.(*backoffQueue).lenBackoff
func lenBackoff(q unsafe.Pointer) int

func popFromBackoffQ() bool {
	return utilfeature.DefaultFeatureGate.Enabled(features.SchedulerPopFromBackoffQ)
}

func main() {
	klog.LogToStderr(true)
	klog.OsExit = reportExit
	if err := run(os.Args[1:]); err != nil {
		fail(err)
	}
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "oracle:", err)
	os.Exit(1)
}

// reportExit names the function that called klog.FlushAndExit, because the scheduler's own log is discarded.
func reportExit(int) {
	caller, _, _, _ := goruntime.Caller(2)
	fail(fmt.Errorf("kube-scheduler exited in %s", goruntime.FuncForPC(caller).Name()))
}

// printCalls runs the command calls. calls.go sets it for the release that the lessons teach.
var printCalls = func([]string, *config.KubeSchedulerConfiguration, io.Writer) error {
	return fmt.Errorf("calls requires the oracle of the default release")
}

func run(args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("usage: oracle decide|run|calls|config|gates ...")
	}
	fs := flag.NewFlagSet(args[0], flag.ExitOnError)
	cfgFile := fs.String("config", "", "KubeSchedulerConfiguration")
	gates := fs.String("feature-gates", "", "feature gates")
	emulated := fs.String("emulated-version", "", "use the feature gate defaults of an older release, such as 1.34")
	script := fs.String("script", "", "commands for 'run'")
	var only podList
	fs.Var(&only, "pod", "decide only this pod (repeatable)")
	lines := fs.Bool("lines", false, "for 'decide': print one line of JSON per pod")
	v := fs.String("v", "0", "klog verbosity")
	if err := fs.Parse(args[1:]); err != nil {
		return err
	}
	var level klog.Level
	if err := level.Set(*v); err != nil {
		return err
	}
	kfs := flag.NewFlagSet("klog", flag.ContinueOnError)
	klog.InitFlags(kfs)
	_ = kfs.Set("v", *v)
	if *v == "0" {
		_ = kfs.Set("logtostderr", "false")
		_ = kfs.Set("stderrthreshold", "FATAL")
		klog.SetOutput(io.Discard)
	}
	metrics.Register()
	if err := setGates(*emulated, *gates); err != nil {
		return err
	}
	if args[0] == "gates" {
		return printGates(os.Stdout)
	}
	var files []string
	dir := "."
	for _, a := range fs.Args() {
		if st, err := os.Stat(a); err == nil && st.IsDir() {
			more, cfg := caseFiles(a)
			files = append(files, more...)
			dir = a
			if f := filepath.Join(a, "extenders.yaml"); exists(f) {
				extendersYAML = f
			}
			if *cfgFile == "" {
				*cfgFile = cfg
			}
		} else {
			files = append(files, a)
		}
	}
	if args[0] == "config" {
		if len(files) > 0 {
			*cfgFile = files[0]
		}
		cfg, err := loadConfig(*cfgFile)
		if err != nil {
			return err
		}
		return printConfig(cfg)
	}
	cfg, err := loadConfig(*cfgFile)
	if err != nil {
		return err
	}
	var objs []runtime.Object
	for _, f := range files {
		o, err := readObjects(f)
		if err != nil {
			return err
		}
		objs = append(objs, o...)
	}
	switch args[0] {
	case "decide":
		d, err := decideAll(objs, cfg, only.set())
		if err != nil {
			return err
		}
		enc := json.NewEncoder(os.Stdout)
		enc.SetEscapeHTML(false)
		if *lines {
			for _, one := range d {
				if err := enc.Encode(one); err != nil {
					return err
				}
			}
			return nil
		}
		enc.SetIndent("", " ")
		return enc.Encode(d)
	case "run":
		in := os.Stdin
		if *script != "" && *script != "-" {
			f, err := os.Open(*script)
			if err != nil {
				return err
			}
			defer f.Close()
			in = f
		}
		inBubble(func() error {
			e, err := newEnv(objs, cfg, true)
			if err != nil {
				return err
			}
			out := bufio.NewWriter(os.Stdout)
			defer out.Flush()
			return e.script(dir, in, out)
		}, fail)
	case "calls":
		inBubble(func() error { return printCalls(files, cfg, os.Stdout) }, fail)
	}
	return fmt.Errorf("unknown command %q", args[0])
}

// printConfig prints two YAML documents: the defaulted configuration, and the plugins of each profile by extension
// point, in order and with their weights.
func printConfig(cfg *config.KubeSchedulerConfiguration) error {
	e, err := newEnv(nil, cfg.DeepCopy(), false)
	if err != nil {
		return err
	}
	defer e.close()
	var out configv1.KubeSchedulerConfiguration
	if err := configscheme.Scheme.Convert(cfg, &out, nil); err != nil {
		return err
	}
	out.APIVersion, out.Kind = configv1.SchemeGroupVersion.String(), "KubeSchedulerConfiguration"
	if err := out.EncodeNestedObjects(configscheme.Codecs.LegacyCodec(configv1.SchemeGroupVersion)); err != nil {
		return err
	}
	effective := map[string]any{}
	for name, fw := range e.sched.Profiles {
		effective[name] = perPoint(fw.ListPlugins())
	}
	for i, doc := range []any{out, map[string]any{"effectivePlugins": effective}} {
		b, err := yaml.Marshal(doc)
		if err != nil {
			return err
		}
		if i > 0 {
			fmt.Println("---")
		}
		if _, err := os.Stdout.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// perPoint returns the enabled plugins by extension point, in order.
func perPoint(p *config.Plugins) map[string]any {
	out := map[string]any{}
	v := reflect.ValueOf(p).Elem()
	for i := 0; i < v.NumField(); i++ {
		var list []map[string]any
		for _, pl := range v.Field(i).Interface().(config.PluginSet).Enabled {
			one := map[string]any{"name": pl.Name}
			if pl.Weight != 0 {
				one["weight"] = pl.Weight
			}
			list = append(list, one)
		}
		if list != nil {
			point := v.Type().Field(i).Name
			out[strings.ToLower(point[:1])+point[1:]] = list
		}
	}
	return out
}

type podList []string

func (p *podList) String() string     { return strings.Join(*p, ",") }
func (p *podList) Set(s string) error { *p = append(*p, s); return nil }
func (p podList) set() map[string]bool {
	m := map[string]bool{}
	for _, s := range p {
		m[s] = true
	}
	return m
}
