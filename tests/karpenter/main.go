// Command karpenter asks Karpenter's own provisioner whether it adds a node for the Pending pod of each case.
//
// It reads one case per line from standard input, and prints one verdict per line.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"strings"

	"github.com/go-logr/logr"
	"github.com/samber/lo"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	fakeclient "sigs.k8s.io/controller-runtime/pkg/client/fake"
	controllerlog "sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/cloudprovider/fake"
	"sigs.k8s.io/karpenter/pkg/controllers/provisioning"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
	"sigs.k8s.io/karpenter/pkg/events"
	"sigs.k8s.io/karpenter/pkg/operator/options"
	"sigs.k8s.io/karpenter/pkg/scheduling"
	"sigs.k8s.io/karpenter/pkg/test"
)

// A testCase is a cluster with one Pending pod, and what only the cloud knows.
type testCase struct {
	Items []json.RawMessage
	Zones []string
	Types []struct {
		Labels             map[string]string
		Capacity, Reserved corev1.ResourceList
	}
}

type verdict struct {
	// Whether each NodePool adds a node if the others are at their limits.
	Pools map[string]bool `json:"pools"`
	// Whether any adds a node in the unchanged cluster.
	AddsNode bool `json:"addsNode"`
	*recorder
}

type recorder struct {
	// The messages of the pod's Events, by reason.
	Events map[string]string `json:"events"`
	// The Events of the NodePools.
	PoolEvents []corev1.Event `json:"poolEvents"`
}

func (r *recorder) Publish(published ...events.Event) {
	for _, event := range published {
		switch object := event.InvolvedObject.(type) {
		case *corev1.Pod:
			r.Events[event.Reason] = event.Message
		case *karpv1.NodePool:
			e := corev1.Event{Type: event.Type, Reason: event.Reason, Message: event.Message, LastTimestamp: object.CreationTimestamp}
			e.APIVersion, e.Kind, e.Name, e.Source.Component = "v1", "Event", object.Name+".1", "karpenter"
			e.InvolvedObject = corev1.ObjectReference{APIVersion: "karpenter.sh/v1", Kind: "NodePool", Name: object.Name}
			r.PoolEvents = append(r.PoolEvents, e)
		}
	}
}

func main() {
	controllerlog.SetLogger(logr.Discard())
	// The AWS provider registers this alias.
	karpv1.NormalizedLabels["topology.ebs.csi.aws.com/zone"] = corev1.LabelTopologyZone
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var c testCase
		if err := input.Decode(&c); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		v := verdict{Pools: map[string]bool{}, recorder: &recorder{}}
		v.AddsNode = c.addsNode("", v.recorder)
		for _, object := range c.objects("") {
			if pool, isPool := object.(*karpv1.NodePool); isPool {
				v.Pools[pool.Name] = c.addsNode(pool.Name, &recorder{})
			}
		}
		lo.Must0(output.Encode(v))
	}
}

// objects decodes the cluster for the fake provider. Unless onlyPool is empty, the other pools get a limit of 0.
func (c testCase) objects(onlyPool string) (objects []client.Object) {
	class := &karpv1.NodeClassReference{Group: "karpenter.test.sh", Kind: "TestNodeClass", Name: "default"}
	for _, item := range c.Items {
		object, kind, err := scheme.Codecs.UniversalDeserializer().Decode(item, nil, nil)
		if runtime.IsNotRegisteredError(err) && kind.Kind == "EC2NodeClass" {
			continue
		}
		lo.Must0(err)
		switch object := object.(type) {
		case *karpv1.NodePool:
			object.Spec.Template.Spec.NodeClassRef = class
			if onlyPool != "" && object.Name != onlyPool {
				object.Spec.Limits = karpv1.Limits{corev1.ResourceCPU: resource.MustParse("0")}
			}
		case *corev1.Node:
			if object.Labels[karpv1.NodePoolLabelKey] != "" {
				claim := &karpv1.NodeClaim{ObjectMeta: *object.ObjectMeta.DeepCopy()}
				claim.Spec.NodeClassRef, claim.Status.ProviderID = class, object.Spec.ProviderID
				objects = append(objects, claim)
			}
		}
		objects = append(objects, object.(client.Object))
	}
	return objects
}

// cloud offers every instance type in every zone, as spot and on demand.
func (c testCase) cloud() *fake.CloudProvider {
	provider, capacityTypes := fake.NewCloudProvider(), []string{"spot", "on-demand"}
	for _, t := range c.Types {
		instanceType := &cloudprovider.InstanceType{
			Name:         t.Labels[corev1.LabelInstanceTypeStable],
			Requirements: scheduling.NewLabelRequirements(t.Labels),
			Capacity:     t.Capacity,
			Overhead:     &cloudprovider.InstanceTypeOverhead{KubeReserved: t.Reserved},
		}
		for key := range t.Labels {
			if strings.HasPrefix(key, "karpenter.k8s.aws/") {
				karpv1.WellKnownLabels.Insert(key)
			}
		}
		instanceType.Requirements.Add(
			scheduling.NewRequirement(corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, c.Zones...),
			scheduling.NewRequirement(karpv1.CapacityTypeLabelKey, corev1.NodeSelectorOpIn, capacityTypes...),
		)
		for _, pair := range lo.CrossJoin2(c.Zones, capacityTypes) {
			labels := map[string]string{corev1.LabelTopologyZone: pair.A, karpv1.CapacityTypeLabelKey: pair.B}
			offering := &cloudprovider.Offering{Requirements: scheduling.NewLabelRequirements(labels), Price: 1, Available: true}
			instanceType.Offerings = append(instanceType.Offerings, offering)
		}
		provider.InstanceTypes = append(provider.InstanceTypes, instanceType)
	}
	return provider
}

// addsNode retries as Karpenter does, because it breaks ties between topology domains at random.
func (c testCase) addsNode(onlyPool string, published *recorder) bool {
	for range 20 {
		*published = recorder{map[string]string{}, []corev1.Event{}}
		if c.provision(onlyPool, published) {
			return true
		}
	}
	return false
}

// provision runs one round of the provisioner, and returns whether it has created a NodeClaim.
func (c testCase) provision(onlyPool string, published *recorder) bool {
	ctx, objects, cloud := options.ToContext(context.Background(), test.Options()), c.objects(onlyPool), c.cloud()
	byNode := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	tracker := clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())
	builder := fakeclient.NewClientBuilder().WithObjectTracker(tracker).WithObjects(objects...)
	api := clusterScoped{builder.WithIndex(&corev1.Pod{}, "spec.nodeName", byNode).Build()}
	cluster := state.NewCluster(clock.RealClock{}, api, cloud)
	for _, object := range objects {
		switch object := object.(type) {
		case *karpv1.NodeClaim:
			cluster.UpdateNodeClaim(object)
		case *corev1.Node:
			lo.Must0(cluster.UpdateNode(ctx, object))
		case *corev1.Pod:
			lo.Must0(cluster.UpdatePod(ctx, object))
		case *appsv1.DaemonSet:
			lo.Must0(cluster.UpdateDaemonSet(ctx, object))
		}
	}
	provisioner := provisioning.NewProvisioner(api, published, cloud, cluster, clock.RealClock{}, nil, nil)
	claims := lo.Must(provisioner.Schedule(ctx)).NewNodeClaims
	if _, err := provisioner.CreateNodeClaims(ctx, claims, provisioning.RecordPodNomination); err != nil {
		log.Printf("no NodeClaim is created: %v", err)
		return false
	}
	return len(claims) > 0
}

// clusterScoped ignores the namespace in the key of a PersistentVolume, as a real client does and the fake does not.
type clusterScoped struct{ client.Client }

func (c clusterScoped) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	if _, isVolume := into.(*corev1.PersistentVolume); isVolume {
		key.Namespace = ""
	}
	return c.Client.Get(ctx, key, into, opts...)
}
