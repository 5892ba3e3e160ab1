//! Compares the decoder with a Go 1.26 program that decodes the same text into the types of
//! `k8s.io/kube-scheduler/extender/v1` with `json.NewDecoder(strings.NewReader(text)).Decode(&value)`.

use serde_json::{Value, json};

use super::{GoType, decode};
use crate::framework::extender::schema;

fn filter(text: &str) -> Result<Value, String> {
    decode(text, &schema::FILTER_RESULT).map_err(|error| error.to_string())
}

#[test]
fn keys_are_case_insensitive_and_unknown_keys_are_ignored() {
    let lower = filter(r#"{"nodenames":["a"],"error":"e","other":{"a":[{"b":"}"}]}}"#);
    assert_eq!(lower, Ok(json!({"Error": "e", "NodeNames": ["a"]})));
}

#[test]
fn null_resets_only_types_that_can_be_nil() {
    assert_eq!(filter("null"), Ok(Value::Null));
    let nulls =
        filter(r#"{"NodeNames":["a"],"NodeNames":null,"Error":"e","Error":null,"FailedNodes":{"a":null}}"#);
    assert_eq!(nulls, Ok(json!({"Error": "e", "NodeNames": null, "FailedNodes": {"a": ""}})));
    assert_eq!(filter(r#"{"NodeNames":["a",null]}"#), Ok(json!({"Error": "", "NodeNames": ["a", ""]})));
}

#[test]
fn duplicate_keys_are_decoded_into_the_same_value() {
    let text = r#"{"Nodes":{"items":[{"metadata":{"name":"a","labels":{"x":"1"}}}]},
        "nodes":{"items":[{"metadata":{"labels":{"y":"2"}}},{"metadata":{"name":"b"}}]}}"#;
    let nodes = filter(text).map(|result| {
        let node = |index: usize| result["Nodes"]["items"][index]["metadata"].clone();
        (node(0)["name"].clone(), node(0)["labels"].clone(), node(1)["name"].clone())
    });
    assert_eq!(nodes, Ok((json!("a"), json!({"x": "1", "y": "2"}), json!("b"))));
    let shorter = filter(r#"{"NodeNames":["a","b"],"NodeNames":["c"]}"#);
    assert_eq!(shorter, Ok(json!({"Error": "", "NodeNames": ["c"]})));
    let maps = filter(r#"{"FailedNodes":{"a":"x"},"failednodes":{"b":"y"}}"#);
    assert_eq!(maps, Ok(json!({"Error": "", "FailedNodes": {"a": "x", "b": "y"}})));
    let text = r#"{"NodeNameToMetaVictims":{"a":{"Pods":[{"UID":"u"}]},"a":{"NumPDBViolations":1}}}"#;
    let entry = decode(text, &schema::PREEMPTION_RESULT);
    assert_eq!(entry, Ok(json!({"NodeNameToMetaVictims": {"a": {"NumPDBViolations": 1}}})));
}

#[test]
fn quantities_may_be_numbers() {
    let text = r#"{"Nodes":{"items":[{"status":{"allocatable":{"cpu":1.5,"memory":" 1Gi ","pods":null,"x":"."}}}]}}"#;
    let read = filter(text).map(|result| result["Nodes"]["items"][0]["status"]["allocatable"].clone());
    assert_eq!(read, Ok(json!({"cpu": "1.5", "memory": "1Gi", "pods": null, "x": "."})));
}

#[test]
fn managed_fields_accept_any_json() {
    let text =
        r#"{"Nodes":{"items":[{"metadata":{"managedFields":[{"fieldsV1":[1,{"a":"]"}]}],"name":"n"}}]}}"#;
    let read = filter(text).map(|result| result["Nodes"]["items"][0]["metadata"]["name"].clone());
    assert_eq!(read, Ok(json!("n")));
}

#[test]
fn scores_are_integers() {
    let text = r#"[{"Host":"a","Score":-0},{"host":"b"},{"SCORE":9223372036854775807},null]"#;
    let read = decode(text, &schema::HOST_PRIORITY_LIST);
    let scores = json!([
        {"Host": "a", "Score": 0}, {"Host": "b"}, {"Host": "", "Score": i64::MAX}, {"Host": ""}
    ]);
    assert_eq!(read, Ok(scores));
}

fn assert_errors(ty: &GoType, cases: &[(&str, &str)]) {
    for (text, error) in cases {
        assert_eq!(decode(text, ty).map_err(|error| error.to_string()), Err((*error).to_owned()), "{text}");
    }
}

#[test]
fn filter_result_errors_match_go() {
    let cases = [
        ("[]", "json: cannot unmarshal array into Go value of type v1.ExtenderFilterResult"),
        ("1", "json: cannot unmarshal number into Go value of type v1.ExtenderFilterResult"),
        ("true", "json: cannot unmarshal bool into Go value of type v1.ExtenderFilterResult"),
        (r#""x""#, "json: cannot unmarshal string into Go value of type v1.ExtenderFilterResult"),
        (
            r#"{"error":[]}"#,
            "json: cannot unmarshal array into Go struct field ExtenderFilterResult.Error of type string",
        ),
        (
            r#"{"NodeNames":{}}"#,
            "json: cannot unmarshal object into Go struct field ExtenderFilterResult.NodeNames of type []string",
        ),
        (
            r#"{"NodeNames":[1]}"#,
            "json: cannot unmarshal number into Go struct field ExtenderFilterResult.NodeNames of type string",
        ),
        (
            r#"{"FailedNodes":{"a":1}}"#,
            "json: cannot unmarshal number into Go struct field ExtenderFilterResult.FailedNodes of type string",
        ),
        (
            r#"{"Nodes":{"items":{}}}"#,
            "json: cannot unmarshal object into Go struct field NodeList.Nodes.items of type []v1.Node",
        ),
        (
            r#"{"Nodes":{"items":[1]}}"#,
            "json: cannot unmarshal number into Go struct field NodeList.Nodes.items of type v1.Node",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":1}]}}"#,
            "json: cannot unmarshal number into Go struct field Node.Nodes.items.metadata of type v1.ObjectMeta",
        ),
        (
            r#"{"Nodes":{"kind":1}}"#,
            "json: cannot unmarshal number into Go struct field NodeList.Nodes.TypeMeta.kind of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"apiVersion":1}]}}"#,
            "json: cannot unmarshal number into Go struct field Node.Nodes.items.TypeMeta.apiVersion of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"name":1}}]}}"#,
            "json: cannot unmarshal number into Go struct field ObjectMeta.Nodes.items.metadata.name of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"uid":1}}]}}"#,
            "json: cannot unmarshal number into Go struct field ObjectMeta.Nodes.items.metadata.uid of type types.UID",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"labels":{"a":1}}}]}}"#,
            "json: cannot unmarshal number into Go struct field ObjectMeta.Nodes.items.metadata.labels of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"generation":1.5}}]}}"#,
            "json: cannot unmarshal number 1.5 into Go struct field ObjectMeta.Nodes.items.metadata.generation of type int64",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"generation":"1"}}]}}"#,
            "json: cannot unmarshal string into Go struct field ObjectMeta.Nodes.items.metadata.generation of type int64",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"creationTimestamp":1}}]}}"#,
            "json: cannot unmarshal number into Go struct field ObjectMeta.Nodes.items.metadata.creationTimestamp of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"creationTimestamp":"now"}}]}}"#,
            r#"parsing time "now" as "2006-01-02T15:04:05Z07:00": cannot parse "now" as "2006""#,
        ),
        (
            r#"{"Nodes":{"items":[{"metadata":{"name":1,"creationTimestamp":{}}}]}}"#,
            "json: cannot unmarshal object into Go struct field ObjectMeta.Nodes.items.metadata.creationTimestamp of type string",
        ),
        (
            r#"{"Nodes":{"items":[{"spec":{"taints":[{"effect":1}]}}]}}"#,
            "json: cannot unmarshal number into Go struct field Taint.Nodes.items.spec.taints.effect of type v1.TaintEffect",
        ),
        (
            r#"{"Nodes":{"items":[{"spec":{"unschedulable":"yes"}}]}}"#,
            "json: cannot unmarshal string into Go struct field NodeSpec.Nodes.items.spec.unschedulable of type bool",
        ),
        (
            r#"{"Nodes":{"items":[{"status":{"allocatable":{"cpu":[]}}}]}}"#,
            "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
        ),
        (
            r#"{"Nodes":{"items":[{"status":{"allocatable":{"cpu":"1X"}}}]}}"#,
            "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
        ),
        (
            r#"{"Nodes":{"items":[{"status":{"daemonEndpoints":{"kubeletEndpoint":{"Port":99999999999}}}}]}}"#,
            "json: cannot unmarshal number 99999999999 into Go struct field DaemonEndpoint.Nodes.items.status.daemonEndpoints.kubeletEndpoint.Port of type int32",
        ),
        (
            r#"{"Nodes":{"items":[{"status":{"images":[{"sizeBytes":9223372036854775808}]}}]}}"#,
            "json: cannot unmarshal number 9223372036854775808 into Go struct field ContainerImage.Nodes.items.status.images.sizeBytes of type int64",
        ),
        (
            r#"{"Nodes":{"items":[{"status":{"volumesInUse":[1]}}]}}"#,
            "json: cannot unmarshal number into Go struct field NodeStatus.Nodes.items.status.volumesInUse of type v1.UniqueVolumeName",
        ),
    ];
    assert_errors(&schema::FILTER_RESULT, &cases);
}

#[test]
fn host_priority_list_errors_match_go() {
    let cases = [
        ("{}", "json: cannot unmarshal object into Go value of type v1.HostPriorityList"),
        (
            r#"[{"Score":1e2}]"#,
            "json: cannot unmarshal number 1e2 into Go struct field HostPriority.Score of type int64",
        ),
        (
            r#"[{"Score":"1"}]"#,
            "json: cannot unmarshal string into Go struct field HostPriority.Score of type int64",
        ),
        (
            r#"[{"Score":9223372036854775808}]"#,
            "json: cannot unmarshal number 9223372036854775808 into Go struct field HostPriority.Score of type int64",
        ),
        (
            r#"[{"Host":1}]"#,
            "json: cannot unmarshal number into Go struct field HostPriority.Host of type string",
        ),
        ("[1]", "json: cannot unmarshal number into Go value of type v1.HostPriority"),
        (r#""x""#, "json: cannot unmarshal string into Go value of type v1.HostPriorityList"),
    ];
    assert_errors(&schema::HOST_PRIORITY_LIST, &cases);
}

#[test]
fn preemption_result_errors_match_go() {
    let cases = [
        (
            r#"{"NodeNameToMetaVictims":{"a":1}}"#,
            "json: cannot unmarshal number into Go struct field ExtenderPreemptionResult.NodeNameToMetaVictims of type v1.MetaVictims",
        ),
        (
            r#"{"NodeNameToMetaVictims":{"a":{"Pods":{}}}}"#,
            "json: cannot unmarshal object into Go struct field MetaVictims.NodeNameToMetaVictims.Pods of type []*v1.MetaPod",
        ),
        (
            r#"{"NodeNameToMetaVictims":{"a":{"Pods":[1]}}}"#,
            "json: cannot unmarshal number into Go struct field MetaVictims.NodeNameToMetaVictims.Pods of type v1.MetaPod",
        ),
        (
            r#"{"NodeNameToMetaVictims":{"a":{"Pods":[{"UID":1}]}}}"#,
            "json: cannot unmarshal number into Go struct field MetaPod.NodeNameToMetaVictims.Pods.UID of type string",
        ),
        (
            r#"{"NodeNameToMetaVictims":{"a":{"NumPDBViolations":"1"}}}"#,
            "json: cannot unmarshal string into Go struct field MetaVictims.NodeNameToMetaVictims.NumPDBViolations of type int64",
        ),
    ];
    assert_errors(&schema::PREEMPTION_RESULT, &cases);
}

#[test]
fn binding_result_errors_match_go() {
    let cases = [
        ("[]", "json: cannot unmarshal array into Go value of type v1.ExtenderBindingResult"),
        (r#""Error""#, "json: cannot unmarshal string into Go value of type v1.ExtenderBindingResult"),
        ("", "EOF"),
        (" ", "EOF"),
        ("1", "json: cannot unmarshal number into Go value of type v1.ExtenderBindingResult"),
        ("12.", "unexpected EOF"),
        ("-", "unexpected EOF"),
        ("tr", "unexpected EOF"),
        (r#"{"Error":"a\q"}"#, "invalid character 'q' in string escape code"),
    ];
    assert_errors(&schema::BINDING_RESULT, &cases);
}
