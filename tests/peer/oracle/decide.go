package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sort"

	v1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/klog/v2"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	"schedscope.dev/peer/oracle/fwk"
)

type statusJSON struct {
	Code    string   `json:"code"`
	Reasons []string `json:"reasons,omitempty"`
	Plugin  string   `json:"plugin,omitempty"`
}

type preFilterJSON struct {
	Plugin string   `json:"plugin"`
	Code   string   `json:"code"`
	Reason []string `json:"reasons,omitempty"`
	Nodes  []string `json:"nodes,omitempty"` // set when the plugin narrows the nodes
}

type scoreJSON struct {
	Plugin     string `json:"plugin"`
	Raw        int64  `json:"raw"`
	Normalized int64  `json:"normalized"`
	Weighted   int64  `json:"weighted"`
}

type victimsJSON struct {
	Victims       []string `json:"victims,omitempty"`
	PDBViolations int      `json:"pdbViolations"`
	Code          string   `json:"code"`
	Reasons       []string `json:"reasons,omitempty"`
}

type decisionJSON struct {
	Pod        string                           `json:"pod"`
	Profile    string                           `json:"profile"`
	NoProfile  bool                             `json:"noProfile,omitempty"`  // no profile has the pod's schedulerName: never queued
	PreEnqueue []statusJSON                     `json:"preEnqueue,omitempty"` // the plugin that gates the pod
	PreFilter  []preFilterJSON                  `json:"preFilter,omitempty"`
	Filter     map[string]map[string]statusJSON `json:"filter,omitempty"`  // node -> plugin -> status of each plugin that is not skipped, except Success
	Verdict    map[string]statusJSON            `json:"verdict,omitempty"` // node -> status of the first failing plugin
	SkipFilter []string                         `json:"skippedFilters,omitempty"`
	SkipScore  []string                         `json:"skippedScores,omitempty"`
	Scores     map[string][]scoreJSON           `json:"scores,omitempty"` // feasible nodes
	Totals     map[string]int64                 `json:"totals,omitempty"`
	Best       []string                         `json:"best,omitempty"`          // the nodes that share the highest total; any of them can be chosen
	Feasible   int                              `json:"feasibleNodes,omitempty"` // nodes that the cycle found; fewer than in scores with sampling or a nominated node
	Host       string                           `json:"host,omitempty"`          // the selected node, unless it is random
	Outcome    string                           `json:"outcome"`                 // "fits", "unschedulable", "gated", "error", "ignored"
	Message    string                           `json:"message,omitempty"`       // as in the FailedScheduling event and the PodScheduled condition
	Rejectors  []string                         `json:"unschedulablePlugins,omitempty"`
	Pending    []string                         `json:"pendingPlugins,omitempty"`
	Nominated  string                           `json:"nominatedNode,omitempty"`
	NomTie     []string                         `json:"nominatedTie,omitempty"` // the nodes among which nominatedNode was picked at random
	Evicted    []string                         `json:"evicted,omitempty"`
	DryRun     map[string]victimsJSON           `json:"preemptionByNode,omitempty"`         // node -> DefaultPreemption's victims
	ExtDryRun  map[string]victimsJSON           `json:"preemptionAfterExtenders,omitempty"` // the candidates that pass the extenders
	ExtScores  map[string]map[string]int64      `json:"extenderScores,omitempty"`           // node -> extender -> amount added to the total
	ExtCalls   []extenderCallJSON               `json:"extenderCalls,omitempty"`            // of the cycle and its preemption
	Error      string                           `json:"error,omitempty"`
}

// decideAll evaluates each pending pod in isolation against the same cluster.
func decideAll(objs []runtime.Object, cfg *config.KubeSchedulerConfiguration, only map[string]bool) ([]decisionJSON, error) {
	var out []decisionJSON
	for _, o := range objs {
		pod, ok := o.(*v1.Pod)
		if !ok || pod.Spec.NodeName != "" || pod.Status.Phase == v1.PodSucceeded || pod.Status.Phase == v1.PodFailed || pod.DeletionTimestamp != nil {
			continue
		}
		key := podKey(pod)
		if len(only) > 0 && !only[key] && !only[pod.Name] {
			continue
		}
		e, err := newEnv(objs, cfg.DeepCopy(), false)
		if err != nil {
			return nil, err
		}
		d, err := e.decide(key)
		e.close()
		if err != nil {
			return nil, fmt.Errorf("pod %s: %w", key, err)
		}
		out = append(out, *d)
	}
	return out, nil
}

func podKey(p *v1.Pod) string {
	ns := p.Namespace
	if ns == "" {
		ns = "default"
	}
	return ns + "/" + p.Name
}

func (e *env) decide(key string) (*decisionJSON, error) {
	var pod *v1.Pod
	pods, err := e.factory.Core().V1().Pods().Lister().List(everything)
	if err != nil {
		return nil, err
	}
	for _, p := range pods {
		if podKey(p) == key {
			pod = p
		}
	}
	if pod == nil {
		return nil, fmt.Errorf("not found")
	}
	d := &decisionJSON{Pod: key, Profile: pod.Spec.SchedulerName}
	fw, ok := e.sched.Profiles[pod.Spec.SchedulerName]
	if !ok {
		d.NoProfile, d.Outcome = true, "ignored"
		return d, nil
	}
	for _, pl := range fw.PreEnqueuePlugins() {
		if s := pl.PreEnqueue(e.ctx, pod); !s.IsSuccess() {
			st := statusOf(s)
			st.Plugin = pl.Name()
			d.PreEnqueue = append(d.PreEnqueue, st)
			d.Outcome = "gated"
			return d, nil
		}
	}
	if st := fakeExtendersOf[e]; st != nil {
		defer func() { d.ExtCalls = st.recordedCalls() }()
	}
	snap := e.snapshot(fw)
	if err := e.sched.Cache.UpdateSnapshot(klog.Background(), snap); err != nil {
		return nil, err
	}
	nodes, err := snap.NodeInfos().List()
	if err != nil {
		return nil, err
	}

	for _, pl := range field[[]fwk.PreFilterPlugin](fw, "preFilterPlugins") {
		r, s := preFilterAlone(e.ctx, pl, pod, nodes)
		if s.IsSkip() {
			continue
		}
		pf := preFilterJSON{Plugin: pl.Name(), Code: s.Code().String(), Reason: reasons(s)}
		if !r.AllNodes() {
			pf.Nodes = sortedKeys(r.NodeNames)
		}
		if s.IsSuccess() && pf.Nodes == nil {
			continue
		}
		d.PreFilter = append(d.PreFilter, pf)
	}

	state := framework.NewCycleState()
	preRes, s, _ := fw.RunPreFilterPlugins(e.ctx, state, pod)
	var feasible []fwk.NodeInfo
	if s.IsSuccess() {
		d.SkipFilter = sortedKeys(skippedFilters(state))
		d.Filter = map[string]map[string]statusJSON{}
		d.Verdict = map[string]statusJSON{}
		for _, ni := range nodes {
			name := ni.Node().Name
			if !preRes.AllNodes() && !preRes.NodeNames.Has(name) {
				continue
			}
			row := map[string]statusJSON{}
			for _, pl := range field[[]fwk.FilterPlugin](fw, "filterPlugins") {
				if skippedFilters(state).Has(pl.Name()) {
					continue
				}
				if fs := pl.Filter(e.ctx, state, pod, ni); !fs.IsSuccess() {
					st := statusOf(fs)
					st.Plugin = ""
					row[pl.Name()] = st
				}
			}
			if len(row) > 0 {
				d.Filter[name] = row
			}
			v := fw.RunFilterPluginsWithNominatedPods(e.ctx, state, pod, ni)
			if v.IsSuccess() {
				feasible = append(feasible, ni)
			} else {
				d.Verdict[name] = statusOf(v)
			}
		}
	}
	if len(feasible) > 0 {
		score := e.score
		if fakeExtendersOf[e] != nil {
			score = e.scoreAfterExtenders
		}
		if err := score(d, fw, state, pod, feasible); err != nil {
			d.Scores, d.Totals, d.Best, d.ExtScores = nil, nil, nil, nil // the cycle below reports the error, if it scores
		}
	}

	// Run the real scheduling cycle on a fresh state, for its message and its preemption.
	qpi, ok := queued(e.pq(), pod)
	if !ok {
		return nil, fmt.Errorf("is not in the scheduling queue")
	}
	state = framework.NewCycleState()
	res, err := e.schedulePod(fw, state, qpi)
	if err == nil {
		d.Outcome, d.Feasible = "fits", res.FeasibleNodes
		if res.FeasibleNodes == 1 || res.FeasibleNodes == len(d.Totals) && len(d.Best) == 1 {
			d.Host = res.SuggestedHost
		}
		return d, nil
	}
	fit, ok := err.(*framework.FitError)
	if !ok {
		d.Outcome, d.Error = "error", err.Error()
		d.Message = err.Error()
		return d, nil
	}
	d.Outcome = "unschedulable"
	d.Rejectors = sortedKeys(fit.Diagnosis.UnschedulablePlugins)
	d.Pending = sortedKeys(fit.Diagnosis.PendingPlugins)
	e.dryRun(d, fw, state, pod, fit, nodes)
	if fw.HasPostFilterPlugins() {
		e.takeLog()
		res, ps := fw.RunPostFilterPlugins(e.ctx, state, pod, e.inNodeOrder(fw, fit.Diagnosis.NodeToStatus))
		fit.Diagnosis.PostFilterMsg = ps.Message()
		e.settle()
		if res != nil && res.NominatingInfo != nil {
			d.Nominated = res.NominatingInfo.NominatedNodeName
		}
		for _, l := range e.takeLog() {
			var victim string
			if n, _ := fmt.Sscanf(l, "delete %s", &victim); n == 1 {
				d.Evicted = append(d.Evicted, victim)
			}
		}
	}
	d.Message = fit.Error()
	return d, nil
}

func (e *env) score(d *decisionJSON, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, feasible []fwk.NodeInfo) error {
	if s := fw.RunPreScorePlugins(e.ctx, state, pod, feasible); !s.IsSuccess() {
		return fmt.Errorf("PreScore: %s", s.Message())
	}
	d.SkipScore = sortedKeys(skippedScores(state))
	final, s := fw.RunScorePlugins(e.ctx, state, pod, feasible)
	if !s.IsSuccess() {
		return fmt.Errorf("Score: %s", s.Message())
	}
	weighted := map[string]map[string]int64{}
	d.Totals = map[string]int64{}
	best := int64(math.MinInt64)
	for _, n := range final {
		weighted[n.Name] = map[string]int64{}
		for _, p := range n.Scores {
			weighted[n.Name][p.Name] = p.Score
		}
		d.Totals[n.Name] = n.TotalScore
		best = max(best, n.TotalScore)
	}
	for n, t := range d.Totals {
		if t == best {
			d.Best = append(d.Best, n)
		}
	}
	sort.Strings(d.Best)
	d.Scores = map[string][]scoreJSON{}
	for _, pl := range field[[]fwk.ScorePlugin](fw, "scorePlugins") {
		if skippedScores(state).Has(pl.Name()) {
			continue
		}
		list := make(fwk.NodeScoreList, len(feasible))
		for i, ni := range feasible {
			v, s := pl.Score(e.ctx, state, pod, ni)
			if !s.IsSuccess() {
				return fmt.Errorf("%s on %s: %s", pl.Name(), ni.Node().Name, s.Message())
			}
			list[i] = fwk.NodeScore{Name: ni.Node().Name, Score: v}
		}
		raw := append(fwk.NodeScoreList{}, list...)
		if x := pl.ScoreExtensions(); x != nil {
			if s := x.NormalizeScore(e.ctx, state, pod, list); !s.IsSuccess() {
				return fmt.Errorf("%s: normalize: %s", pl.Name(), s.Message())
			}
		}
		for i := range list {
			n := list[i].Name
			d.Scores[n] = append(d.Scores[n], scoreJSON{pl.Name(), raw[i].Score, list[i].Score, weighted[n][pl.Name()]})
		}
	}
	return nil
}

func (e *env) dryRun(d *decisionJSON, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, fit *framework.FitError, nodes []fwk.NodeInfo) {
	var dp *defaultpreemption.DefaultPreemption
	for _, pl := range field[[]fwk.PostFilterPlugin](fw, "postFilterPlugins") {
		if p, ok := pl.(*defaultpreemption.DefaultPreemption); ok {
			dp = p
		}
	}
	if dp == nil {
		return
	}
	if ok, _ := dp.PodEligibleToPreemptOthers(e.ctx, pod, fit.Diagnosis.NodeToStatus.Get(pod.Status.NominatedNodeName)); !ok {
		return
	}
	var pdbs []*policyv1.PodDisruptionBudget
	pdbs, _ = e.factory.Policy().V1().PodDisruptionBudgets().Lister().List(everything)
	d.DryRun = map[string]victimsJSON{}
	var found []preemptionCandidate
	for _, ni := range nodes {
		if fit.Diagnosis.NodeToStatus.Get(ni.Node().Name).Code() != fwk.Unschedulable {
			continue
		}
		victims, violations, s := selectVictims(e.ctx, dp, state, pod, ni, pdbs)
		v := victimsJSON{PDBViolations: violations, Code: s.Code().String(), Reasons: reasons(s)}
		for _, p := range victims {
			v.Victims = append(v.Victims, podKey(p))
		}
		d.DryRun[ni.Node().Name] = v
		if s.IsSuccess() && (len(victims) > 0 || extendersAddVictims) {
			found = append(found, candidate{ni.Node().Name, &extenderv1.Victims{Pods: victims, NumPDBViolations: int64(violations)}})
		}
	}
	found = e.afterPreemptExtenders(d, dp, pod, found)
	found = slices.DeleteFunc(found, func(c preemptionCandidate) bool { return len(c.Victims().Pods) == 0 })
	if len(found) == 0 {
		return
	}
	d.NomTie = tiedNodes(e.ctx, dp.Evaluator, found)
}

// tiedNodes returns the sorted names of the candidates that the evaluator can select. Its choice among equally good
// ones depends on the random order of a Go map, so it is repeated until missing one is practically impossible.
func tiedNodes(ctx context.Context, evaluator *preemption.Evaluator, candidates []preemptionCandidate) []string {
	selected := map[string]bool{}
	for range 100 * len(candidates) {
		selected[evaluator.SelectCandidate(ctx, candidates).Name()] = true
	}
	return sortedKeys(selected)
}

type candidate struct {
	node    string
	victims *extenderv1.Victims
}

func (c candidate) Victims() *extenderv1.Victims { return c.victims }
func (c candidate) Name() string                 { return c.node }
