//! Tests for the totals that `compare` and `recording diff` report about whole runs.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Rng;
use serde_json::Value;

use super::TestDir;
use super::rerun::{EXACT_START, PACKING, job_pod, pod_step, random_pods, scenario, spec};
use crate::support::process::Command;

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn report(dir: &TestDir, command: &str) -> Value {
    let done = dir.run(&command.split(' ').chain(["-o", "json"]).collect::<Vec<_>>());
    assert!(done.code < 2, "{done:?}");
    serde_json::from_str(&done.stdout).unwrap()
}

fn measure(candidate: &Value, name: &str) -> u64 {
    candidate["measures"][name]["value"].as_u64().unwrap_or_else(|| panic!("{name}: {candidate}"))
}

/// Two pods that use half of the cluster for 58 of 60 minutes.
fn half() -> String {
    scenario("kubelets", &[4, 4], &(job_pod("1s", "a", 2, "58m", 0) + &job_pod("2s", "b", 2, "58m", 0)))
}

/// `large` waits for 29 minutes unless the first two pods share a node.
fn starving() -> String {
    let steps = job_pod("1s", "a", 2, "30m", 0) + &job_pod("2s", "b", 2, "30m", 0);
    scenario("kubelets", &[4, 4], &(steps + &job_pod("1m", "large", 4, "10m", 0)))
}

#[test]
fn totals_cover_pods_that_have_ended() {
    let dir = TestDir::with(&[("s.yaml", &half()), ("pack.yaml", PACKING)]);
    let done = dir.run(&["compare", "--configs", "default,pack.yaml", "--scenario", "s.yaml"]);

    let first =
        "Beyond the range of 5 seeds, pack.yaml differs from default in node-hours in use (0.97, not 1.93).";
    assert_eq!(done.stdout.lines().next(), Some(first), "{done:?}");
    for row in ["pack.yaml 2 0 0 2 0ms", "default 1.93 0.00 48.3%", "pack.yaml 0.97 0.00 48.3%"] {
        assert!(words(&done.stdout).contains(row), "{row}: {}", done.stdout);
    }

    assert!(dir.run(&["run", "--scenario", "s.yaml"]).stdout.contains("\n2 bound (2 ended), 0 pending;"));
    assert_eq!(report(&dir, "run --scenario s.yaml")["ended"][0]["pod"], "default/a");
}

/// Integrates the state of a recording by reading its JSON lines: node-hours, Pending pods and the share of CPU.
fn averages(recording: &str, total_cpu: f64) -> [f64; 3] {
    let mut pods: BTreeMap<String, Value> = BTreeMap::new();
    let mut sums = [0.0; 3];
    let mut times: Vec<f64> = Vec::new();

    for line in recording.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let (Some(time), Some(input)) = (line["t"].as_str(), line["in"].as_str()) else { continue };
        let time: f64 = time.parse().unwrap();
        let seconds = time - times.last().unwrap_or(&time);
        times.push(time);

        let (bound, pending): (Vec<&Value>, Vec<&Value>) =
            pods.values().partition(|it| it["nodeName"].is_string());
        let nodes: BTreeSet<_> = bound.iter().map(|spec| spec["nodeName"].as_str()).collect();
        let cpu = |spec: &&Value| {
            spec["containers"][0]["resources"]["requests"]["cpu"].as_str()?.parse::<f64>().ok()
        };
        sums[0] += seconds * nodes.len() as f64;
        sums[1] += seconds * pending.len() as f64;
        sums[2] += seconds * bound.iter().map(|spec| cpu(spec).unwrap()).sum::<f64>();

        if input == "deleted" {
            pods.remove(line["name"].as_str().unwrap());
        } else if line["object"]["kind"] == "Pod" {
            pods.insert(
                line["object"]["metadata"]["name"].as_str().unwrap().to_owned(),
                line["object"]["spec"].clone(),
            );
        }
    }

    let duration = times[times.len() - 1] - times[0];
    [sums[0] / 3_600.0, sums[1] / duration, sums[2] / duration / total_cpu]
}

#[test]
#[ignore = "slow"]
fn averages_equal_those_of_the_recording_from_every_source() {
    let scenario = scenario("kubelets", &[4, 6], &random_pods(&mut Rng::new(7), "a: b"));
    let dir = TestDir::with(&[("s.yaml", &scenario)]);
    dir.run(&["run", "--scenario", "s.yaml", "--record", "a.rec"]);
    let [node_hours, pending, cpu] =
        averages(&std::fs::read_to_string(dir.path().join("a.rec")).unwrap(), 10.0);
    assert!(pending > 0.5 && cpu > 0.3, "{pending}, {cpu}");

    let reruns = report(&dir, "compare --configs default --rec a.rec --seeds 1");
    for candidate in [
        &report(&dir, "compare --configs default --scenario s.yaml --seeds 1")["configurations"][0],
        &reruns["configurations"][0],
        &reruns["configurations"][1],
        &report(&dir, "recording diff a.rec a.rec")["totals"][1],
    ] {
        let found = ["nodeHoursHundredths", "meanPendingHundredths", "meanPermille:cpu"]
            .map(|it| measure(candidate, it));
        let expected = [node_hours * 100.0, pending * 100.0, cpu * 1_000.0].map(|it| it.round() as u64);
        assert_eq!(found, expected, "{}", candidate["name"]);
    }
}

#[test]
#[ignore = "slow"]
fn range_is_that_of_the_runs_with_each_seed() {
    let scenario = scenario("kubelets", &[4, 4, 4, 4], &random_pods(&mut Rng::new(3), "a: b"));
    let dir = TestDir::with(&[("s.yaml", &scenario)]);
    let name = "waitP90Milliseconds";

    let alone = |seed| {
        let report =
            report(&dir, &format!("compare --configs default --scenario s.yaml --seeds 1 --seed {seed}"));
        measure(&report["configurations"][0], name)
    };
    let waits: BTreeSet<u64> = (1..=3).map(alone).collect();
    assert_eq!(waits.len(), 3);

    let together = report(&dir, "compare --configs default,default --scenario s.yaml --seeds 3");
    let range = &together["configurations"][1]["measures"][name];
    assert_eq!(
        [range["min"].as_u64(), range["max"].as_u64()],
        [waits.first().copied(), waits.last().copied()]
    );
    assert_eq!(together["configurations"][1]["differsIn"], serde_json::json!([]));
}

#[test]
fn pod_that_is_deleted_before_it_is_placed_is_counted() {
    let dir = TestDir::with(&[
        ("s.yaml", &(starving() + "- {at: 5m, do: delete pod large}\n")),
        ("pack.yaml", PACKING),
    ]);
    dir.run(&["run", "--scenario", "s.yaml", "--config", "pack.yaml", "--record", "a.rec"]);

    let text = words(&dir.run(&["compare", "--configs", "default", "--rec", "a.rec"]).stdout);
    assert!(text.contains("PLACED PENDING DELETED") && text.contains("default 2 0 1 "), "{text}");
    assert!(
        text.contains("The waits of default omit 1 pod deleted while pending, after up to 4m00s."),
        "{text}"
    );
}

#[test]
fn only_profile_of_a_file_schedules_the_pods_of_any_compared_name() {
    let packer = PACKING.replace("- pluginConfig:", "- schedulerName: packer\n  pluginConfig:");
    let named = starving().replace("restartPolicy", "schedulerName: packer, restartPolicy");
    let dir = TestDir::with(&[("s.yaml", &starving()), ("named.yaml", &named), ("packer.yaml", &packer)]);

    for flags in [
        "--scenario s.yaml",
        "--scenario named.yaml",
        "--scenario s.yaml --scheduler-profile default-scheduler=packer",
        "--scenario s.yaml --scheduler-profile default-scheduler=default-scheduler",
    ] {
        let report = report(&dir, &format!("compare --configs default,packer.yaml --seeds 1 {flags}"));
        let of = |index: usize, name| measure(&report["configurations"][index], name);
        assert_eq!([of(0, "placed"), of(1, "placed")], [3, 3], "{flags}");
        assert_eq!([0, 1].map(|index| of(index, "waitP99Milliseconds") / 60_000), [29, 0], "{flags}");
    }
}

#[test]
fn file_whose_profiles_have_no_pods_is_inconclusive() {
    let two =
        PACKING.replace("- pluginConfig:", "- schedulerName: one\n- schedulerName: two\n  pluginConfig:");
    let dir = TestDir::with(&[("s.yaml", &starving()), ("two.yaml", &two)]);
    dir.run(&["run", "--scenario", "s.yaml", "--record", "a.rec"]);
    let run = |flags: &str| {
        dir.run(&format!("compare --configs default,two.yaml {flags}").split(' ').collect::<Vec<_>>())
    };

    for source in ["--scenario s.yaml", "--rec a.rec"] {
        let done = run(source);
        assert!(done.code == 3 && done.stdout.contains("NOT EVALUATED"), "{done:?}");
    }
    let done = run("--scenario s.yaml --scheduler-profile default-scheduler=default-scheduler");
    assert!(done.code == 2 && done.stderr.contains("use one of its own: one, two"), "{done:?}");
    assert_eq!(run("--scenario s.yaml --scheduler-profile default-scheduler=two").code, 0);
}

#[test]
fn shared_device_counts_by_its_consumed_capacity() {
    let objects = "
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu}}
  - apiVersion: resource.k8s.io/v1
    kind: ResourceSlice
    metadata: {name: n0}
    spec:
      driver: gpu.example.com
      nodeName: n0
      pool: {name: n0, resourceSliceCount: 1}
      devices:
      - {name: a, allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}}
      - {name: b, allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}}
  - apiVersion: resource.k8s.io/v1
    kind: ResourceClaimTemplate
    metadata: {name: share}
    spec: {spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu, capacity: {requests: {memory: 20Gi}}}}]}}}
steps:";
    let spec =
        spec(1, "restartPolicy: Never, resourceClaims: [{name: gpu, resourceClaimTemplateName: share}]");
    let pod = |name, time| {
        pod_step("1s", name, &format!("{EXACT_START}, sandbox.schedscope.dev/run-time: {time}"), &spec)
    };
    let scenario =
        scenario("kubelets", &[4], &(pod("short", "30m") + &pod("long", "2h"))).replace("\nsteps:", objects);
    let dir = TestDir::with(&[("s.yaml", &scenario)]);
    dir.run(&["run", "--scenario", "s.yaml", "--record", "a.rec"]);

    // An eighth of the devices for an hour, and another eighth for half of it.
    for candidate in
        report(&dir, "compare --configs default --rec a.rec")["configurations"].as_array().unwrap()
    {
        let shares =
            ["mean", "final"].map(|it| measure(candidate, &format!("{it}Permille:gpu.example.com devices")));
        assert_eq!(shares, [187, 125], "{}", candidate["name"]);
    }
}

#[test]
fn plots_and_csv_show_when_a_pod_waits() {
    let dir = TestDir::with(&[("s.yaml", &starving()), ("pack.yaml", PACKING)]);
    let compare = ["compare", "--configs", "default,pack.yaml", "--scenario", "s.yaml", "--seeds", "1"];

    // A cell is a minute, and `large` waits from the second to the thirtieth.
    let text = dir.run(&compare).stdout;
    let (_, pending) = text.split_once("Pending pods over time:\n").unwrap();
    let rows: Vec<&str> = pending.lines().collect();
    assert!(
        rows[0].starts_with(&format!("  1 │ {}", "█".repeat(29))) && rows[0].chars().count() <= 36,
        "{text}"
    );
    assert!(rows[3].contains("└ default ─") && rows[4..7] == ["  1 │", "    │", "  0 │"], "{text}");
    assert!(
        text.contains("Allocation of cpu over time:") && !text.contains("Allocation of memory"),
        "{text}"
    );

    let csv = dir.run(&[&compare[..], &["-o", "csv"]].concat()).stdout;
    let mut rows = csv.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let titles =
        ["name", "seconds", "pendingPods", "nodes", "nodesInUse", "requested:cpu", "allocatable:cpu"];
    assert_eq!(rows.next().unwrap()[..7], titles);
    let rows: Vec<_> = rows.collect();
    let at_5_minutes = |name| {
        rows.iter().rfind(|row| row[0] == name && row[1].parse::<f64>().unwrap() <= 300.0).unwrap()[2..7]
            .to_vec()
    };
    assert_eq!(at_5_minutes("default"), ["1", "2", "2", "4000", "8000"]);
    assert_eq!(at_5_minutes("pack.yaml"), ["0", "2", "2", "8000", "8000"]);
}

#[test]
#[ignore = "needs python3"]
fn converter_turns_a_trace_into_both_workloads() {
    let nodes = "sn,cpu_milli,memory_mib,gpu,model\na,64000,262144,2,X\nb,64000,262144,2,X\n";
    let pods = "name,cpu_milli,memory_mib,num_gpu,gpu_milli,creation_time,deletion_time,scheduled_time\n\
                early,1000,1024,1,500,10,20,10\nlate,1000,1024,1,500,86400,129700,86500\n";
    let dir = TestDir::with(&[("nodes.csv", nodes), ("pods.csv", pods)]);
    let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/examples");
    let convert = |args: &[&str], file: &str| {
        let mut python = Command::new("python3");
        python.arg(format!("{examples}/openb.py")).args(args).args(["nodes.csv", "pods.csv"]);
        dir.write(file, python.current_dir(dir.path()).output().unwrap().stdout);
    };
    for file in ["gpu_packing.yaml", "random.yaml", "best_fit.yaml"] {
        dir.write(file, std::fs::read(format!("{examples}/{file}")).unwrap());
    }

    // One of four GPUs for half of the day.
    convert(&["arrivals", "--day", "1"], "day.json");
    let day = report(&dir, "compare --configs gpu_packing.yaml --scenario day.json --seeds 1");
    assert_eq!(
        ["placed", "meanPermille:nvidia.com/gpu"].map(|it| measure(&day["configurations"][0], it)),
        [1, 125]
    );

    // Eleven halves of a GPU, of which eight fit.
    convert(&["filling"], "full.json");
    let full = report(&dir, "compare --configs random.yaml,best_fit.yaml -f full.json --seeds 1");
    for candidate in full["configurations"].as_array().unwrap() {
        let found =
            ["placed", "pending", "finalPermille:gpu.example.com devices"].map(|it| measure(candidate, it));
        assert_eq!(found, [8, 3, 1_000]);
    }
}

#[test]
#[ignore = "needs python3"]
fn converter_reads_a_table_as_spreadsheets_save_it_or_names_the_cell() {
    let nodes = "sn,cpu_milli,memory_mib,gpu\na,64000,262144,2\n";
    let convert = |nodes: &str| {
        let pods = "name,cpu_milli,memory_mib,num_gpu,gpu_milli\nweb,1000,1024,1,500\n";
        let dir = TestDir::with(&[("nodes.csv", nodes), ("pods.csv", pods)]);
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/openb.py");
        let mut python = Command::new("python3");
        python.args([script, "filling", "nodes.csv", "pods.csv"]).current_dir(dir.path());
        let done = python.output().unwrap();
        String::from_utf8([done.stdout, done.stderr].concat()).unwrap()
    };

    let clean = convert(nodes);
    assert!(clean.contains("64000m"), "{clean}");
    for (from, to) in
        [(",", ";"), (",", "\t"), (",", " , "), ("sn", "\u{feff}SN"), ("2\n", "2.0\r\n,,,\n \n")]
    {
        assert_eq!(convert(&nodes.replace(from, to)), clean, "{to:?}");
    }
    for (from, to, message) in [
        ("64000", "64.000", "nodes.csv:2: cpu_milli: '64.000'"),
        ("64000", "", "nodes.csv:2: cpu_milli: ''"),
        ("2\n", "2\nTotal,64000,262144,2\n", "nodes.csv:3: sn: 'Total'"),
    ] {
        assert!(convert(&nodes.replace(from, to)).starts_with(message), "{message}");
    }
}
