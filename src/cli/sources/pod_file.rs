//! Adds the pod or the workload of `--pod FILE` to a cluster, as the subject of an analysis.

use std::path::Path;

use anyhow::{Context as _, bail};
use schedscope_analysis::subject::Resolution;
use schedscope_analysis::wording::first_and_more;
use schedscope_api::workloads::{ControllerObject, Workload};
use schedscope_api::{Kind, NamespacedName, Object};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::variation::Variation;

use crate::cli::output::print_notice;

/// Maximum number of candidates that an error lists.
const MAX_LISTED: usize = 5;

/// Adds the only pod of a manifest, or else a pod of its only workload, along with its other objects.
pub(crate) fn add(sandbox: &mut Sandbox, path: &Path) -> anyhow::Result<Resolution> {
    let file = path.display();
    let mut loaded = sandbox.load_manifest(&schedscope_input::read_file(path)?)?;
    if loaded.controller_object_errors.total > 0 {
        return Err(loaded.controller_object_errors.into());
    }

    let pods = loaded.objects.iter().filter(|object| object.kind() == Kind::Pod);
    let pods: Vec<NamespacedName> = pods.map(Object::key).collect();
    let workloads = loaded.controller_objects.iter().filter_map(|object| match object {
        ControllerObject::Workload(workload) => Some(Workload::clone(workload)),
        ControllerObject::NodeGroup(_) => None,
    });
    let mut workloads: Vec<Workload> = workloads.collect();

    match (pods.as_slice(), workloads.as_slice()) {
        ([key], _) if sandbox.api().objects().pods.contains_key(key) => {
            bail!("{file}: pod {key} already exists; omit --pod and specify its name");
        }
        ([_], _) => workloads.clear(),
        ([], [workload]) => {
            // Only one pod of the workload is created, and an existing version of it stays as it is.
            let is_subject =
                |kind: &str, key: NamespacedName| kind == workload.kind_name() && key == workload.key();
            loaded.objects.retain(|object| !is_subject(object.kind().as_str(), object.key()));
            loaded.controller_objects.retain(|object| matches!(object, ControllerObject::NodeGroup(_)));
        }
        ([], []) if !loaded.inventory.not_simulated.is_empty() => {
            let kinds = first_and_more(loaded.inventory.not_simulated.keys(), MAX_LISTED);
            bail!("{file}: {kinds} is not simulated; pass one of the pods or workloads that it creates");
        }
        ([], []) => bail!("{file}: expected one pod or workload, found none"),
        _ => {
            let pods = pods.iter().map(|key| format!("pod/{}", key.name));
            let names: Vec<String> = pods.chain(workloads.iter().map(Workload::label)).collect();
            bail!(
                "{file}: expected one pod or workload, found {}; load the file with -f and specify one of them",
                first_and_more(names.iter(), MAX_LISTED)
            );
        }
    }

    *sandbox = sandbox.clone().with_prediction(Variation::default());
    for line in sandbox.apply_manifest(loaded)?.omissions() {
        print_notice(&line);
    }

    Ok(match workloads.pop() {
        Some(workload) => Resolution::of_template(sandbox, workload)?,
        None => {
            Resolution::of_manifest(sandbox, pods.into_iter().next().context("the manifest has no pod")?)?
        }
    })
}
