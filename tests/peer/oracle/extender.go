package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync"
	"time"
	_ "unsafe" // for go:linkname

	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	"schedscope.dev/peer/oracle/fwk"
	"sigs.k8s.io/yaml"
)

//go:linkname callExtenders k8s.io/kubernetes/pkg/scheduler/framework/preemption.(*Evaluator).callExtenders
func callExtenders(ev *preemption.Evaluator, logger klog.Logger, pod *v1.Pod, candidates []preemptionCandidate) ([]preemptionCandidate, *fwk.Status)

type extendersFile struct {
	Extenders []extenderScript `json:"extenders"`
}

// extenderScript defines the responses of one configured extender. A call uses the first rule that matches its pod
// and is not exhausted.
type extenderScript struct {
	Name       string          `json:"name"`
	URLPrefix  string          `json:"urlPrefix"`
	Filter     []*extenderRule `json:"filter,omitempty"`
	Prioritize []*extenderRule `json:"prioritize,omitempty"`
	Preempt    []*extenderRule `json:"preempt,omitempty"`
	Bind       []*extenderRule `json:"bind,omitempty"`
}

type selection struct {
	Names  []string          `json:"names,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
}

func (s selection) has(name string, labels map[string]string) bool {
	for _, n := range s.Names {
		if n == name {
			return true
		}
	}
	for k, v := range s.Labels {
		if got, ok := labels[k]; !ok || got != v {
			return false
		}
	}
	return len(s.Labels) > 0 || len(s.Names) == 0
}

type extenderRule struct {
	Pods  *selection `json:"pods,omitempty"`
	Times int        `json:"times,omitempty"`

	// failures
	Status int     `json:"status,omitempty"`
	Fail   string  `json:"fail,omitempty"`
	Body   *string `json:"body,omitempty"`
	Error  string  `json:"error,omitempty"`
	Keys   string  `json:"keys,omitempty"`

	// filter
	Reject    []rejection        `json:"reject,omitempty"`
	Add       []string           `json:"add,omitempty"`
	AddFailed map[string]string  `json:"addFailed,omitempty"`
	Answer    string             `json:"answer,omitempty"`
	Rewrite   map[string]rewrite `json:"rewrite,omitempty"`

	// prioritize
	Scores  map[string]int64            `json:"scores,omitempty"`
	ByLabel map[string]map[string]int64 `json:"byLabel,omitempty"`
	Default *int64                      `json:"default,omitempty"`
	Extra   []extenderv1.HostPriority   `json:"extra,omitempty"`

	// preempt
	Drop    *selection                 `json:"drop,omitempty"`
	Victims map[string]scriptedVictims `json:"victims,omitempty"`

	// bind
	Binds *bool  `json:"binds,omitempty"`
	Node  string `json:"node,omitempty"`
	Takes string `json:"takes,omitempty"`

	used int
}

type rejection struct {
	selection
	Reason string `json:"reason,omitempty"`
	As     string `json:"as,omitempty"`
}

type rewrite struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Allocatable map[string]string `json:"allocatable,omitempty"`
}

type scriptedVictims struct {
	Pods          []string `json:"pods"`
	PDBViolations int64    `json:"pdbViolations,omitempty"`
}

// extendersYAML is the path of the extenders.yaml of the case, or empty.
var extendersYAML string

type extenderCallJSON struct {
	Extender string   `json:"extender"`
	Verb     string   `json:"verb"`
	Sent     string   `json:"sent"`            // "nodes", "nodeNames", "victims", "metaVictims"
	Nodes    []string `json:"nodes,omitempty"` // of the request, sorted; with preempt each with its victims
	Answer   string   `json:"answer"`
}

// fakeExtenders holds the simulated extenders of a scheduler.
type fakeExtenders struct {
	e          *env
	mu         sync.Mutex
	scripts    map[string]*extenderScript // by urlPrefix
	transports map[string]*fakeTransport
	order      map[string]int // name -> position in the scheduler's list
	calls      []extenderCallJSON
	scores     []fwk.NodePluginScores // of the cycle in progress, before extenders (run only)
	added      map[string]int64       // node -> sum of extender scores
}

// fakeTransport is the transport of one extender's HTTP client.
type fakeTransport struct {
	st      *fakeExtenders
	prefix  string
	verbs   map[string]string // verb of the URL -> filter, prioritize, preempt, bind
	timeout time.Duration
}

var fakeExtendersOf = map[*env]*fakeExtenders{}

// simulateExtenders replaces the network of each extender with the rules of extenders.yaml.
func (e *env) simulateExtenders() error {
	if extendersYAML == "" || len(e.extenders()) == 0 {
		return nil
	}
	st := &fakeExtenders{e: e, transports: map[string]*fakeTransport{}, order: map[string]int{}}
	fakeExtendersOf[e] = st
	for _, x := range e.extenders() {
		h, ok := x.(*scheduler.HTTPExtender)
		if !ok {
			return fmt.Errorf("extender %s is a %T", x.Name(), x)
		}
		a := &fakeTransport{st: st, prefix: h.Name(), verbs: map[string]string{}}
		for _, kind := range []string{"filter", "prioritize", "preempt", "bind"} {
			if v := field[string](h, kind+"Verb"); v != "" {
				a.verbs[v] = kind
			}
		}
		client := field[*http.Client](h, "client")
		a.timeout = client.Timeout
		client.Timeout = 0 // the transport simulates the timeout
		client.Transport = a
		st.transports[h.Name()] = a
	}
	return st.load(extendersYAML)
}

func (st *fakeExtenders) load(file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var f extendersFile
	if err := yaml.UnmarshalStrict(data, &f); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.scripts = map[string]*extenderScript{}
	for i := range f.Extenders {
		p := &f.Extenders[i]
		if st.transports[p.URLPrefix] == nil {
			return fmt.Errorf("%s: the configuration has no extender %q", file, p.URLPrefix)
		}
		st.scripts[p.URLPrefix] = p
	}
	for i, x := range st.e.extenders() {
		p := st.scripts[x.Name()]
		if p == nil || p.Name == "" {
			return fmt.Errorf("%s: the extender %q has no name here", file, x.Name())
		}
		st.order[p.Name] = i
	}
	return nil
}

// extendersCommand is the script's command "extenders FILE".
func (e *env) extendersCommand(file string) error {
	st := fakeExtendersOf[e]
	if st == nil {
		return errors.New("the case has no extenders")
	}
	return st.load(filepath.Join(e.dir, file))
}

// reset clears the recorded calls and the use counts of the rules.
func (st *fakeExtenders) reset() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.calls = nil
	for _, p := range st.scripts {
		for _, rules := range [][]*extenderRule{p.Filter, p.Prioritize, p.Preempt, p.Bind} {
			for _, r := range rules {
				r.used = 0
			}
		}
	}
}

// recordedCalls returns the calls. Calls to prioritize are concurrent, so they are sorted in the scheduler's order.
func (st *fakeExtenders) recordedCalls() []extenderCallJSON {
	st.mu.Lock()
	defer st.mu.Unlock()
	c := st.calls
	for i := 0; i < len(c); {
		j := i
		for j < len(c) && c[j].Verb == "prioritize" {
			j++
		}
		part := c[i:j]
		sort.SliceStable(part, func(a, b int) bool { return st.order[part[a].Extender] < st.order[part[b].Extender] })
		i = max(j, i+1)
	}
	return c
}

func (a *fakeTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, err
	}
	verb := strings.TrimPrefix(req.URL.String(), strings.TrimRight(a.prefix, "/")+"/")
	kind := a.verbs[verb]
	a.st.mu.Lock()
	script := a.st.scripts[a.prefix]
	a.st.mu.Unlock()
	call := extenderCallJSON{Extender: script.Name, Verb: kind}
	var answer any
	var rule *extenderRule
	var pod string
	switch kind {
	case "filter", "prioritize":
		var args extenderv1.ExtenderArgs
		if err := json.Unmarshal(body, &args); err != nil {
			return nil, err
		}
		pod = podKey(args.Pod)
		var nodes []*v1.Node
		if args.Nodes != nil {
			call.Sent = "nodes"
			for i := range args.Nodes.Items {
				nodes = append(nodes, &args.Nodes.Items[i])
			}
		} else {
			call.Sent = "nodeNames"
			for _, n := range *args.NodeNames {
				nodes = append(nodes, a.st.node(n))
			}
		}
		for _, n := range nodes {
			call.Nodes = append(call.Nodes, n.Name)
		}
		if kind == "filter" {
			rule = a.st.rule(script.Filter, pod, args.Pod.Labels)
			answer, call.Answer = a.st.filter(rule, nodes, args.Nodes == nil)
		} else {
			rule = a.st.rule(script.Prioritize, pod, args.Pod.Labels)
			answer, call.Answer = prioritize(rule, nodes)
		}
		sort.Strings(call.Nodes)
	case "preempt":
		var args extenderv1.ExtenderPreemptionArgs
		if err := json.Unmarshal(body, &args); err != nil {
			return nil, err
		}
		pod = podKey(args.Pod)
		call.Sent = "metaVictims"
		victims := args.NodeNameToMetaVictims
		if victims == nil {
			call.Sent = "victims"
			victims = map[string]*extenderv1.MetaVictims{}
			for n, v := range args.NodeNameToVictims {
				m := &extenderv1.MetaVictims{NumPDBViolations: v.NumPDBViolations}
				for _, p := range v.Pods {
					m.Pods = append(m.Pods, &extenderv1.MetaPod{UID: string(p.UID)})
				}
				victims[n] = m
			}
		}
		byUID, byName := a.st.uids()
		call.Nodes = victimsText(victims, byUID)
		rule = a.st.rule(script.Preempt, pod, args.Pod.Labels)
		m := a.st.preempt(rule, victims, byName)
		answer, call.Answer = extenderv1.ExtenderPreemptionResult{NodeNameToMetaVictims: m}, orDash(victimsText(m, byUID))
	case "bind":
		var args extenderv1.ExtenderBindingArgs
		if err := json.Unmarshal(body, &args); err != nil {
			return nil, err
		}
		return a.bind(script, &args)
	default:
		return nil, fmt.Errorf("%s: no such verb", req.URL)
	}
	resp, text, err := a.reply(rule, kind, answer)
	if text != "" {
		call.Answer = text
	}
	a.st.record(pod, call)
	return resp, err
}

func (st *fakeExtenders) record(pod string, c extenderCallJSON) {
	st.mu.Lock()
	st.calls = append(st.calls, c)
	st.mu.Unlock()
	st.e.log(fmt.Sprintf("extender %s %s %s %s: %s => %s", c.Extender, c.Verb, pod, c.Sent, orDash(c.Nodes), c.Answer))
}

// rule returns the first rule that matches the pod and is not exhausted.
func (st *fakeExtenders) rule(rules []*extenderRule, pod string, labels map[string]string) *extenderRule {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, r := range rules {
		if r.Pods != nil && !r.Pods.has(pod, labels) || r.Times > 0 && r.used >= r.Times {
			continue
		}
		r.used++
		return r
	}
	return &extenderRule{}
}

// reply returns the HTTP response or the error, and a description if the rule makes the call fail.
func (a *fakeTransport) reply(r *extenderRule, kind string, answer any) (*http.Response, string, error) {
	switch {
	case r.Fail == "timeout":
		return nil, "timeout", errors.New("context deadline exceeded (Client.Timeout exceeded while awaiting headers)")
	case r.Fail == "refused":
		return nil, "refused", errors.New("dial tcp 192.0.2.1:80: connect: connection refused")
	case r.Status != 0:
		return respond(r.Status, nil), fmt.Sprintf("status %d", r.Status), nil
	case r.Body != nil:
		return respond(http.StatusOK, []byte(*r.Body)), fmt.Sprintf("body %q", *r.Body), nil
	}
	text := ""
	if r.Error != "" {
		message := fmt.Sprintf("error %q", r.Error)
		switch f := answer.(type) {
		case extenderv1.ExtenderFilterResult:
			f.Error = r.Error
			answer, text = f, message
		case extenderv1.ExtenderBindingResult:
			f.Error = r.Error
			answer, text = f, message
		}
	}
	b, err := json.Marshal(answer)
	if err != nil {
		return nil, "", err
	}
	if r.Keys == "lower" {
		for _, k := range []string{"Nodes", "NodeNames", "FailedNodes", "FailedAndUnresolvableNodes", "Error", "Host", "Score", "NodeNameToMetaVictims", "Pods", "UID", "NumPDBViolations"} {
			b = bytes.ReplaceAll(b, []byte(`"`+k+`":`), []byte(`"`+strings.ToLower(k[:1])+k[1:]+`":`))
		}
	}
	return respond(http.StatusOK, b), text, nil
}

func respond(code int, body []byte) *http.Response {
	return &http.Response{StatusCode: code, Status: fmt.Sprint(code), ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(body))}
}

func (st *fakeExtenders) node(name string) *v1.Node {
	if o, err := st.e.tracker.Get(schema.GroupVersionResource{Version: "v1", Resource: "nodes"}, "", name); err == nil {
		return o.(*v1.Node).DeepCopy()
	}
	allocatable := v1.ResourceList{v1.ResourceCPU: resource.MustParse("64"), v1.ResourceMemory: resource.MustParse("256Gi"), v1.ResourcePods: resource.MustParse("110")}
	return &v1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{v1.LabelHostname: name}}, Status: v1.NodeStatus{Capacity: allocatable, Allocatable: allocatable}}
}

func (st *fakeExtenders) filter(r *extenderRule, nodes []*v1.Node, sentNames bool) (extenderv1.ExtenderFilterResult, string) {
	out := extenderv1.ExtenderFilterResult{FailedNodes: extenderv1.FailedNodesMap{}, FailedAndUnresolvableNodes: extenderv1.FailedNodesMap{}}
	var pass []*v1.Node
	for _, n := range nodes {
		as, reason := "", ""
		for _, x := range r.Reject {
			if x.has(n.Name, n.Labels) {
				as, reason = x.As, x.Reason
				if as == "" {
					as = "failed"
				}
				break
			}
		}
		if as == "failed" || as == "both" || as == "listed" {
			out.FailedNodes[n.Name] = reason
		}
		if as == "unresolvable" || as == "both" {
			out.FailedAndUnresolvableNodes[n.Name] = reason
		}
		if as == "" || as == "listed" {
			pass = append(pass, n)
		}
	}
	for _, n := range r.Add {
		pass = append(pass, st.node(n))
	}
	for n, reason := range r.AddFailed {
		out.FailedNodes[n] = reason
	}
	kind := r.Answer
	if kind == "" {
		kind = "nodes"
		if sentNames {
			kind = "nodeNames"
		}
	}
	names := []string{}
	for _, n := range pass {
		names = append(names, n.Name)
	}
	if kind == "nodeNames" || kind == "both" {
		out.NodeNames = &names
	}
	if kind == "nodes" || kind == "both" {
		out.Nodes = &v1.NodeList{}
		for _, n := range pass {
			if w, ok := r.Rewrite[n.Name]; ok {
				n = n.DeepCopy()
				for k, v := range w.Labels {
					n.Labels[k] = v
				}
				for k, v := range w.Allocatable {
					n.Status.Allocatable[v1.ResourceName(k)] = resource.MustParse(v)
				}
			}
			out.Nodes.Items = append(out.Nodes.Items, *n)
		}
	}
	names = append([]string{}, names...)
	sort.Strings(names)
	text := kind + " " + orDash(names)
	for _, m := range []struct {
		what string
		m    extenderv1.FailedNodesMap
	}{{"failed", out.FailedNodes}, {"unresolvable", out.FailedAndUnresolvableNodes}} {
		for _, n := range sortedKeys(m.m) {
			text += fmt.Sprintf("; %s %s: %s", m.what, n, m.m[n])
		}
	}
	return out, text
}

func prioritize(r *extenderRule, nodes []*v1.Node) (extenderv1.HostPriorityList, string) {
	out := extenderv1.HostPriorityList{}
	for _, n := range nodes {
		s, ok := r.Scores[n.Name]
		for _, k := range sortedKeys(r.ByLabel) {
			if ok {
				break
			}
			if v, has := n.Labels[k]; has {
				s, ok = r.ByLabel[k][v]
			}
		}
		if !ok && r.Default != nil {
			s, ok = *r.Default, true
		}
		if ok {
			out = append(out, extenderv1.HostPriority{Host: n.Name, Score: s})
		}
	}
	out = append(out, r.Extra...)
	var parts []string
	for _, h := range out {
		parts = append(parts, fmt.Sprintf("%s=%d", h.Host, h.Score))
	}
	sort.Strings(parts)
	return out, orDash(parts)
}

func (st *fakeExtenders) preempt(r *extenderRule, victims map[string]*extenderv1.MetaVictims, byName map[string]string) map[string]*extenderv1.MetaVictims {
	out := map[string]*extenderv1.MetaVictims{}
	for n, v := range victims {
		if r.Drop == nil || !r.Drop.has(n, st.node(n).Labels) {
			out[n] = v
		}
	}
	for n, w := range r.Victims {
		m := &extenderv1.MetaVictims{Pods: []*extenderv1.MetaPod{}, NumPDBViolations: w.PDBViolations}
		for _, p := range w.Pods {
			uid, ok := byName[p]
			if !ok {
				uid = "none/" + p
			}
			m.Pods = append(m.Pods, &extenderv1.MetaPod{UID: uid})
		}
		out[n] = m
	}
	return out
}

// uids returns the names of all pods by UID, and their UIDs by name.
func (st *fakeExtenders) uids() (byUID, byName map[string]string) {
	byUID, byName = map[string]string{}, map[string]string{}
	o, err := st.e.tracker.List(podsGVR, v1.SchemeGroupVersion.WithKind("Pod"), "")
	if err != nil {
		return
	}
	items, _ := meta.ExtractList(o)
	for _, i := range items {
		p := i.(*v1.Pod)
		byUID[string(p.UID)] = podKey(p)
		byName[podKey(p)] = string(p.UID)
	}
	return
}

func victimsText(m map[string]*extenderv1.MetaVictims, byUID map[string]string) []string {
	var out []string
	for _, n := range sortedKeys(m) {
		var pods []string
		for _, p := range m[n].Pods {
			name, ok := byUID[p.UID]
			if !ok {
				name = p.UID
			}
			pods = append(pods, name)
		}
		t := n + "[" + strings.Join(pods, " ") + "]"
		if v := m[n].NumPDBViolations; v != 0 {
			t += fmt.Sprintf("!%d", v)
		}
		out = append(out, t)
	}
	return out
}

func orDash(s []string) string {
	if len(s) == 0 {
		return "-"
	}
	return strings.Join(s, ",")
}

// bind handles a call from a binding cycle. It can take time, and the extender itself writes to the API.
func (a *fakeTransport) bind(script *extenderScript, args *extenderv1.ExtenderBindingArgs) (*http.Response, error) {
	e := a.st.e
	key := args.PodNamespace + "/" + args.PodName
	e.takeTurn(key, false)
	var pod *v1.Pod
	var labels map[string]string
	if o, err := e.tracker.Get(podsGVR, args.PodNamespace, args.PodName); err == nil {
		pod = o.DeepCopyObject().(*v1.Pod)
		labels = pod.Labels
	}
	r := a.st.rule(script.Bind, key, labels)
	what := fmt.Sprintf("extender %s bind %s -> %s", script.Name, key, args.Node)
	var takes time.Duration
	if r.Takes != "" {
		d, err := time.ParseDuration(r.Takes)
		if err != nil {
			return nil, err
		}
		takes = d
	}
	resp, text, err := a.reply(r, "bind", extenderv1.ExtenderBindingResult{})
	binds := text == ""
	if r.Binds != nil {
		binds = *r.Binds
	}
	if r.Fail == "timeout" {
		takes = a.timeout
	}
	if takes > 0 {
		e.log(what + " begins")
	}
	sleep := func(d time.Duration) {
		if d > 0 {
			now := time.Now()
			time.Sleep(now.Truncate(time.Millisecond).Add(d).Sub(now))
		}
	}
	if r.Fail != "timeout" {
		sleep(takes)
	}
	action := "binds nothing"
	if binds {
		node := args.Node
		if r.Node != "" {
			node = r.Node
		}
		o, gone := e.tracker.Get(podsGVR, args.PodNamespace, args.PodName)
		if gone != nil {
			resp, text, err = respond(http.StatusNotFound, nil), "status 404", nil
		} else if pod = o.DeepCopyObject().(*v1.Pod); pod.Spec.NodeName != "" {
			resp, text, err = respond(http.StatusConflict, nil), "status 409", nil
		} else {
			pod.Spec.NodeName = node
			pod.Status.NominatedNodeName = ""
			if pod.Status.StartTime == nil {
				t := metav1.NewTime(e.clock.Now())
				pod.Status.StartTime = &t
			}
			action = "binds to " + node
			if uerr := e.tracker.Update(podsGVR, pod, pod.Namespace); uerr != nil {
				return nil, uerr
			}
		}
	}
	if text == "" {
		text = "ok"
	}
	if r.Fail == "timeout" {
		if binds {
			e.log(what + ": " + action)
		}
		sleep(takes)
		action = "over"
	}
	e.log(what + ": " + action + ", " + text)
	return resp, err
}

// scoreAfterExtenders records the scores and totals after the extenders have filtered and scored. Its calls are
// not recorded.
func (e *env) scoreAfterExtenders(d *decisionJSON, fw framework.Framework, state fwk.CycleState, pod *v1.Pod, feasible []fwk.NodeInfo) error {
	st := fakeExtendersOf[e]
	defer st.reset()
	left, err := findNodesThatPassExtenders(e.ctx, e.extenders(), pod, feasible, framework.NewDefaultNodeToStatus())
	if err != nil || len(left) == 0 {
		return err
	}
	var once []fwk.NodeInfo
	seen := map[string]bool{}
	for _, ni := range left {
		if !seen[ni.Node().Name] {
			once = append(once, ni)
		}
		seen[ni.Node().Name] = true
	}
	if err := e.score(d, fw, state, pod, once); err != nil {
		return err
	}
	final, err := prioritizeNodes(e.ctx, e.extenders(), fw, state, pod, left)
	if err != nil {
		return err
	}
	best := int64(math.MinInt64)
	d.ExtScores = map[string]map[string]int64{}
	for _, n := range final {
		added := map[string]int64{}
		for _, s := range n.Scores {
			if p := st.scripts[s.Name]; p != nil && e.extender(s.Name).IsPrioritizer() {
				added[p.Name] += s.Score
			}
		}
		if len(added) > 0 {
			d.ExtScores[n.Name] = added
		}
		d.Totals[n.Name] = n.TotalScore
		best = max(best, n.TotalScore)
	}
	d.Best = nil
	for n, t := range d.Totals {
		if t == best {
			d.Best = append(d.Best, n)
		}
	}
	sort.Strings(d.Best)
	return nil
}

func (e *env) extender(name string) fwk.Extender {
	for _, x := range e.extenders() {
		if x.Name() == name {
			return x
		}
	}
	return nil
}

// afterPreemptExtenders returns the candidates that pass the extenders. Its calls are not recorded.
func (e *env) afterPreemptExtenders(d *decisionJSON, dp *defaultpreemption.DefaultPreemption, pod *v1.Pod, found []preemptionCandidate) []preemptionCandidate {
	st := fakeExtendersOf[e]
	if st == nil || len(found) == 0 {
		return found
	}
	before := st.calls
	used := st.uses()
	defer func() {
		st.calls = before
		for r, n := range used {
			r.used = n
		}
	}()
	left, s := callExtenders(dp.Evaluator, klog.Background(), pod, found)
	if !s.IsSuccess() {
		return nil
	}
	if len(st.calls) == len(before) {
		return left
	}
	d.ExtDryRun = map[string]victimsJSON{}
	for _, c := range left {
		v := victimsJSON{PDBViolations: int(c.Victims().NumPDBViolations), Code: fwk.Success.String()}
		for _, p := range c.Victims().Pods {
			v.Victims = append(v.Victims, podKey(p))
		}
		d.ExtDryRun[c.Name()] = v
	}
	return left
}

func (st *fakeExtenders) uses() map[*extenderRule]int {
	out := map[*extenderRule]int{}
	for _, p := range st.scripts {
		for _, r := range p.Preempt {
			out[r] = r.used
		}
	}
	return out
}

// ordered sorts the nodes that preemption visits by name. kube-scheduler visits them in random order.
type ordered struct{ fwk.NodeToStatusReader }

func (o ordered) NodesForStatusCode(l fwk.NodeInfoLister, c fwk.Code) ([]fwk.NodeInfo, error) {
	nodes, err := o.NodeToStatusReader.NodesForStatusCode(l, c)
	nodes = append([]fwk.NodeInfo{}, nodes...)
	sort.Slice(nodes, func(i, j int) bool { return nodes[i].Node().Name < nodes[j].Node().Name })
	return nodes, err
}

type fromFirst struct{ preemption.Interface }

func (f fromFirst) GetOffsetAndNumCandidates(n int32) (int32, int32) {
	_, num := f.Interface.GetOffsetAndNumCandidates(n)
	return 0, num
}

// inNodeOrder fixes the order of nodes in a case with extenders, where preemption can fail on several nodes.
func (e *env) inNodeOrder(fw framework.Framework, m fwk.NodeToStatusReader) fwk.NodeToStatusReader {
	if fakeExtendersOf[e] == nil {
		return m
	}
	if !e.bubble {
		for _, pl := range field[[]fwk.PostFilterPlugin](fw, "postFilterPlugins") {
			if dp, ok := pl.(*defaultpreemption.DefaultPreemption); ok {
				dp.Evaluator.Interface = fromFirst{dp.Evaluator.Interface}
			}
		}
	}
	return ordered{m}
}

// watchedExtender wraps an extender and records its scores.
type watchedExtender struct {
	fwk.Extender
	st *fakeExtenders
}

func (w watchedExtender) Prioritize(pod *v1.Pod, nodes []fwk.NodeInfo) (*extenderv1.HostPriorityList, int64, error) {
	list, weight, err := w.Extender.Prioritize(pod, nodes)
	if err == nil {
		w.st.mu.Lock()
		for _, h := range *list {
			w.st.added[h.Host] += h.Score * weight * (fwk.MaxNodeScore / extenderv1.MaxExtenderPriority)
		}
		w.st.mu.Unlock()
	}
	return list, weight, err
}

// watchExtenders logs the best nodes after extender scoring, and selects the first by name instead of a random one.
func (e *env) watchExtenders() {
	st := fakeExtendersOf[e]
	if st == nil {
		return
	}
	for i, x := range e.extenders() {
		e.extenders()[i] = watchedExtender{x, st}
	}
	e.aroundSchedulePod(func(pod *v1.Pod, schedule scheduleFunc) (scheduler.ScheduleResult, error) {
		st.scores, st.added = nil, map[string]int64{}
		res, err := schedule()
		if err != nil || st.scores == nil {
			return res, err
		}
		best := int64(math.MinInt64)
		totals := map[string]int64{}
		for _, s := range st.scores {
			totals[s.Name] = s.TotalScore + st.added[s.Name]
			best = max(best, totals[s.Name])
		}
		var ties []string
		chosen := false
		for _, n := range sortedKeys(totals) {
			if totals[n] == best {
				ties = append(ties, n)
				chosen = chosen || n == res.SuggestedHost
			}
		}
		if !chosen {
			return res, fmt.Errorf("oracle: %s is not among the best, %v", res.SuggestedHost, ties)
		}
		e.log(fmt.Sprintf("choose %s: score %d, best of %d feasible: %s", podKey(pod), best, len(st.scores), strings.Join(ties, ",")))
		res.SuggestedHost = ties[0]
		return res, nil
	})
}

// beforeExtenders stores the plugins' scores and returns true if the case has extenders.
func (e *env) beforeExtenders(scores []fwk.NodePluginScores) bool {
	st := fakeExtendersOf[e]
	if st == nil {
		return false
	}
	st.scores = append([]fwk.NodePluginScores{}, scores...)
	return true
}
