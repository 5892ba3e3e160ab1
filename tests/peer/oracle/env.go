package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	v1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/version"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/apimachinery/pkg/watch"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	k8stesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/events"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kube-scheduler/app/options"
	corev1defaults "k8s.io/kubernetes/pkg/apis/core/v1"
	storagev1defaults "k8s.io/kubernetes/pkg/apis/storage/v1"
	"k8s.io/kubernetes/pkg/features"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/latest"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/validation"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/profile"
	clocktesting "k8s.io/utils/clock/testing"
	"schedscope.dev/peer/oracle/fwk"
)

// defaulting has the API server's defaulting functions, which handwritten manifests require.
var defaulting = func() *runtime.Scheme {
	s := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1defaults.RegisterDefaults, storagev1defaults.RegisterDefaults, resourceDefaults, podGroupDefaults} {
		if err := add(s); err != nil {
			panic(err)
		}
	}
	return s
}()

// epoch is where the fake clock starts: a whole second, so that backoff windows align.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// readObjects reads multi-document YAML, JSON and Lists.
func readObjects(file string) ([]runtime.Object, error) {
	var data []byte
	var err error
	if file == "-" {
		data, err = io.ReadAll(os.Stdin)
	} else {
		data, err = os.ReadFile(file)
	}
	if err != nil {
		return nil, err
	}
	var out []runtime.Object
	reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(data)))
	for {
		doc, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if len(bytes.TrimSpace(doc)) == 0 || onlyComments(doc) {
			continue
		}
		obj, _, err := clientscheme.Codecs.UniversalDeserializer().Decode(doc, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		objs := []runtime.Object{obj}
		if meta.IsListType(obj) {
			if objs, err = meta.ExtractList(obj); err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			for i, o := range objs {
				if u, ok := o.(*runtime.Unknown); ok {
					if objs[i], _, err = clientscheme.Codecs.UniversalDeserializer().Decode(u.Raw, nil, nil); err != nil {
						return nil, fmt.Errorf("%s: %w", file, err)
					}
				}
			}
		}
		out = append(out, objs...)
	}
}

func onlyComments(doc []byte) bool {
	for _, l := range strings.Split(string(doc), "\n") {
		l = strings.TrimSpace(l)
		if l != "" && !strings.HasPrefix(l, "#") && l != "---" {
			return false
		}
	}
	return true
}

// apiObjects is a tracker that, like an API server, gives every write a new resourceVersion and every new object
// a UID and a creation time.
type apiObjects struct {
	k8stesting.ObjectTracker
	mu        sync.Mutex
	version   int
	order     int
	clock     func() time.Time
	log       func(string)
	creations map[string]int // in a bubble: how often an object of that name was created, so that each has its own UID
}

func (t *apiObjects) stamp(obj runtime.Object, isNew bool) runtime.Object {
	obj = obj.DeepCopyObject()
	acc, err := meta.Accessor(obj)
	if err != nil {
		return obj
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.version++
	acc.SetResourceVersion(strconv.Itoa(t.version))
	if isNew {
		if acc.GetUID() == "" {
			acc.SetUID(t.uid(obj, acc))
		}
		if ts := acc.GetCreationTimestamp(); ts.IsZero() {
			acc.SetCreationTimestamp(metav1.NewTime(t.clock()))
		}
	}
	return obj
}

func (t *apiObjects) uid(obj runtime.Object, acc metav1.Object) types.UID {
	if t.creations == nil {
		return types.UID(fmt.Sprintf("%T/%s/%s", obj, acc.GetNamespace(), acc.GetName()))
	}
	uid := fmt.Sprintf("%s/%s/%s", strings.ToLower(kindOf(obj)), acc.GetNamespace(), acc.GetName())
	t.creations[uid]++
	if n := t.creations[uid]; n > 1 {
		uid += "#" + strconv.Itoa(n)
	}
	return types.UID(uid)
}

// kindOf is the name of the object's Go type, without its package.
func kindOf(obj runtime.Object) string {
	s := fmt.Sprintf("%T", obj)
	return s[strings.LastIndex(s, ".")+1:]
}

func (t *apiObjects) writes() int { t.mu.Lock(); defer t.mu.Unlock(); return t.version }

func (t *apiObjects) Create(gvr schema.GroupVersionResource, obj runtime.Object, ns string, o ...metav1.CreateOptions) error {
	return t.ObjectTracker.Create(gvr, t.stamp(obj, true), ns, o...)
}
func (t *apiObjects) Update(gvr schema.GroupVersionResource, obj runtime.Object, ns string, o ...metav1.UpdateOptions) error {
	return t.ObjectTracker.Update(gvr, t.stamp(obj, false), ns, o...)
}
func (t *apiObjects) Patch(gvr schema.GroupVersionResource, obj runtime.Object, ns string, o ...metav1.PatchOptions) error {
	return t.ObjectTracker.Patch(gvr, t.stamp(obj, false), ns, o...)
}
func (t *apiObjects) Delete(gvr schema.GroupVersionResource, ns, name string, o ...metav1.DeleteOptions) error {
	t.mu.Lock()
	t.version++
	t.mu.Unlock()
	return t.ObjectTracker.Delete(gvr, ns, name, o...)
}

// List returns the objects in the order of their keys, as an API server does.
func (t *apiObjects) List(gvr schema.GroupVersionResource, gvk schema.GroupVersionKind, ns string, o ...metav1.ListOptions) (runtime.Object, error) {
	list, err := t.ObjectTracker.List(gvr, gvk, ns, o...)
	if err != nil {
		return nil, err
	}
	items, err := meta.ExtractList(list)
	if err != nil {
		return nil, err
	}
	key := func(o runtime.Object) string {
		acc, err := meta.Accessor(o)
		if err != nil {
			return ""
		}
		return acc.GetNamespace() + "/" + acc.GetName()
	}
	sort.SliceStable(items, func(i, j int) bool { return key(items[i]) < key(items[j]) })
	return list, meta.SetList(list, items)
}

// recorders returns a factory of event recorders that write to the log.
func (e *env) recorders() (profile.RecorderFactory, error) {
	b := events.NewBroadcaster(nil)
	_, err := b.StartEventWatcher(func(o runtime.Object) {
		if ev, ok := o.(*eventsv1.Event); ok {
			e.log(fmt.Sprintf("event %s %s %s/%s: %s", ev.Type, ev.Reason, ev.Regarding.Namespace, ev.Regarding.Name, ev.Note))
		}
	})
	return profile.NewRecorderFactory(b), err
}

type env struct {
	ctx      context.Context
	cancel   context.CancelFunc
	clock    *clocktesting.FakeClock
	entries  *queueClock
	tracker  *apiObjects
	client   *fake.Clientset
	factory  informers.SharedInformerFactory
	sched    *scheduler.Scheduler
	cfg      *config.KubeSchedulerConfiguration
	graceful time.Duration // how long an evicted pod stays, terminating; negative: until the script deletes it

	bubble    bool                     // run inside inBubble, with the observers of watch
	queue     *watchedQueue            // in a bubble only
	popped    string                   // the header of the cycle in progress
	during    map[string][]string      // commands for the next cycle, by the point at which they run
	dir       string                   // where the script's files are
	printed   time.Time                // the time that was last printed
	faults    map[string]*fault        // "bind ns/name" -> how it fails
	slow      map[string]time.Duration // "bind ns/name" -> how long its next bind takes
	writers   atomic.Int32             // goroutines waiting for their turn to write
	current   string                   // the pod of the cycle in progress
	cycleDone chan struct{}            // closed at the end of the cycle in progress; nil between cycles
	permit    permitState

	mu  sync.Mutex
	out []string
}

type fault struct {
	times int
	err   error
}

func (e *env) log(line string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.out = append(e.out, line)
}

// takeLog returns the lines since the last call. They are sorted, because several goroutines write them.
func (e *env) takeLog() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	out := e.out
	e.out = nil
	// The queue moves of one pod keep their order, and so do its calls of test plugins.
	key := func(l string) string {
		if strings.HasPrefix(l, "move ") || strings.HasPrefix(l, "plugin ") {
			return strings.Join(strings.Fields(l)[:2], " ")
		}
		return l
	}
	sort.SliceStable(out, func(i, j int) bool { return key(out[i]) < key(out[j]) })
	return out
}

func loadConfig(file string) (*config.KubeSchedulerConfiguration, error) {
	if file == "" {
		return latest.Default()
	}
	cfg, err := options.LoadConfigFromFile(klog.Background(), file)
	if err != nil {
		return nil, err
	}
	if agg := validation.ValidateKubeSchedulerConfiguration(cfg); agg != nil {
		return nil, agg
	}
	return cfg, nil
}

// newEnv builds a real scheduler over an in-memory API with the given objects. Set bubble inside inBubble.
func newEnv(objs []runtime.Object, cfg *config.KubeSchedulerConfiguration, bubble bool) (*env, error) {
	ctx, cancel := context.WithCancel(context.Background())
	e := &env{ctx: ctx, cancel: cancel, clock: clocktesting.NewFakeClock(epoch), cfg: cfg, bubble: bubble,
		during: map[string][]string{}, faults: map[string]*fault{}, slow: map[string]time.Duration{}, permit: newPermitState()}
	e.entries = &queueClock{FakeClock: e.clock}
	if bubble {
		log := klog.New(moves{e})
		e.ctx = klog.NewContext(ctx, log)
		ctx = e.ctx
		if !klog.V(1).Enabled() {
			klog.SetLoggerWithOptions(log, klog.ContextualLogger(true)) // preemption has no other logger
		}
	}
	inner := k8stesting.NewObjectTracker(clientscheme.Scheme, clientscheme.Codecs.UniversalDecoder())
	e.tracker = &apiObjects{ObjectTracker: inner, clock: e.clock.Now, log: e.log}
	if bubble {
		e.tracker.creations = map[string]int{}
	}
	e.client = &fake.Clientset{}
	var client kubernetes.Interface = e.client
	if bubble {
		client = orderedClient{e.client, e}
	}
	e.client.AddReactor("create", "pods", e.bindReactor)
	e.client.AddReactor("delete", "pods", e.deleteReactor)
	e.client.AddReactor("patch", "pods", e.patchReactor)
	e.client.AddReactor("patch", "podgroups", e.podGroupReactor)
	e.client.AddReactor("update", "*", e.updateReactor)
	e.client.AddReactor("*", "*", k8stesting.ObjectReaction(e.tracker))
	e.client.AddWatchReactor("*", func(action k8stesting.Action) (bool, watch.Interface, error) {
		w, err := e.tracker.Watch(action.GetResource(), action.GetNamespace())
		return true, w, err
	})
	var later []runtime.Object
	for _, o := range objs {
		if p, ok := o.(*v1.Pod); ok && bubble && p.Spec.NodeName == "" {
			later = append(later, o)
			continue
		}
		if err := e.apply(o, objs); err != nil {
			cancel()
			return nil, err
		}
	}
	e.factory = newInformerFactory(e.client)
	newRecorder, err := e.recorders()
	if err != nil {
		cancel()
		return nil, err
	}
	s, err := scheduler.New(ctx, client, e.factory, nil, newRecorder,
		scheduler.WithComponentConfigVersion(cfg.APIVersion),
		scheduler.WithProfiles(cfg.Profiles...),
		scheduler.WithPercentageOfNodesToScore(cfg.PercentageOfNodesToScore),
		scheduler.WithParallelism(1),
		scheduler.WithPodInitialBackoffSeconds(cfg.PodInitialBackoffSeconds),
		scheduler.WithPodMaxBackoffSeconds(cfg.PodMaxBackoffSeconds),
		scheduler.WithExtenders(cfg.Extenders...),
		scheduler.WithPodMaxInUnschedulablePodsDuration(5*time.Minute),
		scheduler.WithClock(e.entries),
		scheduler.WithFrameworkOutOfTreeRegistry(e.testPlugins()),
	)
	if err != nil {
		cancel()
		return nil, err
	}
	e.sched = s
	if err := e.simulateExtenders(); err != nil {
		cancel()
		return nil, err
	}
	runDispatcher(s)
	e.factory.Start(ctx.Done())
	e.factory.WaitForCacheSync(ctx.Done())
	if err := s.WaitForHandlersSync(ctx); err != nil {
		cancel()
		return nil, err
	}
	e.settle()
	if bubble {
		time.Sleep(epoch.Sub(time.Now()))
		e.watch()
	}
	for _, o := range later {
		e.tick()
		if err := e.apply(o, objs); err != nil {
			cancel()
			return nil, err
		}
		e.settle()
	}
	return e, nil
}

// tick advances the clock by a microsecond, so that timestamps differ.
func (e *env) tick() { e.setTime(e.clock.Now().Add(time.Microsecond)) }

// setTime advances the queue's clock and the time of the bubble.
func (e *env) setTime(t time.Time) {
	e.clock.SetTime(t)
	if e.bubble {
		if d := t.Sub(time.Now()); d > 0 {
			time.Sleep(d)
		}
		time.Sleep(1) // so that all other timers at t have fired
		e.settle()
	}
}

func (e *env) close() { e.cancel(); e.sched.SchedulingQueue.Close() }

// apply creates or replaces one object, with defaulting and Priority admission.
func (e *env) apply(o runtime.Object, all []runtime.Object) error {
	o = o.DeepCopyObject()
	defaulting.Default(o)
	if pod, ok := o.(*v1.Pod); ok {
		if pod.Namespace == "" {
			pod.Namespace = "default"
		}
		if err := defaultPodResources(pod); err != nil {
			return err
		}
		if err := admitPriority(pod, all); err != nil {
			return err
		}
	}
	acc, err := meta.Accessor(o)
	if err != nil {
		return err
	}
	gvk := o.GetObjectKind().GroupVersionKind()
	if gvk.Kind == "" {
		kinds, _, err := clientscheme.Scheme.ObjectKinds(o)
		if err != nil {
			return err
		}
		gvk = kinds[0]
	}
	gvr, _ := meta.UnsafeGuessKindToResource(gvk)
	if gvk.Kind == "CSIStorageCapacity" {
		gvr.Resource = "csistoragecapacities"
	}
	ns := acc.GetNamespace()
	if ns == "" && namespaced(gvk.Kind) {
		ns = "default"
		acc.SetNamespace(ns)
	}
	if pod, ok := o.(*v1.Pod); ok && (pod.Status.Phase == v1.PodSucceeded || pod.Status.Phase == v1.PodFailed) {
		// The scheduler's informer selects only non-terminal pods, so it receives a deletion.
		if _, err := e.tracker.Get(gvr, ns, acc.GetName()); err != nil {
			return nil
		}
		return e.tracker.Delete(gvr, ns, acc.GetName())
	}
	old, err := e.tracker.Get(gvr, ns, acc.GetName())
	if err != nil {
		return e.tracker.Create(gvr, o, ns)
	}
	oldAcc, _ := meta.Accessor(old)
	acc.SetUID(oldAcc.GetUID())
	acc.SetCreationTimestamp(oldAcc.GetCreationTimestamp())
	if e.bubble {
		keepOwned(old, o)
	}
	return e.tracker.Update(gvr, o, ns)
}

// keepOwned preserves what a manifest cannot change: the node of a bound pod, a deletion in progress, and every
// status field that the manifest omits.
func keepOwned(old, o runtime.Object) {
	switch n := o.(type) {
	case *v1.Pod:
		was, ok := old.(*v1.Pod)
		if !ok {
			return
		}
		if n.Spec.NodeName == "" {
			n.Spec.NodeName = was.Spec.NodeName
		}
		if n.DeletionTimestamp == nil {
			n.DeletionTimestamp = was.DeletionTimestamp
		}
		dst, src := reflect.ValueOf(&n.Status).Elem(), reflect.ValueOf(was.Status)
		for i := 0; i < dst.NumField(); i++ {
			if dst.Field(i).IsZero() {
				dst.Field(i).Set(src.Field(i))
			}
		}
	case *resourceClaim:
		if was, ok := old.(*resourceClaim); ok && reflect.ValueOf(n.Status).IsZero() {
			n.Status = was.Status
		}
	}
}

func namespaced(kind string) bool {
	switch kind {
	case "Node", "Namespace", "PriorityClass", "PersistentVolume", "StorageClass", "CSINode", "CSIDriver", "VolumeAttachment", "ResourceSlice", "DeviceClass", "DeviceTaintRule", "VolumeAttributesClass":
		return false
	}
	return true
}

func admitPriority(pod *v1.Pod, all []runtime.Object) error {
	if pod.Spec.Priority != nil {
		return nil
	}
	var def, named *schedulingv1.PriorityClass
	for _, o := range all {
		if pc, ok := o.(*schedulingv1.PriorityClass); ok {
			if pc.Name == pod.Spec.PriorityClassName {
				named = pc
			}
			if pc.GlobalDefault {
				def = pc
			}
		}
	}
	switch pod.Spec.PriorityClassName {
	case "system-node-critical":
		named = &schedulingv1.PriorityClass{Value: 2000001000}
	case "system-cluster-critical":
		named = &schedulingv1.PriorityClass{Value: 2000000000}
	case "":
		named = def
	}
	zero := int32(0)
	if named == nil {
		if pod.Spec.PriorityClassName != "" {
			return fmt.Errorf("pod %s: no PriorityClass with name %s was found", pod.Name, pod.Spec.PriorityClassName)
		}
		pod.Spec.Priority = &zero
		return nil
	}
	v := named.Value
	pod.Spec.Priority = &v
	if pod.Spec.PreemptionPolicy == nil {
		pod.Spec.PreemptionPolicy = named.PreemptionPolicy
	}
	return nil
}

var podsGVR = schema.GroupVersionResource{Version: "v1", Resource: "pods"}

func (e *env) bindReactor(action k8stesting.Action) (bool, runtime.Object, error) {
	if action.GetSubresource() != "binding" {
		return false, nil, nil
	}
	b := action.(k8stesting.CreateAction).GetObject().(*v1.Binding)
	obj, err := e.tracker.Get(podsGVR, action.GetNamespace(), b.Name)
	if err != nil {
		return true, nil, err
	}
	key := action.GetNamespace() + "/" + b.Name
	if err := e.fault("bind", key); err != nil {
		e.log(fmt.Sprintf("bind %s -> %s fails: %v", key, b.Target.Name, err))
		return true, nil, err
	}
	pod := obj.DeepCopyObject().(*v1.Pod)
	pod.Spec.NodeName = b.Target.Name
	pod.Status.NominatedNodeName = ""
	if e.bubble && pod.Status.StartTime == nil {
		t := metav1.NewTime(e.clock.Now())
		pod.Status.StartTime = &t
	}
	pod.Status.Conditions = append([]v1.PodCondition{}, pod.Status.Conditions...)
	e.log(fmt.Sprintf("bind %s/%s -> %s", pod.Namespace, pod.Name, b.Target.Name))
	return true, b, e.tracker.Update(podsGVR, pod, pod.Namespace)
}

func (e *env) deleteReactor(action k8stesting.Action) (bool, runtime.Object, error) {
	name := action.(k8stesting.DeleteAction).GetName()
	key := action.GetNamespace() + "/" + name
	if err := e.fault("delete", key); err != nil {
		e.log(fmt.Sprintf("delete %s/%s fails: %v", action.GetNamespace(), name, err))
		return true, nil, err
	}
	e.log(fmt.Sprintf("delete %s/%s", action.GetNamespace(), name))
	if e.graceful == 0 {
		return false, nil, nil
	}
	obj, err := e.tracker.Get(podsGVR, action.GetNamespace(), name)
	if err != nil {
		return true, nil, err
	}
	pod := obj.DeepCopyObject().(*v1.Pod)
	if pod.Spec.NodeName == "" {
		return false, nil, nil
	}
	now := metav1.NewTime(e.clock.Now())
	pod.DeletionTimestamp = &now
	return true, pod, e.tracker.Update(podsGVR, pod, pod.Namespace)
}

func (e *env) patchReactor(action k8stesting.Action) (bool, runtime.Object, error) {
	p := action.(k8stesting.PatchAction)
	text := string(p.GetPatch())
	if e.bubble {
		text = patchText(p.GetPatch())
	}
	if err := e.fault("patch", p.GetNamespace()+"/"+p.GetName()); err != nil {
		e.log(fmt.Sprintf("patch %s/%s fails: %v", p.GetNamespace(), p.GetName(), err))
		return true, nil, err
	}
	e.log(fmt.Sprintf("patch %s/%s %s", p.GetNamespace(), p.GetName(), text))
	return false, nil, nil
}

// takeTurn delays an asynchronous write (a bind, an eviction or its condition) until the scheduling cycle that
// started it has ended and all handlers have received the earlier writes.
func (e *env) takeTurn(key string, inMain bool) {
	if !e.bubble {
		return
	}
	if ch := e.cycleDone; ch != nil {
		if inMain && (key == e.current || e.permit.group && e.inMain() || !utilfeature.DefaultFeatureGate.Enabled(features.SchedulerAsyncPreemption)) {
			return
		}
		<-ch
	}
	e.writers.Add(1)
	time.Sleep(1)
	e.writers.Add(-1)
}

func (e *env) fault(verb, key string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	f := e.faults[verb+" "+key]
	if f == nil || f.times == 0 {
		return nil
	}
	f.times--
	return f.err
}

// updateReactor logs the scheduler's writes to volumes and claims.
func (e *env) updateReactor(action k8stesting.Action) (bool, runtime.Object, error) {
	if !e.bubble {
		return false, nil, nil
	}
	u, ok := action.(k8stesting.UpdateAction)
	if !ok {
		return false, nil, nil
	}
	acc, err := meta.Accessor(u.GetObject())
	if err != nil {
		return false, nil, nil
	}
	var what string
	switch o := u.GetObject().(type) {
	case *v1.PersistentVolumeClaim:
		what = "selected-node=" + o.Annotations["volume.kubernetes.io/selected-node"] + " volume=" + o.Spec.VolumeName
	case *v1.PersistentVolume:
		if o.Spec.ClaimRef != nil {
			what = "claim=" + o.Spec.ClaimRef.Namespace + "/" + o.Spec.ClaimRef.Name
		}
	case *resourceClaim:
		var devs, res []string
		if o.Status.Allocation != nil {
			for _, d := range o.Status.Allocation.Devices.Results {
				devs = append(devs, d.Driver+"/"+d.Pool+"/"+d.Device)
			}
		}
		for _, r := range o.Status.ReservedFor {
			res = append(res, r.Name)
		}
		sort.Strings(devs)
		sort.Strings(res)
		what = "devices=" + strings.Join(devs, ",") + " reservedFor=" + strings.Join(res, ",")
	}
	sub := action.GetSubresource()
	if sub != "" {
		sub = "/" + sub
	}
	name := acc.GetName()
	if acc.GetNamespace() != "" {
		name = acc.GetNamespace() + "/" + name
	}
	e.log(strings.TrimSpace(fmt.Sprintf("update %s%s %s %s", action.GetResource().Resource, sub, name, what)))
	return false, nil, nil
}

// settle waits until the scheduler is idle. Outside a bubble, that is when nothing has changed for a while.
func (e *env) settle() {
	if e.bubble {
		waitIdle()
		for i := 0; i < 10000 && (e.writers.Load() > 0 || e.nextTurn()); i++ {
			if e.writers.Load() > 0 {
				time.Sleep(1)
			}
			waitIdle()
		}
		return
	}
	last, still := "", 0
	for i := 0; i < 400 && still < 6; i++ {
		time.Sleep(8 * time.Millisecond)
		now := ""
		if e.sched != nil {
			now = e.queueText()
		}
		e.mu.Lock()
		now = fmt.Sprint(e.tracker.writes(), len(e.out), now)
		e.mu.Unlock()
		if now == last {
			still++
		} else {
			still = 0
		}
		last = now
	}
}

// field reads an unexported field of a framework or a queue.
func field[T any](owner any, name string) T { return fieldValue(owner, name).Interface().(T) }

// fieldValue returns an unexported field as a settable value.
func fieldValue(owner any, name string) reflect.Value {
	v := reflect.ValueOf(owner)
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	f := v.FieldByName(name)
	if !f.IsValid() {
		panic(fmt.Sprintf("%T has no field %s", owner, name))
	}
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}

func (e *env) snapshot(fw framework.Framework) *internalcache.Snapshot {
	return fw.SnapshotSharedLister().(*internalcache.Snapshot)
}

func setGates(emulated, s string) error {
	if emulated != "" {
		v, err := version.Parse(emulated)
		if err != nil {
			return err
		}
		if err := utilfeature.DefaultMutableFeatureGate.SetEmulationVersion(v); err != nil {
			return err
		}
	}
	if s == "" {
		return nil
	}
	return utilfeature.DefaultMutableFeatureGate.Set(s)
}

func statusOf(s *fwk.Status) statusJSON {
	return statusJSON{Code: s.Code().String(), Reasons: reasons(s), Plugin: s.Plugin()}
}

func reasons(s *fwk.Status) []string {
	if s == nil {
		return nil
	}
	return s.Reasons()
}

func caseFiles(dir string) (files []string, cfg string) {
	for _, n := range []string{"cluster.yaml", "cluster.json", "pending.yaml", "pending.json"} {
		if f := filepath.Join(dir, n); exists(f) {
			files = append(files, f)
		}
	}
	if f := filepath.Join(dir, "config.yaml"); exists(f) {
		cfg = f
	}
	return files, cfg
}

func exists(f string) bool { _, err := os.Stat(f); return err == nil }
