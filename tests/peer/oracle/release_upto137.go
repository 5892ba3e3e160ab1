//go:build !k138

package main

import (
	"context"
	_ "unsafe" // for go:linkname

	v1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	"schedscope.dev/peer/oracle/fwk"
)

type preemptionCandidate = preemption.Candidate

// extendersAddVictims is whether extenders receive the nodes on which a dry run needs no victim.
const extendersAddVictims = false

//go:linkname findNodesThatPassExtenders k8s.io/kubernetes/pkg/scheduler.findNodesThatPassExtenders
func findNodesThatPassExtenders(ctx context.Context, extenders []fwk.Extender, pod *v1.Pod, feasible []fwk.NodeInfo, statuses *framework.NodeToStatus) ([]fwk.NodeInfo, error)

//go:linkname prioritizeNodes k8s.io/kubernetes/pkg/scheduler.prioritizeNodes
func prioritizeNodes(ctx context.Context, extenders []fwk.Extender, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, nodes []fwk.NodeInfo) ([]fwk.NodePluginScores, error)

func (e *env) extenders() []fwk.Extender { return e.sched.Extenders }

func (e *env) nominatedPods(node string) (pods []*v1.Pod) {
	for _, p := range e.pq().NominatedPodsForNode(node) {
		pods = append(pods, podOf(p))
	}
	return pods
}

func passes(check queue.PreEnqueueCheck, pi *framework.QueuedPodInfo) bool { return check(pi.Pod) }
