//! Checks on the golden clusters that the allow list and the pseudonyms of a dump change no decision.

use serde_json::Value;

use schedscope_api::dump::{Additions, ClusterDump, ObjectList, ResourceType, retain_allowed_fields};
use schedscope_api::manifest::{Source, unstructured};
use schedscope_recording::redact_dump;

use super::archive;
use crate::support::process::Command;
use crate::support::sweep::Sweep;

/// A pod, its state and its node.
type Placement = (usize, String, Option<usize>);

/// Schedules the objects until the scheduler is idle, and returns the report.
fn run(items: &[String], gates: &str) -> Value {
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
    std::fs::write(file.path(), items.join("\n")).unwrap();
    let output = Command::schedscope()
        .args(["run", "-o", "json", "--feature-gates", gates.trim(), "-f"])
        .arg(file.path())
        .output()
        .unwrap();
    serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", String::from_utf8_lossy(&output.stderr)))
}

/// Returns the state and node of each pod, and the victims, with each name replaced by the index of its object.
fn decisions(items: &[String], gates: &str) -> (Vec<Placement>, Vec<usize>) {
    let objects: Vec<Value> = items.iter().map(|item| serde_json::from_str(item).unwrap()).collect();
    let index = |kind: &str, key: &Value| {
        let (namespace, name) = key.as_str()?.split_once('/').unwrap_or(("default", key.as_str()?));
        objects.iter().position(|object| {
            let metadata = &object["metadata"];
            object["kind"] == kind
                && metadata["name"] == name
                && metadata["namespace"].as_str().unwrap_or("default") == namespace
        })
    };
    let report = run(items, gates);
    let pods = report["pods"].as_array().unwrap().iter();
    let mut pods: Vec<_> = pods
        .filter_map(|pod| {
            Some((index("Pod", &pod["pod"])?, pod["state"].to_string(), index("Node", &pod["node"])))
        })
        .collect();
    let mut victims: Vec<_> =
        report["evicted"].as_array().unwrap().iter().filter_map(|pod| index("Pod", pod)).collect();
    pods.sort();
    victims.sort_unstable();
    (pods, victims)
}

#[test]
#[ignore = "slow"]
fn reduced_and_redacted_clusters_get_the_same_decisions() {
    let sweep = Sweep::one_in(10);
    let mut cases = archive::read_packed("decide.tar.zst");
    cases.extend(archive::read_packed("storage.tar.zst"));
    let (mut mismatches, mut n_pods) = (Vec::new(), 0);
    for (name, files) in sweep.select(cases.iter().filter(|(name, _)| !name.starts_with("big")).step_by(2)) {
        let sources = ["cluster.yaml", "pending.yaml"]
            .map(|file| Source { name: file.to_owned(), text: files.get(file).cloned().unwrap_or_default() });
        let objects: Vec<Value> = unstructured(&sources).collect();
        // An input without nodes is rejected.
        if objects.iter().all(|object| object["kind"] != "Node") {
            continue;
        }
        let reduce = |object: &Value| {
            let [version, kind] = ["apiVersion", "kind"].map(|field| object[field].as_str().unwrap());
            retain_allowed_fields(version, kind, object.clone(), Additions::default()).to_string()
        };
        let items = objects.iter().map(reduce).collect();
        let lists = vec![ObjectList { resource: ResourceType::new("v1", "", ""), items }];
        let dump = ClusterDump { lists, ..ClusterDump::default() };
        let gates = files.get("gates").map_or("", String::as_str);
        let expected = decisions(&objects.iter().map(Value::to_string).collect::<Vec<_>>(), gates);
        n_pods += expected.0.len();
        for (form, dump) in [("reduced", &dump), ("redacted", &redact_dump(&dump, &[]).unwrap())] {
            let found = decisions(&dump.lists[0].items, gates);
            if found != expected {
                mismatches.push(format!("{name}, {form}: {found:?}, expected {expected:?}"));
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
    assert!(n_pods > sweep.scale(1000), "{n_pods}");
}
