package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"sort"
	"strings"
	"time"

	"github.com/go-logr/logr"
	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/klog/v2"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	"schedscope.dev/peer/oracle/fwk"
)

// moves is a log sink that keeps only the moves of pods between queues.
type moves struct{ e *env }

func (moves) Init(logr.RuntimeInfo)            {}
func (moves) Enabled(level int) bool           { return level <= 5 }
func (moves) Error(error, string, ...any)      {}
func (m moves) WithValues(...any) logr.LogSink { return m }
func (m moves) WithName(string) logr.LogSink   { return m }
func (m moves) Info(level int, msg string, kv ...any) {
	if !strings.Contains(msg, " moved to an internal scheduling queue") || strings.Contains(msg, "is updated") {
		return
	}
	v := map[string]any{}
	for i := 0; i+1 < len(kv); i += 2 {
		if k, ok := kv[i].(string); ok {
			v[k] = kv[i+1]
		}
	}
	if level == 3 && v["queue"] != "Unschedulable" || level == 4 { // 4: only up to v1.34
		return // already logged by the receiving queue
	}
	name := fmt.Sprint(v["pod"])
	switch { // since v1.37 the queue holds "entities", which are pods or whole groups
	case v["podGroup"] != nil:
		name = fmt.Sprint("podgroup:", v["podGroup"])
	case v["entity"] != nil:
		name = strings.TrimPrefix(fmt.Sprint(v["type"], ":", v["entity"]), "pod:")
	}
	m.e.log(fmt.Sprintf("move %s to %v by %v", name, v["queue"], v["event"]))
}

type inFlightEvent struct {
	event    fwk.ClusterEvent
	old, new any
	only     types.UID // empty: for every pod in flight
}

// watchedQueue wraps the real queue, and logs the queueing hints for each event before it forwards the event.
type watchedQueue struct {
	*queue.PriorityQueue
	e      *env
	hints  queue.QueueingHintMapPerProfile
	events []inFlightEvent
	since  map[types.UID]int
}

func (w *watchedQueue) MoveAllToActiveOrBackoffQueue(logger klog.Logger, event fwk.ClusterEvent, oldObj, newObj interface{}, preCheck queue.PreEnqueueCheck) {
	for _, p := range w.UnschedulablePods() {
		if pi, ok := queued(w.PriorityQueue, p); ok {
			if preCheck != nil && !passes(preCheck, pi) || gatedAgainst(pi, event) {
				continue
			}
			w.logHints("hint", pi, pi.Pod, event, oldObj, newObj)
		}
	}
	if len(w.InFlightPods()) > 0 {
		w.events = append(w.events, inFlightEvent{event, oldObj, newObj, ""})
	}
	w.PriorityQueue.MoveAllToActiveOrBackoffQueue(logger, event, oldObj, newObj, preCheck)
}

// beforeUpdate is called for every update of a pod in the queue.
func (w *watchedQueue) beforeUpdate(oldPod, newPod *v1.Pod) {
	events := ownUpdateEvents(oldPod, newPod)
	inFlight := false
	for _, p := range w.InFlightPods() {
		inFlight = inFlight || p.UID == newPod.UID
	}
	if inFlight {
		for _, ev := range events {
			w.events = append(w.events, inFlightEvent{ev, oldPod, newPod, newPod.UID})
		}
	} else {
		for _, p := range w.UnschedulablePods() {
			if p.Name != newPod.Name || p.Namespace != newPod.Namespace {
				continue
			}
			if pi, ok := queued(w.PriorityQueue, p); ok {
				for _, ev := range events {
					w.logHints("hint", pi, newPod, ev, oldPod, newPod)
				}
			}
		}
	}
}

// beforeReturn is called for every pod that returns to the queue.
func (w *watchedQueue) beforeReturn(pi *framework.QueuedPodInfo) {
	if inGroup(pi.Pod) {
		w.e.clock.SetTime(w.e.clock.Now().Add(time.Microsecond))
	}
	w.e.entries.beforeEntry()
	if len(pi.UnschedulablePlugins)+len(pi.PendingPlugins) > 0 && !inGroup(pi.Pod) {
		for _, ev := range w.events[min(w.since[pi.Pod.UID], len(w.events)):] {
			if ev.only == "" || ev.only == pi.Pod.UID {
				w.logHints("hint-in-flight", pi, pi.Pod, ev.event, ev.old, ev.new)
			}
		}
	}
}

// watchedFramework wraps a profile. It logs the best nodes and selects the first of them by name.
type watchedFramework struct {
	framework.Framework
	e *env
}

func (w *watchedFramework) RunScorePlugins(ctx context.Context, state fwk.CycleState, pod *v1.Pod, nodes []fwk.NodeInfo) ([]fwk.NodePluginScores, *fwk.Status) {
	scores, s := w.Framework.RunScorePlugins(ctx, state, pod, nodes)
	if !s.IsSuccess() {
		return scores, s
	}
	byName := orderByName(scores)
	if w.e.beforeExtenders(scores) {
		return scores, s
	}
	best := int64(math.MinInt64)
	for _, i := range byName {
		best = max(best, scores[i].TotalScore)
	}
	var ties []string
	for _, i := range byName {
		if scores[i].TotalScore == best {
			ties = append(ties, scores[i].Name)
		}
	}
	w.e.log(fmt.Sprintf("choose %s: score %d, best of %d feasible: %s", podKey(pod), best, len(scores), strings.Join(ties, ",")))
	breakTies(scores, byName)
	return scores, s
}

// orderByName returns the indexes of the nodes in byte order of their names.
func orderByName(scores []fwk.NodePluginScores) []int {
	byName := make([]int, len(scores))
	for i := range byName {
		byName[i] = i
	}
	sort.Slice(byName, func(i, j int) bool { return scores[byName[i]].Name < scores[byName[j]].Name })
	return byName
}

func (e *env) logBatchHint(pod *v1.Pod, hint string) {
	if hint != "" {
		e.log(fmt.Sprintf("batch-hint %s: %s", podKey(pod), hint))
	}
}

func (w *watchedFramework) RunPreFilterPlugins(ctx context.Context, state fwk.CycleState, pod *v1.Pod) (*fwk.PreFilterResult, *fwk.Status, sets.Set[string]) {
	w.e.runDuring("prefilter")
	return w.Framework.RunPreFilterPlugins(ctx, state, pod)
}

func (w *watchedFramework) RunPostFilterPlugins(ctx context.Context, state fwk.CycleState, pod *v1.Pod, m fwk.NodeToStatusReader) (*fwk.PostFilterResult, *fwk.Status) {
	w.e.runDuring("postfilter")
	return w.Framework.RunPostFilterPlugins(ctx, state, pod, w.e.inNodeOrder(w.Framework, m))
}

// firstByName wraps DefaultPreemption and breaks its ties by node name, instead of by the order of a Go map.
type firstByName struct {
	preemption.Interface
	e *env
}

func (f firstByName) GetOffsetAndNumCandidates(n int32) (int32, int32) {
	_, num := f.Interface.GetOffsetAndNumCandidates(n)
	return 0, num
}

// OrderedScoreFuncs prefers the first of the nodes that the unmodified plugin can select.
func (f firstByName) OrderedScoreFuncs(ctx context.Context, nodes map[string]*extenderv1.Victims) []func(node string) int64 {
	var candidates []preemptionCandidate
	for _, name := range sortedKeys(nodes) {
		candidates = append(candidates, candidate{name, nodes[name]})
	}
	tied := tiedNodes(ctx, &preemption.Evaluator{Interface: f.Interface}, candidates)
	f.e.log(fmt.Sprintf("preempt: best of %d candidates: %s", len(nodes), strings.Join(tied, ",")))
	preferFirst := func(node string) int64 {
		if node == tied[0] {
			return 1
		}
		return 0
	}
	return []func(string) int64{preferFirst}
}

// watch installs the observers.
func (e *env) watch() {
	pq := e.sched.SchedulingQueue.(*queue.PriorityQueue)
	e.queue = &watchedQueue{PriorityQueue: pq, e: e, hints: field[queue.QueueingHintMapPerProfile](pq, "queueingHintMap"), since: map[types.UID]int{}}
	e.sched.SchedulingQueue = e.queue
	e.watchPop()
	for name, fw := range e.sched.Profiles {
		for _, pl := range field[[]fwk.PostFilterPlugin](fw, "postFilterPlugins") {
			if dp, ok := pl.(*defaultpreemption.DefaultPreemption); ok {
				dp.Evaluator.Interface = firstByName{dp.Evaluator.Interface, e}
				if utilfeature.DefaultFeatureGate.Enabled(features.SchedulerAsyncPreemption) {
					e.watchPreemption(dp)
				}
			}
		}
		w := &watchedFramework{fw, e}
		w.watchBatch()
		e.sched.Profiles[name] = w
	}
	e.watchExtenders()
}

// popsFrom returns the queue that the next pop takes from.
func (e *env) popsFrom() string {
	if len(e.pq().PodsInActiveQ()) == 0 {
		return "backoffQ"
	}
	return "activeQ"
}

// afterPop is called when a cycle has popped its pod.
func (e *env) afterPop(pi *framework.QueuedPodInfo, from string) {
	e.queue.since[pi.Pod.UID] = len(e.queue.events)
	e.current = podKey(pi.Pod)
	e.popped = fmt.Sprintf("cycle %s attempt=%d from=%s", podKey(pi.Pod), pi.Attempts, from)
	e.popGroup(pi)
}

// patchText returns a status patch without its timestamps and merge directives.
func patchText(patch []byte) string {
	var p struct {
		Metadata map[string]any `json:"metadata"`
		Status   map[string]any `json:"status"`
	}
	if err := json.Unmarshal(patch, &p); err != nil {
		return string(patch)
	}
	for k := range p.Status {
		if strings.HasPrefix(k, "$") {
			delete(p.Status, k)
		}
	}
	if cs, ok := p.Status["conditions"].([]any); ok {
		for _, c := range cs {
			if m, ok := c.(map[string]any); ok {
				delete(m, "lastTransitionTime")
				delete(m, "lastProbeTime")
			}
		}
	}
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(p.Status)
	return strings.TrimSpace(b.String())
}
