//! The cluster for console benchmarks: 5,000 nodes and 100,000 pods.

/// The size of the cluster and of each case.
#[derive(Clone, Copy)]
pub struct Scale {
    pub n_nodes: usize,
    pub n_running: usize,
    pub n_gated: usize,
    pub n_pending: usize,
    pub n_frames: usize,
}

pub const LARGE: Scale =
    Scale { n_nodes: 5_000, n_running: 60_000, n_gated: 20_000, n_pending: 20_000, n_frames: 200 };
const SMALL: Scale = Scale { n_nodes: 50, n_running: 600, n_gated: 50, n_pending: 50, n_frames: 4 };

/// Returns the scale and the case name filter from the command line. The cluster is large under `--bench`
/// and small otherwise, as under `cargo test`. `--frames=N` sets the length of each case.
pub fn arguments() -> (Scale, String) {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let mut scale = if arguments.iter().any(|argument| argument == "--bench") { LARGE } else { SMALL };
    if let Some(n_frames) = arguments.iter().find_map(|argument| argument.strip_prefix("--frames=")) {
        scale.n_frames = n_frames.parse().unwrap();
    }
    (scale, arguments.into_iter().find(|argument| !argument.starts_with('-')).unwrap_or_default())
}

/// Returns the given percentile of `values`.
pub fn percentile<T: Copy + Ord>(values: &mut [T], percent: usize) -> T {
    values.sort_unstable();
    values[(values.len() * percent).div_ceil(100).saturating_sub(1)]
}

/// Returns a name as long as a Deployment pod's, with a similarly random suffix, because search cost depends
/// on the characters.
fn long_name(kind: &str, i: usize) -> String {
    format!("{kind}-{i:06}-checkout-api-{:08x}-x2k4q", crc32fast::hash(i.to_string().as_bytes()))
}

/// Returns a manifest with four node sizes in ten zones, running pods on every node, gated pods and pending
/// pods. Most pending pods fit, every fourth fits nowhere, and the highest-priority one, which is scheduled
/// first, must preempt.
pub fn manifest(scale: Scale) -> String {
    use std::fmt::Write;
    let mut text = String::new();
    for i in 0..scale.n_nodes {
        let cpu = [16, 32, 64, 8][i % 4];
        let taint = if i % 7 == 0 {
            ", \"spec\": {\"taints\": [{\"key\": \"dedicated\", \"value\": \"batch\", \"effect\": \"NoSchedule\"}]}"
        } else {
            ""
        };
        writeln!(
            text,
            "{{\"apiVersion\": \"v1\", \"kind\": \"Node\", \"metadata\": {{\"name\": \"node-{i:05}\", \"labels\": \
             {{\"kubernetes.io/hostname\": \"node-{i:05}\", \"topology.kubernetes.io/zone\": \"zone-{}\", \
             \"disk\": \"{}\"}}}}{taint}, \"status\": {{\"allocatable\": {{\"cpu\": \"{cpu}\", \"memory\": \
             \"64Gi\", \"pods\": \"110\"}}}}}}\n---",
            i % 10,
            if i % 3 == 0 { "ssd" } else { "hdd" },
        )
        .unwrap();
    }
    let mut pod = |name: String, app: usize, spec: String| {
        writeln!(
            text,
            "{{\"apiVersion\": \"v1\", \"kind\": \"Pod\", \"metadata\": {{\"name\": \"{name}\", \"labels\": \
             {{\"app\": \"app-{app}\"}}}}, \"spec\": {{{spec}}}}}\n---",
        )
        .unwrap();
    };
    let container = |cpu: usize| {
        format!(
            "\"containers\": [{{\"name\": \"c\", \"image\": \"registry.example.com/app:1\", \"resources\": \
             {{\"requests\": {{\"cpu\": \"{cpu}m\", \"memory\": \"128Mi\"}}}}}}]"
        )
    };
    for i in 0..scale.n_running {
        let node = i % scale.n_nodes;
        pod(
            long_name("running", i),
            i % 200,
            format!("\"nodeName\": \"node-{node:05}\", {}", container(100 + i % 5 * 50)),
        );
    }
    for i in 0..scale.n_gated {
        let gate = "\"schedulingGates\": [{\"name\": \"example.com/quota\"}]";
        pod(long_name("gated", i), i % 200, format!("{gate}, {}", container(100)));
    }
    let spread = "\"topologySpreadConstraints\": [{\"maxSkew\": 2, \"topologyKey\": \"topology.kubernetes.io/zone\", \
                  \"whenUnsatisfiable\": \"ScheduleAnyway\", \"labelSelector\": {\"matchLabels\": {\"app\": \
                  \"app-1\"}}}]";
    let prefers = "\"affinity\": {\"nodeAffinity\": {\"preferredDuringSchedulingIgnoredDuringExecution\": \
                   [{\"weight\": 10, \"preference\": {\"matchExpressions\": [{\"key\": \"disk\", \"operator\": \
                   \"In\", \"values\": [\"ssd\"]}]}}]}}";
    for i in 0..scale.n_pending {
        let cpu = if i % 4 == 3 { 128_000 } else { 500 };
        pod(long_name("pending", i), 1, format!("{spread}, {prefers}, {}", container(cpu)));
    }
    pod("urgent".to_owned(), 2, format!("\"priority\": 1000, {}", container(63_500)));
    text
}
