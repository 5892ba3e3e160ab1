//go:build k137

package main

import (
	"context"
	"fmt"
	"reflect"
	"unsafe"

	v1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	podutil "k8s.io/kubernetes/pkg/api/pod"
	"k8s.io/kubernetes/pkg/apis/core"
	corev1 "k8s.io/kubernetes/pkg/apis/core/v1"
	schedulingdefaults "k8s.io/kubernetes/pkg/apis/scheduling/v1beta1"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
)

const podGroupVersion = "v1beta1"

var podGroupDefaults = schedulingdefaults.RegisterDefaults

//go:linkname flushUnschedulablePodsLeftover k8s.io/kubernetes/pkg/scheduler/backend/queue.(*PriorityQueue).flushUnschedulableEntitiesLeftover
func flushUnschedulablePodsLeftover(q *queue.PriorityQueue, logger klog.Logger)

//go:linkname isPodWorthRequeuing k8s.io/kubernetes/pkg/scheduler/backend/queue.(*PriorityQueue).isPodWorthRequeuing
func isPodWorthRequeuing(q *queue.PriorityQueue, logger klog.Logger, pi *framework.QueuedPodInfo, event fwk.ClusterEvent, oldObj, newObj any, hintKeys unsafe.Pointer) int

// requeueStrategy returns the queueingStrategy of a queue for a pod and an event.
func requeueStrategy(q *queue.PriorityQueue, pi *framework.QueuedPodInfo, event fwk.ClusterEvent, oldObj, newObj any) int {
	return isPodWorthRequeuing(q, klog.Logger{}, pi, event, oldObj, newObj, nil)
}

func newInformerFactory(c kubernetes.Interface) informers.SharedInformerFactory {
	return scheduler.NewInformerFactory(c, 0, nil)
}

// defaultPodResources fills in spec.resources. With PodLevelResourcesFixDefaulting, the API server does that when it
// stores a pod, and not in the API defaults.
func defaultPodResources(pod *v1.Pod) error {
	if pod.Spec.Resources == nil {
		return nil
	}
	var internal core.Pod
	if err := corev1.Convert_v1_Pod_To_core_Pod(pod.DeepCopy(), &internal, nil); err != nil {
		return err
	}
	podutil.DefaultPodLevelResources(&internal)
	return corev1.Convert_core_ResourceRequirements_To_v1_ResourceRequirements(internal.Spec.Resources, pod.Spec.Resources, nil)
}

// queued returns the queue's entry for a pod. A member of a group has the backoff of its group.
func queued(q *queue.PriorityQueue, pod *v1.Pod) (*framework.QueuedPodInfo, bool) {
	group := pod.Spec.SchedulingGroup
	pi, ok := queuedPod(q, pod)
	if ok && group != nil && group.PodGroupName != nil {
		if g, ok := queuedGroup(q, *group.PodGroupName, pod.Namespace); ok {
			pi = pi.DeepCopy()
			pi.BackoffExpiration = g.BackoffExpiration
		}
	}
	return pi, ok
}

// podsWithoutGroup are held outside the three queues until their PodGroup exists.
func podsWithoutGroup(q *queue.PriorityQueue) []*v1.Pod { return q.IncompletePodGroupPodsPods() }

// ownUpdateEvents returns the events for an update of a queued pod itself.
func ownUpdateEvents(oldPod, newPod *v1.Pod) []fwk.ClusterEvent {
	return framework.PodSchedulingPropertiesChange(newPod, oldPod, true)
}

func (e *env) watchPop() {
	e.sched.NextEntity = func(logger klog.Logger) (framework.QueuedEntityInfo, error) {
		from := e.popsFrom()
		entity, err := e.pq().Pop(logger)
		switch x := entity.(type) {
		case *framework.QueuedPodInfo:
			e.afterPop(x, from)
		case *framework.QueuedPodGroupInfo:
			e.current, e.permit.group = "", true
			e.popped = fmt.Sprintf("cycle podgroup:%s/%s attempt=%d from=%s", x.GetNamespace(), x.GetName(), x.Attempts, from)
			for pi := range members(x) {
				e.log(fmt.Sprintf("also %s attempt=%d", podKey(pi.Pod), pi.Attempts))
			}
		}
		return entity, err
	}
}

// watchBatch makes a batch rescore its last node through the watched framework.
func (w *watchedFramework) watchBatch() {
	if batch := fieldValue(w.Framework, "batch"); !batch.IsNil() {
		fieldValue(batch.Interface(), "handle").Set(reflect.ValueOf(w))
	}
}

// NormalizeScores ends the rescoring of a batch, so it also breaks ties by name.
func (w *watchedFramework) NormalizeScores(ctx context.Context, state fwk.CycleState, pod *v1.Pod, scores []fwk.NodePluginScores) *fwk.Status {
	s := w.Framework.NormalizeScores(ctx, state, pod, scores)
	breakTies(scores, orderByName(scores))
	return s
}

func (w *watchedFramework) RunPlacementScorePlugins(ctx context.Context, state fwk.PodGroupCycleState, group fwk.PodGroupInfo, as []*fwk.PodGroupAssignments, states []fwk.PlacementCycleState) ([]fwk.PlacementPluginScores, *fwk.Status) {
	ps, s := w.Framework.RunPlacementScorePlugins(ctx, state, group, as, states)
	return w.e.bestPlacement(group, ps, s)
}

// watchPreemption delays an asynchronous preemption until the scheduling cycle has ended.
func (e *env) watchPreemption(dp *defaultpreemption.DefaultPreemption) {
	executor := any(dp.Executor).(*preemption.Executor) // an interface since v1.38
	preempt := executor.PreemptPod
	executor.PreemptPod = func(ctx context.Context, c preemptionCandidate, p preemption.ExecutorPreemptor, victim *v1.Pod, plugin string) (bool, error) {
		e.takeBindTurn(0, e.permit.bindOrder[p.UID()], false)
		return preempt(ctx, c, p, victim, plugin)
	}
}

// selectVictims is preemption's dry run on one node; it changes neither state nor node.
func selectVictims(ctx context.Context, dp *defaultpreemption.DefaultPreemption, state fwk.CycleState, pod *v1.Pod, node fwk.NodeInfo, pdbs []*policyv1.PodDisruptionBudget) ([]*v1.Pod, int, *fwk.Status) {
	possible, err := dp.Evaluator.GetVictimsOnNode(ctx, node)
	if err != nil {
		return nil, 0, fwk.AsStatus(err)
	}
	return dp.SelectVictimsOnNode(ctx, state.Clone(), pod, node.Snapshot(), possible, pdbs)
}
