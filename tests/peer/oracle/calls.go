//go:build !k133 && !k134 && !k135 && !k137

package main

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"sync"
	"time"

	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
)

// maxCycles limits the cycles after one file, because a gang that does not fit is retried without end.
const maxCycles = 8

func init() { printCalls = runWithCallLog }

// runWithCallLog applies one file after the other, runs cycles after each, and prints the plugin calls.
func runWithCallLog(files []string, cfg *config.KubeSchedulerConfiguration, out io.Writer) error {
	e, err := newEnv(nil, cfg, true)
	if err != nil {
		return err
	}
	e.graceful = -1
	log := &callLog{out: out}
	for _, fw := range e.sched.Profiles {
		log.wrapPlugins(fw.(*watchedFramework).Framework)
	}
	var all []runtime.Object
	for _, file := range files {
		objs, err := readObjects(file)
		if err != nil {
			return err
		}
		all = append(all, objs...)
		for _, o := range objs {
			e.tick()
			if err := e.apply(o, all); err != nil {
				return err
			}
			e.settle()
		}
		for n := 0; n < maxCycles && e.poppable(); n++ {
			fmt.Fprintln(out, "cycle")
			log.seen = map[fwk.CycleState]bool{}
			e.cycle(io.Discard)
		}
	}
	return nil
}

type callLog struct {
	out  io.Writer
	seen map[fwk.CycleState]bool // the states of this cycle: the original, and its clones
}

// entries returns the contents of a CycleState by key.
func entries(state fwk.CycleState) map[string]fwk.StateData {
	all := map[string]fwk.StateData{}
	fieldValue(state, "storage").Addr().Interface().(*sync.Map).Range(func(key, data any) bool {
		all[fmt.Sprint(key)] = data.(fwk.StateData)
		return true
	})
	return all
}

// contents formats the fields of an entry without following their pointers, some of which lead to the whole scheduler.
func contents(data fwk.StateData) string { return fmt.Sprintf("%+v", data) }

// begin starts a call, and returns the function that ends it and prints it with the keys that it stored or changed.
func (l *callLog) begin(method string, plugin fwk.Plugin, state fwk.CycleState, pod *v1.Pod, node fwk.NodeInfo) func() {
	before, copied := map[string]string{}, map[string]bool{}
	for key, data := range entries(state) {
		before[key] = contents(data)
		if reflect.ValueOf(data.Clone()).Pointer() != reflect.ValueOf(data).Pointer() {
			copied[key] = true
		}
	}
	switch {
	case l.seen[state]:
	case method == "PreFilter":
		fmt.Fprintln(l.out, pod.Name, "Pop", sortedKeys(before))
	default:
		fmt.Fprintln(l.out, pod.Name, "Clone", sortedKeys(copied))
	}
	l.seen[state] = true
	return func() {
		written := map[string]bool{}
		for key, data := range entries(state) {
			if before[key] != contents(data) {
				written[key] = true
			}
		}
		name := plugin.Name()
		if node != nil {
			name += " " + node.Node().Name
		}
		fmt.Fprintln(l.out, pod.Name, method, name, sortedKeys(written))
	}
}

func (l *callLog) wrapPlugins(framework any) {
	for _, point := range []string{"batchable", "preFilter", "filter", "postFilter", "preScore", "score", "reserve", "permit", "preBind", "bind"} {
		plugins := fieldValue(framework, point+"Plugins")
		for i := range plugins.Len() {
			plugins.Index(i).Set(reflect.ValueOf(logged{plugins.Index(i).Interface().(fwk.Plugin), l}))
		}
	}
}

// logged stands in for a plugin at one extension point.
type logged struct {
	fwk.Plugin
	*callLog
}

func (p logged) SignPod(ctx context.Context, pod *v1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	fmt.Fprintln(p.out, pod.Name, "SignPod", p.Name(), "[]")
	return p.Plugin.(fwk.SignPlugin).SignPod(ctx, pod)
}

func (p logged) PreFilter(ctx context.Context, state fwk.CycleState, pod *v1.Pod, nodes []fwk.NodeInfo) (*fwk.PreFilterResult, *fwk.Status) {
	defer p.begin("PreFilter", p, state, pod, nil)()
	return p.Plugin.(fwk.PreFilterPlugin).PreFilter(ctx, state, pod, nodes)
}

func (p logged) PreFilterExtensions() fwk.PreFilterExtensions {
	if p.Plugin.(fwk.PreFilterPlugin).PreFilterExtensions() == nil {
		return nil
	}
	return p
}

func (p logged) AddPod(ctx context.Context, state fwk.CycleState, pod *v1.Pod, other fwk.PodInfo, node fwk.NodeInfo) *fwk.Status {
	defer p.begin("AddPod", p, state, pod, node)()
	return p.Plugin.(fwk.PreFilterPlugin).PreFilterExtensions().AddPod(ctx, state, pod, other, node)
}

func (p logged) RemovePod(ctx context.Context, state fwk.CycleState, pod *v1.Pod, other fwk.PodInfo, node fwk.NodeInfo) *fwk.Status {
	defer p.begin("RemovePod", p, state, pod, node)()
	return p.Plugin.(fwk.PreFilterPlugin).PreFilterExtensions().RemovePod(ctx, state, pod, other, node)
}

func (p logged) Filter(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node fwk.NodeInfo) *fwk.Status {
	defer p.begin("Filter", p, state, pod, node)()
	return p.Plugin.(fwk.FilterPlugin).Filter(ctx, state, pod, node)
}

func (p logged) PostFilter(ctx context.Context, state fwk.CycleState, pod *v1.Pod, statuses fwk.NodeToStatusReader) (*fwk.PostFilterResult, *fwk.Status) {
	defer p.begin("PostFilter", p, state, pod, nil)()
	return p.Plugin.(fwk.PostFilterPlugin).PostFilter(ctx, state, pod, statuses)
}

func (p logged) PreScore(ctx context.Context, state fwk.CycleState, pod *v1.Pod, nodes []fwk.NodeInfo) *fwk.Status {
	defer p.begin("PreScore", p, state, pod, nil)()
	return p.Plugin.(fwk.PreScorePlugin).PreScore(ctx, state, pod, nodes)
}

func (p logged) Score(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node fwk.NodeInfo) (int64, *fwk.Status) {
	defer p.begin("Score", p, state, pod, node)()
	return p.Plugin.(fwk.ScorePlugin).Score(ctx, state, pod, node)
}

func (p logged) ScoreExtensions() fwk.ScoreExtensions {
	if p.Plugin.(fwk.ScorePlugin).ScoreExtensions() == nil {
		return nil
	}
	return p
}

func (p logged) NormalizeScore(ctx context.Context, state fwk.CycleState, pod *v1.Pod, scores fwk.NodeScoreList) *fwk.Status {
	defer p.begin("NormalizeScore", p, state, pod, nil)()
	return p.Plugin.(fwk.ScorePlugin).ScoreExtensions().NormalizeScore(ctx, state, pod, scores)
}

func (p logged) Reserve(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) *fwk.Status {
	defer p.begin("Reserve", p, state, pod, nil)()
	return p.Plugin.(fwk.ReservePlugin).Reserve(ctx, state, pod, node)
}

func (p logged) Unreserve(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) {
	defer p.begin("Unreserve", p, state, pod, nil)()
	p.Plugin.(fwk.ReservePlugin).Unreserve(ctx, state, pod, node)
}

func (p logged) Permit(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) (*fwk.Status, time.Duration) {
	defer p.begin("Permit", p, state, pod, nil)()
	return p.Plugin.(fwk.PermitPlugin).Permit(ctx, state, pod, node)
}

func (p logged) PreBindPreFlight(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) (*fwk.PreBindPreFlightResult, *fwk.Status) {
	defer p.begin("PreBindPreFlight", p, state, pod, nil)()
	return p.Plugin.(fwk.PreBindPlugin).PreBindPreFlight(ctx, state, pod, node)
}

func (p logged) PreBind(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) *fwk.Status {
	defer p.begin("PreBind", p, state, pod, nil)()
	return p.Plugin.(fwk.PreBindPlugin).PreBind(ctx, state, pod, node)
}

func (p logged) Bind(ctx context.Context, state fwk.CycleState, pod *v1.Pod, node string) *fwk.Status {
	defer p.begin("Bind", p, state, pod, nil)()
	return p.Plugin.(fwk.BindPlugin).Bind(ctx, state, pod, node)
}
