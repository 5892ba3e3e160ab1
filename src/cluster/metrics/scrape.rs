//! Metrics collected at scrape time: queue sizes, pod resources and process statistics.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use schedscope_api::objects::{Container, Pod, ResourceList};
use schedscope_scheduler::framework::RequestOptions;
use schedscope_scheduler::framework::pod_resources::pod_requests;
use schedscope_scheduler::gauges::Gauges;

use super::exposition::render;
use super::families::{FAMILIES, Metric};
use super::registry::Registry;

/// Clock ticks per second in `/proc`, as Linux reports them to user space.
const TICKS_PER_SECOND: f64 = 100.0;
/// The page size, in bytes.
const PAGE_BYTES: f64 = 4096.0;

/// Sets the scheduler's gauges to their current values.
#[expect(clippy::cast_precision_loss, reason = "counts are small")]
pub fn set_scheduler_gauges(registry: &Registry, gauges: &Gauges) {
    let queues = [
        ("active", gauges.active),
        ("backoff", gauges.backoff),
        ("gated", gauges.gated),
        ("unschedulable", gauges.unschedulable),
    ];
    for (queue, n) in queues {
        registry.set(Metric::PendingPods, &[queue], n as f64);
    }

    let cached = [("assumed_pods", gauges.assumed_pods), ("nodes", gauges.nodes), ("pods", gauges.pods)];
    for (type_, n) in cached {
        registry.set(Metric::CacheSize, &[type_], n as f64);
    }

    registry.set(Metric::InflightEvents, &["PodPopped"], gauges.in_flight as f64);
    registry.set(Metric::Goroutines, &["binding"], gauges.binding as f64);

    // A series that no longer has any pods stays at 0.
    registry.zero(Metric::UnschedulablePods);
    for ((plugin, profile), n) in &gauges.unschedulable_by {
        registry.set(Metric::UnschedulablePods, &[plugin, profile], *n as f64);
    }
}

/// Updates the process metrics from `/proc`. Unavailable values are left unchanged.
pub fn set_process_metrics(registry: &Registry) {
    let number = |text: Option<&str>| text.and_then(|text| text.parse::<f64>().ok());
    let set = |metric, value: Option<f64>| {
        if let Some(value) = value {
            registry.set(metric, &[], value);
        }
    };

    if let Ok(stat) = fs::read_to_string("/proc/self/stat")
        // The process name is in parentheses and may contain any character.
        && let Some((_, rest)) = stat.rsplit_once(") ")
    {
        let fields: Vec<&str> = rest.split(' ').collect();
        let field = |index: usize| number(fields.get(index).copied());
        let user_ticks = field(11);
        let system_ticks = field(12);
        let start_ticks = field(19);
        let virtual_bytes = field(20);
        let resident_pages = field(21);

        let cpu_seconds =
            user_ticks.zip(system_ticks).map(|(user, system)| (user + system) / TICKS_PER_SECOND);
        set(Metric::ProcessCpuSecondsTotal, cpu_seconds);
        let start_time =
            start_ticks.zip(boot_time()).map(|(started, boot)| boot + started / TICKS_PER_SECOND);
        set(Metric::ProcessStartTimeSeconds, start_time);
        set(Metric::ProcessVirtualMemoryBytes, virtual_bytes);
        set(Metric::ProcessResidentMemoryBytes, resident_pages.map(|pages| pages * PAGE_BYTES));
    }

    if let Ok(entries) = fs::read_dir("/proc/self/fd") {
        #[expect(clippy::cast_precision_loss, reason = "counts are small")]
        registry.set(Metric::ProcessOpenFds, &[], entries.count() as f64);
    }
    if let Ok(statistics) = fs::read_to_string("/proc/self/net/netstat") {
        set(Metric::ProcessNetworkReceiveBytesTotal, number(ip_statistic(&statistics, "InOctets")));
        set(Metric::ProcessNetworkTransmitBytesTotal, number(ip_statistic(&statistics, "OutOctets")));
    }

    if let Ok(limits) = fs::read_to_string("/proc/self/limits") {
        for (name, metric) in [
            ("Max open files", Metric::ProcessMaxFds),
            ("Max address space", Metric::ProcessVirtualMemoryMaxBytes),
        ] {
            let soft = limits.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next());
            // `unlimited` is reported as the maximum 64-bit value.
            let limit =
                if soft == Some("unlimited") { Some(18_446_744_073_709_551_615.0) } else { number(soft) };
            set(metric, limit);
        }
    }
}

/// Returns an `IpExt` counter of the whole network namespace. The file has a line of names followed by a line
/// of values.
fn ip_statistic<'a>(text: &'a str, field: &str) -> Option<&'a str> {
    let mut lines = text.lines().filter_map(|line| line.strip_prefix("IpExt: "));
    let names = lines.next()?;
    let numbers = lines.next()?;
    names.split(' ').zip(numbers.split(' ')).find(|(name, _)| *name == field).map(|(_, number)| number)
}

/// Returns the boot time, in seconds since the Unix epoch.
fn boot_time() -> Option<f64> {
    let stat = fs::read_to_string("/proc/stat").ok()?;
    stat.lines().find_map(|line| line.strip_prefix("btime ")?.trim().parse().ok())
}

/// Renders `/metrics/resources` (`pkg/scheduler/metrics/resources`): the requests and limits of each pod,
/// except assigned pods that have terminated.
pub fn resources_text(pods: &[Arc<Pod>], options: RequestOptions) -> String {
    let options = options.spec_only();
    let mut text = String::new();
    for metric in [Metric::KubePodResourceLimit, Metric::KubePodResourceRequest] {
        let Some((_, family)) = FAMILIES.get(metric as usize) else { continue };

        // Sorted as upstream does: by label values, in the order of the label names.
        let mut lines: BTreeMap<[String; 7], f64> = BTreeMap::new();
        for pod in pods.iter().filter(|pod| !pod.is_terminal() || !pod.is_assigned()) {
            let total = match metric {
                Metric::KubePodResourceLimit => pod_limits(pod, options),
                _ => pod_requests(pod, options, None),
            };
            let priority = pod.spec.priority.map(|priority| priority.to_string()).unwrap_or_default();

            for (resource, quantity) in total {
                let number = quantity.as_approximate_f64();
                if number == 0.0 {
                    continue;
                }
                let unit = unit_of(&resource).to_owned();
                let key = [
                    pod.metadata.namespace.to_string(),
                    pod.spec.node_name.to_string(),
                    pod.metadata.name.to_string(),
                    priority.clone(),
                    resource.to_string(),
                    pod.spec.scheduler_name.to_string(),
                    unit,
                ];
                lines.insert(key, number);
            }
        }

        text += &render(family, lines);
    }
    text
}

fn unit_of(resource: &str) -> &'static str {
    match resource {
        "cpu" => "cores",
        "memory" | "storage" | "ephemeral-storage" => "bytes",
        _ if resource.starts_with("hugepages-") => "bytes",
        _ if resource.starts_with("attachable-volumes-") => "integer",
        _ => "",
    }
}

/// Returns a pod's limits (`PodLimits`). They are summed like requests, and overhead is added only to
/// resources that have a limit.
fn pod_limits(pod: &Pod, options: RequestOptions) -> ResourceList {
    let mut as_requests = pod.clone();
    let use_limits = |container: &mut Container| {
        container.resources.requests = std::mem::take(&mut container.resources.limits);
    };
    as_requests.spec.containers.iter_mut().for_each(use_limits);
    as_requests.spec.init_containers.iter_mut().for_each(use_limits);
    if let Some(resources) = as_requests.spec.resources.as_mut() {
        resources.requests = std::mem::take(&mut resources.limits);
    }
    let overhead = std::mem::take(&mut as_requests.spec.overhead);
    let limits = pod_requests(&as_requests, options, None);
    let mut with_overhead = as_requests;
    with_overhead.spec.overhead =
        overhead.into_iter().filter(|(name, _)| limits.contains_key(name)).collect();
    pod_requests(&with_overhead, options, None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn requests_and_limits_match_kube_scheduler_output() {
        let pod: Pod = serde_json::from_value(json!({
            "metadata": {"name": "a-2", "namespace": "default"},
            "spec": {
                "schedulerName": "default-scheduler", "nodeName": "n0", "priority": 0,
                "containers": [{"name": "c", "resources": {
                    "requests": {"cpu": "3", "memory": "64Mi"}, "limits": {"cpu": "3"},
                }}],
            },
        }))
        .unwrap();
        let text = resources_text(&[Arc::new(pod)], RequestOptions::default());
        let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        // The output of kube-scheduler v1.36.3 for this pod.
        let expected = [
            r#"kube_pod_resource_limit{namespace="default",node="n0",pod="a-2",priority="0",resource="cpu",scheduler="default-scheduler",unit="cores"} 3"#,
            r#"kube_pod_resource_request{namespace="default",node="n0",pod="a-2",priority="0",resource="cpu",scheduler="default-scheduler",unit="cores"} 3"#,
            r#"kube_pod_resource_request{namespace="default",node="n0",pod="a-2",priority="0",resource="memory",scheduler="default-scheduler",unit="bytes"} 6.7108864e+07"#,
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn process_metrics_are_read_from_proc() {
        let registry = Registry::default();
        set_process_metrics(&registry);
        if std::path::Path::new("/proc/self/stat").exists() {
            assert!(registry.get(Metric::ProcessResidentMemoryBytes, &[]) > 1e6);
            assert!(registry.get(Metric::ProcessStartTimeSeconds, &[]) > 1.6e9);
            assert!(registry.get(Metric::ProcessMaxFds, &[]) >= 1.0);
        }
    }
}
