package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"time"

	v1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

var everything = labels.Everything()

// script runs the commands of a script, and prints the activity and the state of the scheduler after each.
// ../README.md describes the commands and the output.
func (e *env) script(dir string, in io.Reader, out io.Writer) error {
	e.dir = dir
	fmt.Fprintln(out, "# start")
	e.print(out)
	sc := bufio.NewScanner(in)
	for sc.Scan() {
		line := strings.TrimSpace(sc.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		fmt.Fprintln(out, "> "+line)
		if err := e.command(out, strings.Fields(line)); apierrors.IsNotFound(err) {
			fmt.Fprintln(out, "  "+err.Error())
		} else if err != nil {
			return fmt.Errorf("%q: %w", line, err)
		}
		e.settle()
		e.print(out)
	}
	return sc.Err()
}

func (e *env) command(out io.Writer, f []string) error {
	arg := func(i int) string {
		if i < len(f) {
			return f[i]
		}
		return ""
	}
	switch f[0] {
	case "queue":
		return nil
	case "extenders":
		return e.extendersCommand(arg(1))
	case "cycle":
		e.cycle(out)
		return nil
	case "drain":
		e.drain(out)
		return nil
	case "wait", "advance":
		d, err := time.ParseDuration(arg(1))
		if err != nil {
			return err
		}
		e.advance(out, d, f[0] == "wait")
		return nil
	case "graceful":
		switch arg(1) {
		case "on":
			e.graceful = -1
		case "off":
			e.graceful = 0
		default:
			d, err := time.ParseDuration(arg(1))
			if err != nil {
				return err
			}
			e.graceful = d
		}
		return nil
	case "during":
		if arg(1) != "prefilter" && arg(1) != "postfilter" || len(f) < 3 {
			return fmt.Errorf("during prefilter|postfilter COMMAND")
		}
		e.during[arg(1)] = append(e.during[arg(1)], strings.Join(f[2:], " "))
		return nil
	case "fail":
		fl := &fault{times: 1, err: apierrors.NewInternalError(fmt.Errorf("injected"))}
		for _, a := range f[min(3, len(f)):] {
			switch n, err := strconv.Atoi(a); {
			case err == nil:
				fl.times = n
			case a == "conflict":
				fl.err = apierrors.NewConflict(schema.GroupResource{Resource: "pods"}, arg(2), fmt.Errorf("injected"))
			case a == "notfound":
				fl.err = apierrors.NewNotFound(schema.GroupResource{Resource: "pods"}, arg(2))
			case a == "forbidden":
				fl.err = apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, arg(2), fmt.Errorf("injected"))
			case a != "error":
				return fmt.Errorf("fail: unknown reason %s", a)
			}
		}
		e.faults[arg(1)+" "+withNamespace(arg(2))] = fl
		return nil
	case "slow":
		d, err := time.ParseDuration(arg(3))
		if err != nil {
			return err
		}
		if arg(1) != "bind" && arg(1) != "delete" {
			return fmt.Errorf("slow bind|delete NAME DURATION")
		}
		e.slow[arg(1)+" "+withNamespace(arg(2))] = d
		return nil
	}
	if done, err := e.permitCommand(out, f); done {
		return err
	}
	return e.change(f)
}

// change runs a command that another client of the API could issue.
func (e *env) change(f []string) error {
	arg := func(i int) string {
		if i < len(f) {
			return f[i]
		}
		return ""
	}
	switch f[0] {
	case "apply":
		objs, err := readObjects(filepath.Join(e.dir, arg(1)))
		if err != nil {
			return err
		}
		for _, o := range objs {
			e.tick()
			e.entries.beforeEntry()
			if err := e.apply(o, objs); err != nil {
				return err
			}
			e.settle()
		}
		return nil
	case "delete":
		kind, name := "pod", arg(1)
		if len(f) > 2 {
			kind, name = f[1], f[2]
		}
		e.tick()
		return e.remove(kind, name)
	case "terminate", "external-bind":
		e.tick()
		ns, n, _ := strings.Cut(withNamespace(arg(1)), "/")
		obj, err := e.tracker.Get(podsGVR, ns, n)
		if err != nil {
			return err
		}
		pod := obj.DeepCopyObject().(*v1.Pod)
		if f[0] == "terminate" {
			if pod.Spec.NodeName == "" {
				return e.tracker.Delete(podsGVR, ns, n)
			}
			now := metav1.NewTime(e.clock.Now())
			pod.DeletionTimestamp = &now
		} else {
			pod.Spec.NodeName = arg(2)
			t := metav1.NewTime(e.clock.Now())
			pod.Status.StartTime = &t
		}
		return e.tracker.Update(podsGVR, pod, ns)
	}
	return fmt.Errorf("unknown command")
}

func withNamespace(name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	return "default/" + name
}

// runDuring runs the commands that are deferred to this point of a cycle.
func (e *env) runDuring(when string) {
	cmds := e.during[when]
	if len(cmds) == 0 {
		return
	}
	delete(e.during, when)
	for _, c := range cmds {
		e.log("during " + when + ": " + c)
		if err := e.change(strings.Fields(c)); err != nil {
			e.log("during " + when + ": " + c + ": " + err.Error())
		}
		e.settle()
	}
}

func (e *env) remove(kind, name string) error {
	gvr, ok := map[string]schema.GroupVersionResource{
		"pod":          podsGVR,
		"node":         {Version: "v1", Resource: "nodes"},
		"namespace":    {Version: "v1", Resource: "namespaces"},
		"service":      {Version: "v1", Resource: "services"},
		"pvc":          {Version: "v1", Resource: "persistentvolumeclaims"},
		"pv":           {Version: "v1", Resource: "persistentvolumes"},
		"pdb":          {Group: "policy", Version: "v1", Resource: "poddisruptionbudgets"},
		"storageclass": {Group: "storage.k8s.io", Version: "v1", Resource: "storageclasses"},
		"csinode":      {Group: "storage.k8s.io", Version: "v1", Resource: "csinodes"},
		"csidriver":    {Group: "storage.k8s.io", Version: "v1", Resource: "csidrivers"},
		"capacity":     {Group: "storage.k8s.io", Version: "v1", Resource: "csistoragecapacities"},
		"attachment":   {Group: "storage.k8s.io", Version: "v1", Resource: "volumeattachments"},
		"claim":        {Group: "resource.k8s.io", Version: resourceAPIVersion, Resource: "resourceclaims"},
		"slice":        {Group: "resource.k8s.io", Version: resourceAPIVersion, Resource: "resourceslices"},
		"deviceclass":  {Group: "resource.k8s.io", Version: resourceAPIVersion, Resource: "deviceclasses"},
		"podgroup":     {Group: "scheduling.k8s.io", Version: podGroupVersion, Resource: "podgroups"},
	}[kind]
	if !ok {
		return fmt.Errorf("unknown kind %s", kind)
	}
	ns, n, found := strings.Cut(name, "/")
	if !found {
		ns, n = "", name
		if kind == "pod" || kind == "pvc" || kind == "claim" || kind == "pdb" || kind == "service" || kind == "capacity" || kind == "podgroup" {
			ns = "default"
		}
	}
	if _, err := e.tracker.Get(gvr, ns, n); err != nil {
		return err
	}
	return e.tracker.Delete(gvr, ns, n)
}

func (e *env) pq() *queue.PriorityQueue {
	if e.queue != nil {
		return e.queue.PriorityQueue
	}
	return e.sched.SchedulingQueue.(*queue.PriorityQueue)
}

// poppable returns whether Pop would return without waiting.
func (e *env) poppable() bool {
	q := e.pq()
	if len(q.PodsInActiveQ()) > 0 {
		return true
	}
	backoff := reflect.ValueOf(q).Elem().FieldByName("backoffQ").Elem().UnsafePointer()
	return popFromBackoffQ() && lenBackoff(backoff) > 0
}

func (e *env) cycle(out io.Writer) bool {
	if !e.poppable() {
		return false
	}
	e.flush(out, "  ")
	e.tick()
	e.permit.mainGo = goroutine()
	e.cycleDone = make(chan struct{})
	e.sched.ScheduleOne(e.ctx)
	close(e.cycleDone)
	e.cycleDone, e.permit.group = nil, false
	e.settle()
	fmt.Fprintln(out, "  "+e.popped)
	e.flush(out, "    ")
	return true
}

func (e *env) drain(out io.Writer) {
	for i := 0; e.cycle(out); i++ {
		if i == 200 {
			fmt.Fprintln(out, "  drain stopped after 200 cycles")
			return
		}
	}
}

func (e *env) advance(out io.Writer, d time.Duration, cycles bool) {
	end := e.clock.Now().Truncate(time.Millisecond).Add(d)
	if cycles {
		e.drain(out)
	}
	for {
		now := e.clock.Now()
		if !now.Before(end) {
			return
		}
		next := now.Truncate(time.Second).Add(time.Second)
		if next.After(end) {
			next = end
		}
		var tick bytes.Buffer
		e.setTime(next)
		e.endTerminating()
		log := klog.FromContext(e.ctx)
		if next.Equal(next.Truncate(time.Second)) {
			flushBackoffQCompleted(e.pq(), log)
		}
		if s := next.Sub(epoch); s%(30*time.Second) == 0 {
			flushUnschedulablePodsLeftover(e.pq(), log)
		}
		e.settle()
		e.flush(&tick, "  ")
		if cycles {
			e.drain(&tick)
		}
		if tick.Len() > 0 {
			fmt.Fprintf(out, "  at +%s\n", next.Sub(epoch))
			_, _ = out.Write(tick.Bytes())
		}
	}
}

// endTerminating removes the evicted pods whose grace period is over.
func (e *env) endTerminating() {
	if e.graceful <= 0 {
		return
	}
	pods, err := e.factory.Core().V1().Pods().Lister().List(everything)
	if err != nil {
		return
	}
	sort.Slice(pods, func(i, j int) bool { return podKey(pods[i]) < podKey(pods[j]) })
	for _, p := range pods {
		if t := p.DeletionTimestamp; t != nil && e.clock.Since(t.Truncate(time.Millisecond)) >= e.graceful {
			if err := e.tracker.Delete(podsGVR, p.Namespace, p.Name); err == nil {
				e.settle()
			}
		}
	}
}

func (e *env) print(out io.Writer) {
	e.flush(out, "  ")
	fmt.Fprint(out, e.queueText())
	if !e.bubble {
		return
	}
	lines := e.waitingLines()
	for _, p := range e.pq().InFlightPods() {
		lines = append(lines, "in-flight "+podKey(p))
	}
	dump := e.sched.Cache.Dump()
	for n, ni := range dump.Nodes {
		for _, p := range ni.Pods {
			if dump.AssumedPods.Has(string(podOf(p).UID)) {
				lines = append(lines, "assumed "+podKey(podOf(p))+" -> "+n)
			}
		}
		for _, p := range e.nominatedPods(n) {
			lines = append(lines, "nominated "+podKey(p)+" -> "+n)
		}
	}
	sort.Strings(lines)
	for _, l := range lines {
		fmt.Fprintln(out, "  "+l)
	}
	if now := e.clock.Now().Truncate(time.Millisecond); now != e.printed {
		e.printed = now
		fmt.Fprintf(out, "  now +%s\n", now.Sub(epoch))
	}
}

func (e *env) flush(out io.Writer, indent string) {
	for _, l := range e.takeLog() {
		fmt.Fprintln(out, indent+l)
	}
}

// queueText lists the pods in each queue. Those of the same microsecond are listed by name.
func (e *env) queueText() string {
	q := e.pq()
	var b strings.Builder
	section := func(name string, pods []*v1.Pod, less func(a, b *framework.QueuedPodInfo) bool) {
		var infos []*framework.QueuedPodInfo
		for _, p := range pods {
			if i, ok := queued(q, p); ok {
				infos = append(infos, i)
			}
		}
		sort.SliceStable(infos, func(i, j int) bool { return podKey(infos[i].Pod) < podKey(infos[j].Pod) })
		sort.SliceStable(infos, func(i, j int) bool { return less(infos[i], infos[j]) })
		for _, i := range infos {
			fmt.Fprintf(&b, "  %s %s attempts=%d", name, podKey(i.Pod), i.Attempts)
			if name == "backoffQ" {
				fmt.Fprintf(&b, " until=+%s", i.BackoffExpiration.Sub(e.clock.Now()).Round(time.Millisecond))
			}
			if by := gatedBy(i); by != "" {
				fmt.Fprintf(&b, " gated-by=%s", by)
			}
			if len(i.UnschedulablePlugins) > 0 {
				fmt.Fprintf(&b, " rejected-by=%s", strings.Join(sortedKeys(i.UnschedulablePlugins), ","))
			}
			if len(i.PendingPlugins) > 0 {
				fmt.Fprintf(&b, " pending-by=%s", strings.Join(sortedKeys(i.PendingPlugins), ","))
			}
			if n := consecutiveErrors(i); n > 0 {
				fmt.Fprintf(&b, " errors=%d", n)
			}
			if n := i.Pod.Status.NominatedNodeName; n != "" {
				fmt.Fprintf(&b, " nominated=%s", n)
			}
			b.WriteString("\n")
		}
	}
	less := e.sched.Profiles[e.cfg.Profiles[0].SchedulerName].QueueSortFunc()
	bySort := func(a, b *framework.QueuedPodInfo) bool {
		samePriority := corev1helpers.PodPriority(a.Pod) == corev1helpers.PodPriority(b.Pod)
		return less(a, b) && !(samePriority && sameMicrosecond(a.Timestamp, b.Timestamp))
	}
	byExpiration := func(a, b *framework.QueuedPodInfo) bool {
		return a.BackoffExpiration.Before(b.BackoffExpiration) && !sameMicrosecond(a.BackoffExpiration, b.BackoffExpiration)
	}
	section("activeQ", q.PodsInActiveQ(), bySort)
	section("backoffQ", q.PodsInBackoffQ(), byExpiration)
	section("unschedulable", q.UnschedulablePods(), func(a, b *framework.QueuedPodInfo) bool { return podKey(a.Pod) < podKey(b.Pod) })
	section("without-group", podsWithoutGroup(q), func(a, b *framework.QueuedPodInfo) bool { return false })
	return b.String()
}

func sortedKeys[M ~map[string]V, V any](m M) []string {
	var out []string
	for k := range m {
		out = append(out, k)
	}
	sort.Strings(out)
	return out
}
