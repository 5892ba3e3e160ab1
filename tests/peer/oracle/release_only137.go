//go:build k137 && !k138

package main

import (
	"iter"

	v1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/backend/queue"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

func queuedPod(q *queue.PriorityQueue, pod *v1.Pod) (*framework.QueuedPodInfo, bool) {
	return q.GetPod(pod.Name, pod.Namespace, pod.Spec.SchedulingGroup)
}

func queuedGroup(q *queue.PriorityQueue, name, namespace string) (*framework.QueuedPodGroupInfo, bool) {
	return q.GetPodGroup(name, namespace, fwk.PodGroupKeyType)
}

func members(group *framework.QueuedPodGroupInfo) iter.Seq[*framework.QueuedPodInfo] {
	return group.ForEachPodInfo
}

func (w *watchedQueue) AddUnschedulablePodIfNotPresent(logger klog.Logger, pi *framework.QueuedPodInfo, cycle int64) error {
	w.beforeReturn(pi)
	return w.PriorityQueue.AddUnschedulablePodIfNotPresent(logger, pi, cycle)
}

func (candidate) NumPodGroupDisruptions() int { return 0 } // used only in a metric
