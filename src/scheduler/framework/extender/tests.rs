//! Tests of extender requests and response parsing.

use serde_json::{Value, json};

use super::*;
use crate::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use crate::framework::pod_info::PodInfo;

fn pod(value: Value) -> Pod {
    serde_json::from_value(value).unwrap()
}

fn web() -> Pod {
    pod(json!({"metadata": {"namespace": "default", "name": "web", "uid": "u-web"},
        "spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": "100m"}}}]}}))
}

fn node(name: &str) -> Arc<NodeInfo> {
    let node = json!({"metadata": {"name": name, "labels": {"disk": "ssd"}}, "status": {"allocatable": {"cpu": "4"}}});
    Arc::new(NodeInfo::with_node(Arc::new(serde_json::from_value(node).unwrap())))
}

/// Returns a snapshot of node `a` with pod `a1` and node `b` without pods.
fn snapshot() -> Snapshot {
    let mut a = node("a").as_ref().clone();
    let a1 =
        json!({"metadata": {"namespace": "default", "name": "a1", "uid": "u-a1"}, "spec": {"nodeName": "a"}});
    a.add_pod(Arc::new(PodInfo::new(Arc::new(pod(a1)))));
    Snapshot::new(vec![Arc::new(a), node("b")])
}

fn extender() -> Extender {
    Extender {
        url_prefix: "http://127.0.0.1:8888/ext//".into(),
        filter_verb: "filter".into(),
        prioritize_verb: "rate/all".into(),
        preempt_verb: "preempt".into(),
        bind_verb: "bind".into(),
        weight: 2,
        ..Extender::default()
    }
}

fn by_name() -> Extender {
    Extender { node_cache_capable: true, ..extender() }
}

fn ok(body: &str) -> ExtenderResponse {
    ExtenderResponse::Http { status: 200, body: body.to_owned() }
}

fn body(call: &ExtenderCall) -> Value {
    serde_json::from_str(&call.body).unwrap()
}

fn names(nodes: &[Arc<NodeInfo>]) -> Vec<&str> {
    nodes.iter().map(|node| node.name().as_ref()).collect()
}

#[test]
fn url_joins_prefix_and_verb_without_trailing_slashes() {
    let call = extender().prioritize_call(3, &web(), &[node("a")]);
    assert_eq!(call.url.expose_secret(), "http://127.0.0.1:8888/ext/rate/all");
    assert_eq!(
        (call.extender, call.verb, call.timeout),
        (3, ExtenderVerb::Prioritize, Duration::from_secs(5))
    );
}

#[test]
fn nodes_are_sent_in_full_or_by_name() {
    let nodes = [node("b"), node("a")];
    let full = body(&extender().filter_call(0, &web(), &nodes));
    assert_eq!(full["Pod"]["spec"]["containers"][0]["resources"]["requests"]["cpu"], "100m");
    assert_eq!(full["NodeNames"], Value::Null);
    assert_eq!(full["Nodes"]["metadata"], json!({}));
    let first = json!({"metadata": {"name": "b", "labels": {"disk": "ssd"}}, "spec": {}, "status": {"allocatable": {"cpu": "4"}}});
    assert_eq!(full["Nodes"]["items"][0], first);
    let named = body(&by_name().filter_call(0, &web(), &nodes));
    assert_eq!((&named["Nodes"], &named["NodeNames"]), (&Value::Null, &json!(["b", "a"])));
}

#[test]
fn bind_request_identifies_pod_and_node_by_name() {
    let call = extender().bind_call(0, &web(), &"a".into());
    assert_eq!(call.body, r#"{"PodName":"web","PodNamespace":"default","PodUID":"u-web","Node":"a"}"#);
}

#[test]
fn extender_is_interested_only_in_pods_with_managed_resources() {
    let gpu = Extender { managed_resources: BTreeSet::from(["example.com/gpu".into()]), ..extender() };
    let with = |spec: Value| gpu.is_interested(&pod(json!({ "spec": spec })));
    assert!(extender().is_interested(&web()));
    assert!(!gpu.is_interested(&web()));
    assert!(with(json!({"containers": [{}, {"resources": {"requests": {"example.com/gpu": "0"}}}]})));
    assert!(with(json!({"containers": [{"resources": {"limits": {"example.com/gpu": "1"}}}]})));
    assert!(with(
        json!({"containers": [], "initContainers": [{"resources": {"limits": {"example.com/gpu": "1"}}}]})
    ));
    assert!(!with(json!({"containers": [], "overhead": {"example.com/gpu": "1"}})));
}

#[test]
fn returned_node_names_resolve_to_the_nodes_that_were_sent() {
    let snapshot = snapshot();
    let filter = |extender: &Extender, text: &str| {
        extender.filter_response(&ok(text), snapshot.list()).map_err(|error| error.to_string())
    };
    let passed = filter(&by_name(), r#"{"NodeNames":["b","a","b"],"FailedNodes":{"c":"full"}}"#).unwrap();
    assert_eq!(names(&passed.nodes), ["b", "a", "b"]);
    assert_eq!(passed.nodes[1].pods().len(), 1);
    assert_eq!(passed.failed, BTreeMap::from([("c".into(), "full".to_owned())]));
    assert_eq!(
        filter(&by_name(), r#"{"NodeNames":["x"]}"#),
        Err("extender \"http://127.0.0.1:8888/ext//\" claims a filtered node \"x\" which is not found in the input \
             node list"
            .to_owned())
    );
    // `NodeNames` is read only if names were sent.
    assert_eq!(filter(&extender(), r#"{"NodeNames":["a"]}"#), Ok(ExtenderFilterResult::default()));
}

#[test]
fn returned_node_objects_are_used_as_received_without_pods() {
    let snapshot = snapshot();
    let text = r#"{"Nodes":{"items":[{"metadata":{"name":"a","labels":{"disk":"hdd"}}},
        {"metadata":{"name":"unknown"},"spec":{"taints":[{"value":"x"}]},"status":{"allocatable":{"cpu":"64"}}}]},
        "FailedAndUnresolvableNodes":{"b":"broken"}}"#;
    for extender in [extender(), by_name()] {
        let passed = extender.filter_response(&ok(text), snapshot.list()).unwrap();
        let [a, unknown] = passed.nodes.as_slice() else { unreachable!("{passed:?}") };
        assert_eq!(
            (a.pods().len(), a.node().unwrap().label("disk"), a.allocatable().milli_cpu),
            (0, Some("hdd"), 0)
        );
        assert_eq!((unknown.name().as_ref(), unknown.allocatable().milli_cpu), ("unknown", 64_000));
        assert_eq!(unknown.node().unwrap().spec.taints[0].to_string(), "=x:");
        assert_eq!(passed.failed_and_unresolvable, BTreeMap::from([("b".into(), "broken".to_owned())]));
    }
    // If both are returned, `NodeNames` takes precedence only if names were sent.
    let both = text.replacen('{', r#"{"NodeNames":["b"],"#, 1);
    assert_eq!(names(&by_name().filter_response(&ok(&both), snapshot.list()).unwrap().nodes), ["b"]);
    assert_eq!(
        names(&extender().filter_response(&ok(&both), snapshot.list()).unwrap().nodes),
        ["a", "unknown"]
    );
}

#[test]
fn empty_filter_response_passes_no_node() {
    for text in ["null", "{}", r#"{"Nodes":null,"NodeNames":null}"#, r#"{"Nodes":{}}"#] {
        assert_eq!(
            by_name().filter_response(&ok(text), &[node("a")]),
            Ok(ExtenderFilterResult::default()),
            "{text}"
        );
    }
}

#[test]
fn scores_are_returned_unchanged() {
    let scores = |text: &str| extender().prioritize_response(&ok(text)).map_err(|error| error.to_string());
    assert_eq!(
        scores(r#"[{"Host":"a","Score":11},{"host":"x","score":-1},{"Host":"a","Score":3}]"#),
        Ok(vec![("a".into(), 11), ("x".into(), -1), ("a".into(), 3)])
    );
    assert_eq!(scores("null"), Ok(Vec::new()));
    assert_eq!(
        scores("{}"),
        Err("json: cannot unmarshal object into Go value of type v1.HostPriorityList".to_owned())
    );
}

#[test]
fn victims_are_sent_in_full_or_by_uid() {
    let snapshot = snapshot();
    let victims =
        Victims { pods: snapshot.list()[0].pods().to_vec(), num_pdb_violations: 1, ..Victims::default() };
    let victims = BTreeMap::from([("a".into(), victims)]);
    let full = body(&extender().preempt_call(0, &web(), &victims));
    assert_eq!(full["NodeNameToMetaVictims"], Value::Null);
    assert_eq!(full["NodeNameToVictims"]["a"]["Pods"][0]["metadata"]["name"], "a1");
    let meta = body(&by_name().preempt_call(0, &web(), &victims));
    assert_eq!(meta["NodeNameToVictims"], Value::Null);
    assert_eq!(
        meta["NodeNameToMetaVictims"],
        json!({"a": {"Pods": [{"UID": "u-a1"}], "NumPDBViolations": 1}})
    );
    // The victims survive a round trip.
    let response = json!({"NodeNameToMetaVictims": meta["NodeNameToMetaVictims"]}).to_string();
    assert_eq!(extender().preempt_response(&ok(&response), &snapshot), Ok(victims));
}

#[test]
fn null_victim_is_reported_as_not_found() {
    let text = r#"{"NodeNameToMetaVictims":{"a":{"Pods":[null]}}}"#;
    assert_eq!(
        extender().preempt_response(&ok(text), &snapshot()).map_err(|error| error.to_string()),
        Err("extender: http://127.0.0.1:8888/ext// claims to preempt pod (UID: <nil>) on node: a, but the pod is not \
             found on that node"
            .to_owned())
    );
}

#[test]
fn anything_but_a_complete_200_response_is_an_error() {
    let message = |response: &ExtenderResponse| extender().bind_response(response).unwrap_err().to_string();
    for status in [201, 204, 404, 500] {
        let response = ExtenderResponse::Http { status, body: "{}".to_owned() };
        let text = format!("failed bind with extender at URL http://127.0.0.1:8888/ext/bind, code {status}");
        assert_eq!(message(&response), text);
    }
    assert_eq!(message(&ExtenderResponse::Failed("Post \"x\": EOF".to_owned())), "Post \"x\": EOF");
    assert_eq!(message(&ok("")), "EOF");
    assert_eq!(message(&ok("{")), "unexpected EOF");
    assert_eq!(message(&ok(r#"{"error":"no room"}"#)), "no room");
    assert_eq!(extender().bind_response(&ok("{} trailing")), Ok(()));
    let filter = extender().filter_response(&ok(r#"{"Error":"no room","Nodes":{}}"#), &[]);
    assert_eq!(filter, Err(ExtenderError::Reported("no room".to_owned())));
}

fn filtered(text: &str) -> ExtenderFilterResult {
    by_name().filter_response(&ok(text), &[node("a")]).unwrap()
}

#[test]
fn field_names_are_case_insensitive_and_unknown_fields_are_ignored() {
    let passed = filtered(r#"{"nodenames":["a"],"FAILEDNODES":{"B":"full"},"other":{"a":[{"b":"}"}]}}"#);
    assert_eq!(names(&passed.nodes), ["a"]);
    assert_eq!(passed.failed, BTreeMap::from([("B".into(), "full".to_owned())]));
    let passed = filtered(
        r#"{"nodes":{"Items":[{"Metadata":{"managedFields":[{"fieldsV1":[1,{"a":"]"}]}],"NAME":"n"}}]}}"#,
    );
    assert_eq!(names(&passed.nodes), ["n"]);
}

#[test]
fn null_and_missing_fields_have_zero_values() {
    let passed = filtered(
        r#"{"Error":null,"FailedNodes":{"a":null},"FailedAndUnresolvableNodes":null,
            "Nodes":{"items":[{"metadata":{"name":"n","creationTimestamp":null,"labels":{"x":null}},"spec":null}]}}"#,
    );
    assert_eq!(passed.failed, BTreeMap::from([("a".into(), String::new())]));
    assert_eq!(passed.nodes[0].node().unwrap().label("x"), Some(""));
    let unnamed = by_name().filter_response(&ok(r#"{"NodeNames":["a",null]}"#), &[node("a")]);
    assert!(matches!(unnamed, Err(ExtenderError::NodeNotSent { node, .. }) if node.is_empty()));
    assert_eq!(
        extender().prioritize_response(&ok(r#"[{"host":"b"},{"SCORE":9223372036854775807},null]"#)),
        Ok(vec![("b".into(), 0), ("".into(), i64::MAX), ("".into(), 0)])
    );
    assert_eq!(
        extender().preempt_response(&ok(r#"{"NodeNameToMetaVictims":{"a":null}}"#), &snapshot()),
        Ok(BTreeMap::from([("a".into(), Victims::default())]))
    );
}

#[test]
fn last_value_of_a_repeated_field_is_used() {
    assert_eq!(names(&filtered(r#"{"NodeNames":["x","y"],"nodeNames":["a"]}"#).nodes), ["a"]);
    assert!(filtered(r#"{"NodeNames":["a"],"NodeNames":null}"#).nodes.is_empty());
}

#[test]
fn quantities_may_be_numbers() {
    let passed = filtered(
        r#"{"Nodes":{"items":[{"status":{"allocatable":{"cpu":1.5,"memory":" 1Gi ","pods":null,"x":"."}}}]}}"#,
    );
    let allocatable = passed.nodes[0].allocatable();
    assert_eq!((allocatable.milli_cpu, allocatable.memory), (1500, 1 << 30));
}

/// Returns the message for a response that cannot be decoded.
fn decoding_error(verb: ExtenderVerb, text: &str) -> String {
    let error = match verb {
        ExtenderVerb::Filter => extender().filter_response(&ok(text), &[]).err(),
        ExtenderVerb::Prioritize => extender().prioritize_response(&ok(text)).err(),
        ExtenderVerb::Preempt => extender().preempt_response(&ok(text), &snapshot()).err(),
        ExtenderVerb::Bind => extender().bind_response(&ok(text)).err(),
    };
    let Some(ExtenderError::Json(error)) = error else { unreachable!("{text}: {error:?}") };
    error.to_string()
}

/// The messages are those of Go 1.26 for the types of `k8s.io/kube-scheduler/extender/v1`.
#[test]
fn errors_about_the_whole_body_match_kube_scheduler() {
    use ExtenderVerb::{Bind, Filter, Preempt, Prioritize};
    for (verb, text, found, expected) in [
        (Filter, "[]", "array", "ExtenderFilterResult"),
        (Filter, "1", "number", "ExtenderFilterResult"),
        (Filter, "true", "bool", "ExtenderFilterResult"),
        (Filter, r#""x""#, "string", "ExtenderFilterResult"),
        (Prioritize, r#""x""#, "string", "HostPriorityList"),
        (Preempt, "[]", "array", "ExtenderPreemptionResult"),
        (Bind, "[]", "array", "ExtenderBindingResult"),
    ] {
        let message = format!("json: cannot unmarshal {found} into Go value of type v1.{expected}");
        assert_eq!(decoding_error(verb, text), message);
    }
    for (text, message) in [
        (" ", "EOF"),
        ("12.", "unexpected EOF"),
        ("-", "unexpected EOF"),
        ("tr", "unexpected EOF"),
        ("not json", "invalid character 'o' in literal null (expecting 'u')"),
    ] {
        assert_eq!(decoding_error(Bind, text), message, "{text}");
    }
}

/// Go 1.26 rejects each of these responses.
#[test]
fn invalid_value_is_an_error_that_names_its_field() {
    let assert_invalid = |verb, text: &str, field: &str| {
        let message = decoding_error(verb, text);
        assert!(message.contains(&format!(": {field}: ")), "{text}: {message}");
    };
    for (text, field) in [
        (r#"{"error":[]}"#, "Error"),
        (r#"{"NodeNames":{}}"#, "NodeNames"),
        (r#"{"NodeNames":[1]}"#, "NodeNames"),
        (r#"{"FailedNodes":{"a":1}}"#, "FailedNodes"),
        (r#"{"Nodes":[]}"#, "Nodes"),
        (r#"{"Nodes":{"items":{}}}"#, "Nodes: items"),
    ] {
        assert_invalid(ExtenderVerb::Filter, text, field);
    }
    for (item, field) in [
        ("1", "items"),
        (r#"{"metadata":1}"#, "metadata"),
        (r#"{"metadata":{"name":1}}"#, "name"),
        (r#"{"metadata":{"uid":1}}"#, "uid"),
        (r#"{"metadata":{"labels":{"a":1}}}"#, "labels"),
        (r#"{"metadata":{"generation":1.5}}"#, "generation"),
        (r#"{"metadata":{"generation":"1"}}"#, "generation"),
        (r#"{"metadata":{"creationTimestamp":1}}"#, "creationTimestamp"),
        (r#"{"metadata":{"creationTimestamp":"now"}}"#, "creationTimestamp"),
        (r#"{"spec":{"taints":[{"effect":1}]}}"#, "effect"),
        (r#"{"spec":{"unschedulable":"yes"}}"#, "unschedulable"),
        (r#"{"status":{"allocatable":{"cpu":[]}}}"#, "allocatable"),
        (r#"{"status":{"allocatable":{"cpu":"1X"}}}"#, "allocatable"),
        (r#"{"status":{"images":[{"sizeBytes":9223372036854775808}]}}"#, "sizeBytes"),
    ] {
        assert_invalid(ExtenderVerb::Filter, &format!(r#"{{"Nodes":{{"items":[{item}]}}}}"#), field);
    }
    for score in ["1e2", r#""1""#, "9223372036854775808"] {
        assert_invalid(ExtenderVerb::Prioritize, &format!(r#"[{{"Score":{score}}}]"#), "Score");
    }
    assert_invalid(ExtenderVerb::Prioritize, r#"[{"Host":1}]"#, "Host");
    assert!(decoding_error(ExtenderVerb::Prioritize, "[1]").contains("expected an object"));
    for (victims, field) in [
        ("1", "NodeNameToMetaVictims"),
        (r#"{"Pods":{}}"#, "Pods"),
        (r#"{"Pods":[1]}"#, "Pods"),
        (r#"{"Pods":[{"UID":1}]}"#, "UID"),
        (r#"{"NumPDBViolations":"1"}"#, "NumPDBViolations"),
    ] {
        let text = format!(r#"{{"NodeNameToMetaVictims":{{"a":{victims}}}}}"#);
        assert_invalid(ExtenderVerb::Preempt, &text, field);
    }
}

#[test]
fn syntax_error_has_its_position() {
    assert!(decoding_error(ExtenderVerb::Bind, r#"{"Error":"a\q"}"#).contains("at line 1 column "));
}

fn extenders(entries: &str) -> Vec<Extender> {
    let text = format!(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nextenders:\n{entries}"
    );
    let gates = FeatureGates::default();
    let options = ConfigLoadOptions { gates: &gates, has_plugin: &|_| true };
    Extender::all_from_config(&SchedulerConfig::load(&text, options).unwrap().extenders)
}

#[test]
fn ignorable_extenders_are_called_last() {
    let order = extenders(
        "- {urlPrefix: a, ignorable: true}\n- {urlPrefix: b}\n- {urlPrefix: c, ignorable: true}\n- {urlPrefix: d}\n",
    );
    assert_eq!(order.iter().map(Extender::name).collect::<Vec<_>>(), ["b", "d", "a", "c"]);
}

#[test]
fn all_configured_fields_are_preserved() {
    let parsed = extenders(
        "- urlPrefix: https://x\n  filterVerb: f\n  prioritizeVerb: p\n  preemptVerb: e\n  bindVerb: b\n  weight: 7\n  \
             nodeCacheCapable: true\n  enableHTTPS: true\n  httpTimeout: 1m1.5s\n  managedResources:\n  - {name: a.b/c}\n  \
             - {name: a.b/d, ignoredByScheduler: true}\n  tlsConfig: {serverName: s, certFile: c, keyFile: k, caFile: r}\n",
    );
    let expected = Extender {
        url_prefix: "https://x".into(),
        filter_verb: "f".into(),
        prioritize_verb: "p".into(),
        preempt_verb: "e".into(),
        bind_verb: "b".into(),
        weight: 7,
        node_cache_capable: true,
        managed_resources: ["a.b/c".into(), "a.b/d".into()].into(),
        ignorable: false,
        http_timeout: Duration::from_millis(61_500),
        enable_https: true,
        tls: Some(ExtenderTls {
            server_name: "s".to_owned(),
            cert_file: "c".to_owned(),
            key_file: "k".to_owned(),
            ca_file: "r".to_owned(),
            ..ExtenderTls::default()
        }),
    };
    assert_eq!(parsed, [expected]);
}

#[test]
fn http_timeout_defaults_to_five_seconds() {
    let timeouts = extenders(
        "- {urlPrefix: a}\n- {urlPrefix: b, httpTimeout: 0s}\n- {urlPrefix: c, httpTimeout: 300ms}\n- {urlPrefix: d, httpTimeout: -1s}\n",
    );
    let timeouts: Vec<Duration> = timeouts.iter().map(|extender| extender.http_timeout).collect();
    let five = Duration::from_secs(5);
    assert_eq!(timeouts, [five, five, Duration::from_millis(300), Duration::MAX]);
}
