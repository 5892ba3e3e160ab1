//! A cluster whose names and labels contain terminal control sequences.

/// Sequences that must never reach a terminal: title, bell, clipboard, reset, screen switch, bidirectional
/// overrides and invisible characters.
pub const PAYLOADS: [&str; 8] = [
    r"\e]2;pwned\a",
    r"\e]52;c;cHduZWQ=\a",
    r"\ec",
    r"\e[?1049l",
    r"\u009b31m",
    r"\u202etxt.exe\u2066",
    r"\r\n\t\b\x7f",
    r"\u200b\ufeff\u00ad",
];

/// Returns a cluster with a payload in every string field that can hold one.
pub fn manifest() -> String {
    let mut text = String::new();
    for (i, payload) in PAYLOADS.iter().enumerate() {
        text.push_str(&format!(
            "apiVersion: v1\nkind: Node\nmetadata:\n  name: \"node{i}{payload}\"\n  labels: {{\"l{payload}\": \"v{payload}\", \
             topology.kubernetes.io/zone: \"z{payload}\"}}\n\
             spec: {{taints: [{{key: \"t{payload}\", value: \"v{payload}\", effect: PreferNoSchedule}}]}}\n\
             status: {{allocatable: {{cpu: '2', memory: 4Gi, pods: '10', \"example.com/r{payload}\": '1'}}, \
             images: [{{names: [\"image{payload}\"], sizeBytes: 100000000}}]}}\n---\n"
        ));
        text.push_str(&format!(
            "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: \"class{i}{payload}\"}}\nvalue: {i}\n---\n"
        ));
        for (name, spec) in [
            ("fits", String::new()),
            ("gated", format!("schedulingGates: [{{name: \"gate{payload}\"}}]")),
            ("selects", format!("nodeSelector: {{\"s{payload}\": \"v{payload}\"}}")),
            ("alien", format!("schedulerName: \"other{payload}\"")),
            ("named", format!("nodeName: \"node{i}{payload}\"")),
        ] {
            let spec = if spec.is_empty() { spec } else { format!("{spec}, ") };
            text.push_str(&format!(
                "apiVersion: v1\nkind: Pod\nmetadata: {{name: \"{name}{i}{payload}\", namespace: \"ns{payload}\", \
                 labels: {{\"l{payload}\": \"v{payload}\"}}}}\nspec: {{{spec}priorityClassName: \"class{i}{payload}\", \
                 containers: [{{name: \"c{payload}\", image: \"image{payload}\", resources: {{requests: {{cpu: '1', \
                 \"example.com/r{payload}\": '1'}}}}}}]}}\n---\n"
            ));
        }
        // Request more than is available, so that the resource name appears in the message.
        text.push_str(&format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: \"greedy{i}{payload}\", namespace: \"ns{payload}\"}}\n\
             spec: {{containers: [{{name: c, image: i, resources: {{requests: {{\"example.com/r{payload}\": '9'}}}}}}]}}\n---\n"
        ));
        text.push_str(&format!(
            "apiVersion: \"evil.example.com/v1{payload}\"\nkind: \"Kind{payload}\"\nmetadata: {{name: \"k{payload}\"}}\n---\n"
        ));
    }
    text
}
