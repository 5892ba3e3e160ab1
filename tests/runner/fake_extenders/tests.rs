//! Tests of the extender simulator. The expected summaries are those of the golden decisions for the same
//! rules.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Duration, Object, ObjectStore};
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse};
use schedscope_scheduler::framework::preemption::Victims;
use schedscope_scheduler::framework::{NodeInfo, PodInfo};

use super::{FakeExtenderError, FakeExtenders, FakeResponse};

fn extender(node_cache_capable: bool) -> Extender {
    Extender {
        url_prefix: "http://alpha.example.com/ext/".into(),
        filter_verb: "filter".into(),
        prioritize_verb: "prioritize".into(),
        preempt_verb: "preempt".into(),
        bind_verb: "bind".into(),
        node_cache_capable,
        ..Extender::default()
    }
}

fn fakes(rules: &str) -> FakeExtenders {
    let text = format!("extenders:\n- name: alpha\n  urlPrefix: http://alpha.example.com/ext/\n  {rules}\n");
    FakeExtenders::parse(&text, &[extender(false)]).unwrap()
}

fn node_object(name: &str, disk: &str) -> Node {
    let value = json!({"metadata": {"name": name, "labels": {"disk": disk}}, "status": {"allocatable": {"cpu": "4"}}});
    serde_json::from_value(value).unwrap()
}

fn pod_object(name: &str, app: &str) -> Pod {
    let value = json!({"metadata": {"namespace": "default", "name": name, "uid": format!("u-{name}"), "labels": {"app": app}}});
    serde_json::from_value(value).unwrap()
}

/// Returns a store with nodes n1 and n3 (`disk=ssd`), node n2 (`disk=hdd`), and pods web and db.
fn api() -> ObjectStore {
    let mut api = ObjectStore::default();
    for (name, disk) in [("n1", "ssd"), ("n2", "hdd"), ("n3", "ssd")] {
        api.insert(Object::from(node_object(name, disk)));
    }
    for name in ["web", "db"] {
        api.insert(Object::from(pod_object(name, name)));
    }
    api
}

fn infos() -> Vec<Arc<NodeInfo>> {
    api().nodes.values().map(|node| Arc::new(NodeInfo::with_node(Arc::clone(node)))).collect()
}

fn filter_of(fakes: &mut FakeExtenders, extender: &Extender, pod: &str) -> FakeResponse {
    let call = extender.filter_call(0, &pod_object(pod, pod), &infos());
    fakes.answer(extender, &call, &api()).unwrap()
}

/// Returns the text summary and JSON body of a filter call under `rules`.
fn filtered(rules: &str, node_cache_capable: bool) -> (String, Value) {
    let response = filter_of(&mut fakes(rules), &extender(node_cache_capable), "web");
    let ExtenderResponse::Http { status: 200, body } = &response.answer else { unreachable!("{response:?}") };
    (response.text, serde_json::from_str(body).unwrap())
}

fn prioritized(rules: &str) -> String {
    let call = extender(true).prioritize_call(0, &pod_object("web", "web"), &infos());
    fakes(rules).answer(&extender(true), &call, &api()).unwrap().text
}

fn preempted(rules: &str, node_cache_capable: bool) -> FakeResponse {
    let victims = |names: &[&str], violations| Victims {
        pods: names.iter().map(|name| Arc::new(PodInfo::new(Arc::new(pod_object(name, name))))).collect(),
        num_pdb_violations: violations,
        tried: Vec::new(),
    };
    let candidates =
        BTreeMap::from([("n2".into(), victims(&["db"], 0)), ("n1".into(), victims(&["web", "db"], 2))]);
    let extender = extender(node_cache_capable);
    let call = extender.preempt_call(0, &pod_object("new", "new"), &candidates);
    fakes(rules).answer(&extender, &call, &api()).unwrap()
}

fn bound(rules: &str) -> FakeResponse {
    let call = extender(true).bind_call(0, &pod_object("web", "web"), &"n1".into());
    fakes(rules).answer(&extender(true), &call, &api()).unwrap()
}

#[test]
fn without_rules_everything_passes() {
    let (text, body) = filtered("filter: []", false);
    assert_eq!(text, "nodes n1,n2,n3");
    assert_eq!(body["Nodes"]["items"][1]["metadata"]["labels"], json!({"disk": "hdd"}));
    assert_eq!(
        (&body["NodeNames"], &body["FailedNodes"], &body["Error"]),
        (&Value::Null, &json!({}), &json!(""))
    );
    assert_eq!(filtered("filter: []", true).0, "nodeNames n1,n2,n3");
    assert_eq!(prioritized("prioritize: []"), "-");
    assert_eq!(preempted("preempt: []", false).text, "n1[default/web default/db]!2,n2[default/db]");
    let binding = bound("bind: []");
    assert_eq!((binding.text.as_str(), binding.bind.unwrap().binds_to), ("ok", Some("n1".into())));
}

#[test]
fn first_matching_unexhausted_rule_applies() {
    let mut fakes = fakes(
        "filter:\n  - {pods: {labels: {app: db}}, status: 500}\n  - {pods: {names: [default/web]}, times: 2, fail: refused}\n  - {body: 'null'}",
    );
    let extender = extender(false);
    let call = |fakes: &mut FakeExtenders, pod: &str| filter_of(fakes, &extender, pod).text;
    assert_eq!(call(&mut fakes, "db"), "status 500");
    assert_eq!(call(&mut fakes, "web"), "refused");
    let mut copy = fakes.clone();
    assert_eq!(call(&mut fakes, "web"), "refused");
    assert_eq!(call(&mut fakes, "web"), "body \"null\"");
    assert_eq!(call(&mut copy, "web"), "refused");
    fakes.restart();
    assert_eq!(call(&mut fakes, "web"), "refused");
}

#[test]
fn request_form_and_nodes_are_reported() {
    let mut fakes = fakes("filter: []");
    let response = filter_of(&mut fakes, &extender(true), "web");
    assert_eq!(
        response.line(),
        "extender alpha filter default/web nodeNames: n1,n2,n3 => nodeNames n1,n2,n3"
    );
    assert_eq!(
        (response.sent, response.nodes),
        ("nodeNames", vec!["n1".to_owned(), "n2".to_owned(), "n3".to_owned()])
    );
    assert_eq!(filter_of(&mut fakes, &extender(false), "web").sent, "nodes");
    assert_eq!(preempted("preempt: []", true).sent, "metaVictims");
    let response = preempted("preempt: [{drop: {}}]", false);
    assert_eq!(
        response.line(),
        "extender alpha preempt default/new victims: n1[default/web default/db]!2,n2[default/db] => -"
    );
}

#[test]
fn rules_inject_timeouts_refused_connections_statuses_and_bodies() {
    let respond = |rule: &str| filter_of(&mut fakes(&format!("filter: [{rule}]")), &extender(false), "web");
    let url = "http://alpha.example.com/ext/filter";
    let timeout =
        format!("Post \"{url}\": context deadline exceeded (Client.Timeout exceeded while awaiting headers)");
    assert_eq!(respond("{fail: timeout}").answer, ExtenderResponse::Failed(timeout));
    let refused = format!("Post \"{url}\": dial tcp 192.0.2.1:80: connect: connection refused");
    assert_eq!(respond("{fail: refused}").answer, ExtenderResponse::Failed(refused));
    let status = ExtenderResponse::Http { status: 204, body: String::new() };
    assert_eq!(respond("{status: 204}").answer, status);
    let response = respond("{body: '{\"a\":'}");
    assert_eq!(response.text, "body \"{\\\"a\\\":\"");
    assert_eq!(response.answer, ExtenderResponse::Http { status: 200, body: "{\"a\":".to_owned() });
}

#[test]
fn error_is_returned_only_by_verbs_with_an_error_field() {
    let (text, body) = filtered("filter: [{error: no room, keys: lower}]", true);
    assert_eq!(
        (text.as_str(), &body["error"], &body["nodeNames"][0]),
        ("error \"no room\"", &json!("no room"), &json!("n1"))
    );
    assert_eq!(prioritized("prioritize: [{error: no room, default: 1}]"), "n1=1,n2=1,n3=1");
    assert_eq!(preempted("preempt: [{error: no room, drop: {names: [n1]}}]", false).text, "n2[default/db]");
}

#[test]
fn rejection_kind_selects_the_response_fields() {
    let rules = "filter:\n  - reject:\n    - {names: [n1], reason: one, as: RULE}\n    - {labels: {disk: ssd}, reason: two}";
    for (kind, text) in [
        ("failed", "nodes n2; failed n1: one; failed n3: two"),
        ("unresolvable", "nodes n2; failed n3: two; unresolvable n1: one"),
        ("both", "nodes n2; failed n1: one; failed n3: two; unresolvable n1: one"),
        ("silent", "nodes n2; failed n3: two"),
        ("listed", "nodes n1,n2; failed n1: one; failed n3: two"),
    ] {
        assert_eq!(filtered(&rules.replace("RULE", kind), false).0, text);
    }
}

#[test]
fn nodes_can_be_added_rewritten_and_synthesized() {
    let rules = "filter:\n  - add: [n1, x]\n    addFailed: {n2: why}\n    rewrite: {n1: {labels: {disk: nvme}, allocatable: {cpu: '32'}}}\n    answer: both";
    let (text, body) = filtered(rules, false);
    assert_eq!(text, "both n1,n1,n2,n3,x; failed n2: why");
    assert_eq!(body["NodeNames"], json!(["n1", "n1", "n2", "n3", "x"]));
    let item = |index: usize| body["Nodes"]["items"][index].clone();
    assert_eq!(item(0)["metadata"]["labels"], json!({"disk": "nvme"}));
    assert_eq!(item(3)["status"]["allocatable"], json!({"cpu": "32"}));
    assert_eq!(item(4)["metadata"]["labels"], json!({"kubernetes.io/hostname": "x"}));
    assert_eq!(item(4)["status"]["allocatable"], json!({"cpu": "64", "memory": "256Gi", "pods": "110"}));
    assert_eq!(filtered("filter: [{answer: none}]", false).0, "none n1,n2,n3");
    assert_eq!(filtered("filter: [{answer: nodes}]", true).0, "nodes n1,n2,n3");
}

#[test]
fn scores_come_from_names_then_labels_then_the_default() {
    let rules = "prioritize: [{scores: {n1: -3}, byLabel: {a: {b: 1}, disk: {ssd: 20}}, extra: [{host: n1, score: 5}]}]";
    assert_eq!(prioritized(rules), "n1=-3,n1=5,n3=20");
    assert_eq!(prioritized("prioritize: [{byLabel: {disk: {ssd: 2}}, default: 0}]"), "n1=2,n2=0,n3=2");
}

#[test]
fn preemption_candidates_can_be_dropped_and_added() {
    let rules = "preempt: [{drop: {labels: {disk: hdd}}, victims: {n3: {pods: [default/web, default/gone], pdbViolations: 1}}, keys: lower}]";
    let response = preempted(rules, false);
    assert_eq!(response.text, "n1[default/web default/db]!2,n3[default/web none/default/gone]!1");
    let ExtenderResponse::Http { body, .. } = &response.answer else { unreachable!() };
    let body: Value = serde_json::from_str(body).unwrap();
    assert_eq!(
        body["nodeNameToMetaVictims"]["n3"],
        json!({"pods": [{"uID": "u-web"}, {"uID": "none/default/gone"}], "numPDBViolations": 1})
    );
}

#[test]
fn bind_can_be_delayed_redirected_or_failed() {
    let response = bound("bind: [{takes: 1m1.5s, node: n2}]");
    assert_eq!(response.first_lines(), ["extender alpha bind default/web -> n1 begins"]);
    assert_eq!(response.line(), "extender alpha bind default/web -> n1: binds to n2, ok");
    let bind = response.bind.unwrap();
    assert_eq!((bind.duration, bind.is_timeout), (Duration::from_millis(61_500), false));

    let response = bound("bind: [{status: 503}]");
    assert_eq!(response.line(), "extender alpha bind default/web -> n1: binds nothing, status 503");
    let response = bound("bind: [{error: no, binds: true}]");
    assert_eq!(response.line(), "extender alpha bind default/web -> n1: binds to n1, error \"no\"");

    let mut response = bound("bind: [{}]");
    response.mark_bind_failed(false);
    assert_eq!(response.line(), "extender alpha bind default/web -> n1: binds nothing, status 409");
    assert_eq!(response.answer, ExtenderResponse::Http { status: 409, body: String::new() });
}

#[test]
fn timed_out_bind_can_still_bind_at_its_start() {
    let response = bound("bind: [{fail: timeout, binds: true, takes: 1s}]");
    assert_eq!(response.bind.as_ref().unwrap().duration, Duration::from_secs(5));
    assert_eq!(
        response.first_lines(),
        [
            "extender alpha bind default/web -> n1 begins",
            "extender alpha bind default/web -> n1: binds to n1"
        ]
    );
    assert_eq!(response.line(), "extender alpha bind default/web -> n1: over, timeout");
}

#[test]
fn rules_must_match_the_configured_extenders() {
    let parse = |text: &str| FakeExtenders::parse(text, &[extender(false)]).unwrap_err();
    let text = "extenders: [{name: beta, urlPrefix: 'http://beta'}]";
    assert_eq!(parse(text).to_string(), "the configuration has no extender \"http://beta\"");
    assert_eq!(
        parse("extenders: []").to_string(),
        "the extender \"http://alpha.example.com/ext/\" has no named entry in the rules"
    );
    for invalid in [
        "extenders: [{name: a, urlPrefix: b, filter: [{rejects: []}]}]",
        "extenders: [{name: a, urlPrefix: b, filter: [{fail: late}]}]",
        "extenders: [{name: a, urlPrefix: b, bind: [{takes: 5}]}]",
        "extenders: [{name: a, urlPrefix: b, bind: [{takes: 5 days}]}]",
    ] {
        assert!(matches!(parse(invalid), FakeExtenderError::Parse(_)), "{invalid}");
    }
}
