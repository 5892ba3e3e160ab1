// Kubelets simulates the kubelets of a test cluster: it registers Ready nodes, reports every bound pod as Running, and
// removes terminating pods. A node whose Ready condition is Unknown has no kubelet. It runs no containers, and exits on
// SIGTERM.
//
//	kubelets --kubeconfig FILE [--nodes 3] [--events]
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os/signal"
	"slices"
	"syscall"
	"time"

	v1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	kubeconfig := flag.String("kubeconfig", "", "path of the kubeconfig")
	count := flag.Int("nodes", 3, "number of nodes to register")
	hasEvents := flag.Bool("events", false, "report the Events of a kubelet about stopped containers and the state of nodes")
	flag.Parse()
	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	if err != nil {
		log.Fatal(err)
	}
	config.QPS = -1
	client := kubernetes.NewForConfigOrDie(config)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()

	for i := range *count {
		if err := register(ctx, client, i); err != nil && !apierrors.IsAlreadyExists(err) {
			log.Fatal(err)
		}
	}
	// The resync repeats whatever failed on a conflict.
	factory := informers.NewSharedInformerFactory(client, 2*time.Second)
	nodes := factory.Core().V1().Nodes().Lister()
	reporter := &reporter{ctx: ctx, client: client}
	onPod := func(object any) {
		pod := object.(*v1.Pod)
		if node, err := nodes.Get(pod.Spec.NodeName); err != nil || !isUnreachable(node) {
			if *hasEvents {
				reporter.onPod(pod)
			}
			runPod(ctx, client, pod.DeepCopy())
		}
	}
	onNode := func(object any) { offerCapacity(ctx, client, object.(*v1.Node).DeepCopy()) }
	factory.Core().V1().Pods().Informer().AddEventHandler(handler(onPod))
	factory.Core().V1().Nodes().Informer().AddEventHandler(handler(onNode))
	factory.Start(ctx.Done())
	if *hasEvents {
		go reporter.watchNodes(nodes)
	}
	<-ctx.Done()
}

func handler(f func(any)) cache.ResourceEventHandlerFuncs {
	return cache.ResourceEventHandlerFuncs{AddFunc: f, UpdateFunc: func(_, object any) { f(object) }}
}

func isUnreachable(node *v1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(condition v1.NodeCondition) bool {
		return condition.Type == v1.NodeReady && condition.Status == v1.ConditionUnknown
	})
}

func register(ctx context.Context, client kubernetes.Interface, i int) error {
	name := fmt.Sprintf("node-%d", i)
	capacity := v1.ResourceList{"cpu": resource.MustParse("4"), "memory": resource.MustParse("16Gi"), "ephemeral-storage": resource.MustParse("100Gi"), "pods": resource.MustParse("110")}
	node, err := client.CoreV1().Nodes().Create(ctx, &v1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{v1.LabelHostname: name, v1.LabelOSStable: "linux", v1.LabelTopologyZone: fmt.Sprintf("zone-%d", i%3)}},
		Status: v1.NodeStatus{Capacity: capacity, Allocatable: capacity,
			Addresses:  []v1.NodeAddress{{Type: v1.NodeInternalIP, Address: fmt.Sprintf("127.1.%d.%d", i/250, i%250+1)}},
			Conditions: []v1.NodeCondition{{Type: v1.NodeReady, Status: v1.ConditionTrue, LastHeartbeatTime: metav1.Now()}}},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	node.Spec.Taints = nil // admission has added not-ready
	_, err = client.CoreV1().Nodes().Update(ctx, node, metav1.UpdateOptions{})
	return err
}

// offerCapacity keeps allocatable equal to capacity: tests add and remove extended resources there.
func offerCapacity(ctx context.Context, client kubernetes.Interface, node *v1.Node) {
	isEqual := len(node.Status.Capacity) == len(node.Status.Allocatable)
	for name, amount := range node.Status.Capacity {
		isEqual = isEqual && amount.Equal(node.Status.Allocatable[name])
	}
	if !isEqual {
		node.Status.Allocatable = node.Status.Capacity
		client.CoreV1().Nodes().UpdateStatus(ctx, node, metav1.UpdateOptions{})
	}
}

func runPod(ctx context.Context, client kubernetes.Interface, pod *v1.Pod) {
	pods, now, yes := client.CoreV1().Pods(pod.Namespace), metav1.Now(), true
	switch {
	case pod.Spec.NodeName == "":
	case pod.DeletionTimestamp != nil:
		// A container with a preStop hook takes its whole grace period.
		hasHook := pod.Spec.Containers[0].Lifecycle != nil && pod.Spec.Containers[0].Lifecycle.PreStop != nil
		if !hasHook || pod.DeletionTimestamp.Before(&now) {
			// A finalizer keeps the pod, and the Job controller then reads how it has ended.
			if len(pod.Finalizers) > 0 && pod.Status.Phase == v1.PodRunning {
				pod.Status.Phase = v1.PodFailed
				for i := range pod.Status.ContainerStatuses {
					status := &pod.Status.ContainerStatuses[i]
					status.Ready, status.State = false, v1.ContainerState{Terminated: &v1.ContainerStateTerminated{ExitCode: 143}}
				}
				if _, err := pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{}); err != nil {
					return
				}
			}
			options := metav1.NewDeleteOptions(0)
			options.Preconditions = metav1.NewUIDPreconditions(string(pod.UID)) // not its successor of the same name
			pods.Delete(ctx, pod.Name, *options)
		}
	case pod.Status.Phase == v1.PodPending:
		pod.Status.Phase, pod.Status.StartTime = v1.PodRunning, &now
		for _, kind := range []v1.PodConditionType{v1.PodInitialized, v1.ContainersReady, v1.PodReady} {
			pod.Status.Conditions = append(pod.Status.Conditions, v1.PodCondition{Type: kind, Status: v1.ConditionTrue, LastTransitionTime: now})
		}
		for _, container := range pod.Spec.Containers {
			pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, v1.ContainerStatus{Name: container.Name, Image: container.Image,
				Ready: true, Started: &yes, State: v1.ContainerState{Running: &v1.ContainerStateRunning{StartedAt: now}}})
		}
		pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	}
}
