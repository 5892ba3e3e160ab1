//go:build k138

package main

import (
	"context"
	"iter"
	_ "unsafe" // for go:linkname

	v1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

type preemptionCandidate = fwk.PreemptionCandidate

// extendersAddVictims is whether extenders receive the nodes on which a dry run needs no victim.
const extendersAddVictims = true

//go:linkname findRankedNodesThatPassExtenders k8s.io/kubernetes/pkg/scheduler.findNodesThatPassExtenders
func findRankedNodesThatPassExtenders(ctx context.Context, extenders []fwk.Extender, pod *v1.Pod, feasible []framework.NodeWithRank, statuses *framework.NodeToStatus) ([]framework.NodeWithRank, error)

//go:linkname prioritizeRankedNodes k8s.io/kubernetes/pkg/scheduler.prioritizeNodes
func prioritizeRankedNodes(ctx context.Context, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, nodes []framework.NodeWithRank) ([]fwk.NodePluginScores, error)

// equallyRanked gives all nodes one rank, as in the cycle of a pod without a group.
func equallyRanked(nodes []fwk.NodeInfo) (ranked []framework.NodeWithRank) {
	for _, node := range nodes {
		ranked = append(ranked, framework.NodeWithRank{NodeInfo: node})
	}
	return ranked
}

func findNodesThatPassExtenders(ctx context.Context, extenders []fwk.Extender, pod *v1.Pod, feasible []fwk.NodeInfo, statuses *framework.NodeToStatus) (left []fwk.NodeInfo, err error) {
	ranked, err := findRankedNodesThatPassExtenders(ctx, extenders, pod, equallyRanked(feasible), statuses)
	for _, node := range ranked {
		left = append(left, node.NodeInfo)
	}
	return left, err
}

func prioritizeNodes(ctx context.Context, _ []fwk.Extender, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, nodes []fwk.NodeInfo) ([]fwk.NodePluginScores, error) {
	return prioritizeRankedNodes(ctx, fw, state, pod, equallyRanked(nodes))
}

// extenders returns the slice that all profiles share.
func (e *env) extenders() []fwk.Extender {
	return e.sched.Profiles[e.cfg.Profiles[0].SchedulerName].Extenders()
}

func (e *env) nominatedPods(node string) (pods []*v1.Pod) {
	for _, p := range e.pq().NominatedPodsForNode(klog.Logger{}, node) {
		pods = append(pods, podOf(p))
	}
	return pods
}

func queuedPod(q *queue.PriorityQueue, pod *v1.Pod) (*framework.QueuedPodInfo, bool) {
	return q.GetPod(context.Background(), pod.Name, pod.Namespace, pod.Spec.SchedulingGroup)
}

func queuedGroup(q *queue.PriorityQueue, name, namespace string) (*framework.QueuedPodGroupInfo, bool) {
	return q.GetPodGroup(name, namespace)
}

func members(group *framework.QueuedPodGroupInfo) iter.Seq[*framework.QueuedPodInfo] {
	return group.ForEachPodInfo()
}

func (w *watchedQueue) AddUnschedulablePodIfNotPresent(ctx context.Context, pi *framework.QueuedPodInfo, cycle int64) error {
	w.beforeReturn(pi)
	return w.PriorityQueue.AddUnschedulablePodIfNotPresent(ctx, pi, cycle)
}

func (candidate) NumDisruptionsByVictimType() map[fwk.EntityKeyType]int { return nil } // used only in a metric
func (c candidate) Nodes() []string                                     { return []string{c.node} }

func passes(check queue.PreEnqueueCheck, pi *framework.QueuedPodInfo) bool { return check(pi) }
