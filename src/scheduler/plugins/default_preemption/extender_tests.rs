//! Tests for extenders in preemption. The expected values are kube-scheduler's results for this cluster:
//! without extenders, the victims are a2 on node a and b1 on node b, and node a is selected.

use serde_json::{Value, json};

use super::tests::{cluster, pending, post_filter};
use crate::framework::extender::{Extender, ExtenderResponse};
use crate::framework::{CallResult, Code, ExternalCall, HandleRequest, Status};

fn extender(name: &str, node_cache_capable: bool, ignorable: bool) -> Extender {
    Extender {
        url_prefix: format!("http://{name}.example.com/x/").into(),
        preempt_verb: "preempt".into(),
        node_cache_capable,
        ignorable,
        ..Extender::default()
    }
}

fn response(candidates: &Value) -> ExtenderResponse {
    ExtenderResponse::Http { status: 200, body: json!({ "NodeNameToMetaVictims": candidates }).to_string() }
}

fn victims(uids: &[&str]) -> Value {
    json!({ "Pods": uids.iter().map(|uid| json!({ "UID": uid })).collect::<Vec<_>>(), "NumPDBViolations": 0 })
}

/// The selected node and its victims.
type Selected = (String, Vec<String>);

/// The result of a preemption attempt.
struct Outcome {
    status: Status,
    selected: Option<Selected>,
    /// The request bodies sent to the extenders.
    sent: Vec<Value>,
}

/// Runs PostFilter with the given extenders, whose calls receive `responses` in order.
fn attempt(extenders: Vec<Extender>, responses: &[ExtenderResponse]) -> Outcome {
    let mut fixture = cluster();
    fixture.extenders = extenders;
    let mut sent: Vec<Value> = Vec::new();
    loop {
        fixture.call_results.borrow_mut().rewind();
        fixture.requests.borrow_mut().clear();
        let (_, status) = post_filter(&mut fixture, &pending(1000, 2, ""));
        let missing = fixture.call_results.borrow_mut().take_missing();
        if missing.is_empty() {
            let selected = fixture.requests.borrow().first().map(|request| {
                let HandleRequest::Preempt { candidate, .. } = request else { unreachable!("{request:?}") };
                let names = candidate.victims.pods.iter().map(|victim| victim.pod.metadata.name.to_string());
                (candidate.node_name.to_string(), names.collect())
            });
            return Outcome { status, selected, sent };
        }
        for external_call in missing {
            let ExternalCall::Extender(call) = &external_call else { unreachable!("{external_call:?}") };
            let result = responses[sent.len()].clone();
            sent.push(serde_json::from_str(&call.body).unwrap());
            fixture.call_results.borrow_mut().add([(external_call, CallResult::Extender(result))]);
        }
    }
}

fn selected(node: &str, victims: &[&str]) -> Option<Selected> {
    Some((node.to_owned(), victims.iter().map(|victim| (*victim).to_owned()).collect()))
}

/// Runs PostFilter with one extender and one response. Returns the selected candidate, or the status code and
/// message.
fn run_one(ignorable: bool, result: ExtenderResponse) -> Result<Option<Selected>, (Code, String)> {
    let outcome = attempt(vec![extender("one", false, ignorable)], &[result]);
    if outcome.status.is_success() {
        return Ok(outcome.selected);
    }
    assert_eq!(outcome.selected, None);
    Err((outcome.status.code(), message(&outcome.status)))
}

/// Returns the message without the reasons from other PostFilter plugins.
fn message(status: &Status) -> String {
    status.reason_messages().pop().unwrap_or_default()
}

#[test]
fn each_extender_receives_the_candidates_of_the_previous_one() {
    let responses =
        [response(&json!({ "b": victims(&["b1"]) })), response(&json!({ "b": victims(&["b1"]) }))];
    let outcome = attempt(vec![extender("one", false, false), extender("two", true, false)], &responses);
    assert_eq!(outcome.selected, selected("b", &["b1"]));
    let [first, second] = outcome.sent.as_slice() else { unreachable!("{:?}", outcome.sent) };
    assert_eq!(first["Pod"]["metadata"]["name"], "new");
    assert_eq!(first["NodeNameToMetaVictims"], Value::Null);
    assert_eq!(first["NodeNameToVictims"]["a"]["Pods"][0]["metadata"]["name"], "a2");
    assert_eq!(first["NodeNameToVictims"]["b"]["Pods"][0]["spec"]["nodeName"], "b");
    assert_eq!(second["NodeNameToVictims"], Value::Null);
    assert_eq!(second["NodeNameToMetaVictims"], json!({ "b": victims(&["b1"]) }));
}

#[test]
fn victims_from_the_extender_are_used_in_the_returned_order() {
    let extra_victim = response(&json!({ "a": victims(&["a1", "a2"]), "b": victims(&["b1"]) }));
    assert_eq!(run_one(false, extra_victim), Ok(selected("a", &["a1", "a2"])));
}

#[test]
fn later_extenders_are_skipped_if_no_candidate_remains() {
    let outcome =
        attempt(vec![extender("one", false, false), extender("two", false, false)], &[response(&json!({}))]);
    assert_eq!(outcome.status.code(), Code::Unschedulable);
    assert_eq!(message(&outcome.status), "preemption: no candidate node for preemption");
    assert_eq!(outcome.sent.len(), 1);
}

#[test]
fn invalid_extender_response_is_an_error() {
    let failed = ExtenderResponse::Failed("Post \"http://one.example.com/x/preempt\": EOF".to_owned());
    for (result, text) in [
        (
            response(&json!({ "a": victims(&["a2"]), "b": victims(&["a1"]) })),
            "extender: http://one.example.com/x/ claims to preempt pod (UID: &{a1}) on node: b, but the pod is not \
             found on that node",
        ),
        (
            response(&json!({ "a": victims(&["a2"]), "x": victims(&["a1"]) })),
            "nodeinfo not found for node name \"x\"",
        ),
        (
            response(&json!({ "a": victims(&[]), "b": victims(&["b1"]) })),
            "expected at least one victim pod on node \"a\"",
        ),
        (response(&json!({ "c": victims(&[]) })), "expected at least one victim pod on node \"c\""),
        (response(&json!({ "b": null })), "expected at least one victim pod on node \"b\""),
        (
            ExtenderResponse::Http { status: 500, body: String::new() },
            "failed preempt with extender at URL http://one.example.com/x/preempt, code 500",
        ),
        (failed, "Post \"http://one.example.com/x/preempt\": EOF"),
    ] {
        assert_eq!(run_one(false, result), Err((Code::Error, format!("preemption: {text}"))));
    }
}

#[test]
fn failing_ignorable_extender_is_ignored() {
    for result in [
        response(&json!({ "a": victims(&["a2"]), "b": victims(&["a1"]) })),
        response(&json!({ "a": victims(&["a2"]), "x": victims(&["a1"]) })),
        ExtenderResponse::Http { status: 500, body: String::new() },
    ] {
        assert_eq!(run_one(true, result), Ok(selected("a", &["a2"])));
    }
}

#[test]
fn nodes_without_victims_from_an_ignorable_extender_are_dropped() {
    let without_a = response(&json!({ "a": victims(&[]), "b": victims(&["b1"]) }));
    assert_eq!(run_one(true, without_a), Ok(selected("b", &["b1"])));
    let text = "preemption: no candidate node for preemption".to_owned();
    assert_eq!(run_one(true, response(&json!({ "c": victims(&[]) }))), Err((Code::Unschedulable, text)));
}

#[test]
fn extenders_without_preempt_verb_or_matching_resources_are_not_called() {
    let without_verb = Extender { preempt_verb: "".into(), ..extender("one", false, false) };
    let managed = ["example.com/gpu".into()].into();
    let uninterested = Extender { managed_resources: managed, ..extender("two", false, false) };
    let outcome = attempt(vec![without_verb, uninterested], &[]);
    assert_eq!(outcome.selected, selected("a", &["a2"]));
}
