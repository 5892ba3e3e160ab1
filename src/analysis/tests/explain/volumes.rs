//! Tests for explanations of the volume plugins.

use schedscope_analysis::traces;
use schedscope_analysis::traces::ResultPhase;
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_scheduler::framework::Code;

use crate::support::first_cycle;

fn volume(name: &str, size: &str, host: &str) -> String {
    format!(
        "apiVersion: v1\nkind: PersistentVolume\nmetadata: {{name: {name}}}\nspec: {{capacity: {{storage: {size}}}, \
         accessModes: [ReadWriteOnce], storageClassName: local, local: {{path: /data}}, nodeAffinity: {{required: \
         {{nodeSelectorTerms: [{{matchExpressions: [{{key: kubernetes.io/hostname, operator: In, values: [{host}]}}]}}]}}}}}}\n\
         status: {{phase: Available}}\n---\n"
    )
}

const CLAIM: &str = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: local}\n\
    provisioner: kubernetes.io/no-provisioner\nvolumeBindingMode: WaitForFirstConsumer\n---\n\
    apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: {storageClassName: local, \
    accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}\n---\n";

#[test]
fn volume_binding_result_lists_candidates_and_why_each_was_not_chosen() {
    let claims = ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]";
    let trace = &first_cycle(&[
        node("a-1", "4"),
        node("b-1", "4"),
        volume("disk-1", "4Gi", "a-1"),
        volume("disk-2", "8Gi", "a-1"),
        volume("disk-3", "6Gi", "a-1"),
        volume("disk-4", "1Gi", "b-1"),
        CLAIM.to_owned(),
        pod("web", "1", "", claims),
    ]);
    let result = |node: &str| traces::plugin_result(trace, ResultPhase::Filter, node, "VolumeBinding");
    assert_eq!(
        result("a-1").arithmetic,
        [
            "default/data gets disk-3.",
            "  disk-3 (6Gi) is selected",
            "  disk-2 (8Gi) matches, but is not the smallest match",
            "  disk-1 (4Gi) has 4Gi, the claim requests 5Gi",
            "  disk-4 (1Gi) has 1Gi, the claim requests 5Gi",
        ]
    );
    let rejected = result("b-1");
    assert_eq!(rejected.code, Some(Code::UnschedulableAndUnresolvable));
    assert_eq!(
        rejected.text(),
        "VolumeBinding returned UnschedulableAndUnresolvable: node(s) didn't find available persistent volumes to \
         bind. Preemption cannot help."
    );
    assert_eq!(
        rejected.arithmetic[..2],
        [
            "default/data gets no volume: no volume of its class matches, and the class has no provisioner.",
            "  disk-2 (8Gi) is not accessible from this node",
        ]
    );
}

fn zoned(name: &str, zone: &str) -> String {
    let label =
        if zone.is_empty() { String::new() } else { format!("topology.kubernetes.io/zone: {zone}, ") };
    node(name, "4").replace("labels: {", &format!("labels: {{{label}"))
}

/// Returns a CSI PersistentVolume with `labels` and a claim bound to it.
fn bound(claim: &str, mode: &str, labels: &str) -> String {
    format!(
        "apiVersion: v1\nkind: PersistentVolume\nmetadata: {{name: pv-{claim}, labels: {{{labels}}}}}\nspec: {{capacity: \
         {{storage: 5Gi}}, accessModes: [{mode}], csi: {{driver: disk.example.com, volumeHandle: h-{claim}}}, claimRef: \
         {{name: {claim}, namespace: default, kind: PersistentVolumeClaim}}}}\nstatus: {{phase: Bound}}\n---\n\
         apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: {claim}, annotations: \
         {{pv.kubernetes.io/bind-completed: 'yes'}}}}\nspec: {{volumeName: pv-{claim}, accessModes: [{mode}], resources: \
         {{requests: {{storage: 5Gi}}}}}}\nstatus: {{phase: Bound}}\n---\n"
    )
}

fn claiming(claims: &[&str]) -> String {
    let volumes: Vec<String> = claims
        .iter()
        .map(|claim| format!("{{name: v-{claim}, persistentVolumeClaim: {{claimName: {claim}}}}}"))
        .collect();
    format!(", volumes: [{}]", volumes.join(", "))
}

/// Runs one cycle and returns the status code and detail lines of the plugin's Filter result for each node.
fn results(objects: &[String], plugin: &str, nodes: &[&str]) -> Vec<(Option<Code>, Vec<String>)> {
    let trace = &first_cycle(objects);
    let result = |node: &&str| {
        let result = traces::plugin_result(trace, ResultPhase::Filter, node, plugin);
        (result.code, result.arithmetic)
    };
    nodes.iter().map(result).collect()
}

#[test]
fn volume_zone_result_compares_volume_and_node_labels() {
    let objects = [
        zoned("a-1", "a"),
        zoned("b-1", "b"),
        zoned("c-1", ""),
        node("d-1", "4").replace("labels: {", "labels: {topology.kubernetes.io/region: r, "),
        bound("data", "ReadWriteOnce", "topology.kubernetes.io/zone: a__c"),
        bound("logs", "ReadWriteOnce", "failure-domain.beta.kubernetes.io/zone: a"),
        pod("web", "1", "", &claiming(&["data", "logs"])),
    ];
    let line = |claim: &str, key: &str, required: &str, found: &str| {
        format!("Claim default/{claim}, volume pv-{claim}: {key} must be {required}; {found}.")
    };
    let (zone, old) = ("topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone");
    let lines =
        |data: &str, logs: &str| vec![line("data", zone, "a or c", data), line("logs", old, "a", logs)];
    let rejected = Some(Code::UnschedulableAndUnresolvable);
    let missing = "the node does not have that label";
    assert_eq!(
        results(&objects, "VolumeZone", &["a-1", "b-1", "c-1", "d-1"]),
        [
            (Some(Code::Success), lines("the node has a", "the node has topology.kubernetes.io/zone=a")),
            (rejected, lines("the node has b", "the node has topology.kubernetes.io/zone=b")),
            (
                Some(Code::Success),
                vec!["The node has no zone or region label, so any volume matches.".to_owned()]
            ),
            (rejected, lines(missing, missing)),
        ]
    );
}

#[test]
fn node_volume_limits_result_sums_volumes_per_driver() {
    let csi_node = |name: &str, count: &str| {
        format!(
            "apiVersion: storage.k8s.io/v1\nkind: CSINode\nmetadata: {{name: {name}}}\nspec: {{drivers: [{{name: \
             disk.example.com, nodeID: {name}{count}}}]}}\n---\n"
        )
    };
    let attached = "apiVersion: storage.k8s.io/v1\nkind: VolumeAttachment\nmetadata: {name: at}\nspec: {attacher: \
                    disk.example.com, nodeName: a-1, source: {persistentVolumeName: pv-other}}\nstatus: {attached: \
                    true}\n---\n";
    let objects = [
        node("a-1", "4"),
        node("b-1", "4"),
        node("c-1", "4"),
        csi_node("a-1", ", allocatable: {count: 3}"),
        csi_node("b-1", ", allocatable: {count: 3}"),
        csi_node("c-1", ""),
        bound("data", "ReadWriteMany", ""),
        bound("logs", "ReadWriteMany", ""),
        bound("shared", "ReadWriteMany", ""),
        bound("other", "ReadWriteMany", ""),
        attached.to_owned(),
        pod("old", "1", "", &format!(", nodeName: a-1{}", claiming(&["shared"]))),
        pod("web", "1", "", &claiming(&["data", "logs", "shared"])),
    ];
    let allows = |node: &str| format!("the limit of CSINode {node}");
    let new = |handle: &str| format!("  new: h-{handle}");
    let results = results(&objects, "NodeVolumeLimits", &["a-1", "b-1", "c-1"]);
    assert_eq!(
        results[0],
        (
            Some(Code::Unschedulable),
            vec![
                format!("disk.example.com: 1 in use + 1 other attached + 2 new = 4 > 3, {}", allows("a-1")),
                "  1 volume of the pod already in use on the node".to_owned(),
                new("data"),
                new("logs"),
            ]
        )
    );
    assert_eq!(
        results[1],
        (
            Some(Code::Success),
            vec![
                format!("disk.example.com: 0 in use + 0 other attached + 3 new = 3 <= 3, {}", allows("b-1")),
                new("data"),
                new("logs"),
                new("shared"),
            ]
        )
    );
    assert_eq!(
        results[2].1,
        ["disk.example.com: CSINode c-1 sets no limit, and the pod adds 3 volumes".to_owned()]
    );
}

#[test]
fn volume_restrictions_result_names_the_pod_using_the_claim_or_disk() {
    let objects = [
        node("a-1", "4"),
        node("b-1", "4"),
        bound("data", "ReadWriteOncePod", ""),
        pod("old", "1", "", &format!(", nodeName: a-1{}", claiming(&["data"]))),
        pod("web", "1", "", &claiming(&["data"])),
    ];
    let taken = "Claim default/data is ReadWriteOncePod: pod default/old on a-1 uses it.".to_owned();
    let rejected = (Some(Code::Unschedulable), vec![taken]);
    assert_eq!(results(&objects, "VolumeRestrictions", &["a-1", "b-1"]), [rejected.clone(), rejected]);

    let disk = |more: &str| format!(", volumes: [{{name: d, rbd: {{monitors: [m], image: img{more}}}}}]");
    let objects = [
        node("a-1", "4"),
        node("b-1", "4"),
        pod("old", "1", "", &format!(", nodeName: a-1{}", disk(""))),
        pod("web", "1", "", &disk(", readOnly: true")),
    ];
    assert_eq!(
        results(&objects, "VolumeRestrictions", &["a-1", "b-1"]),
        [
            (
                Some(Code::Unschedulable),
                vec![
                    "Volume d, rbd rbd/img: pod default/old on this node uses it, and at least one mount is read-write."
                        .to_owned()
                ]
            ),
            (Some(Code::Success), Vec::new()),
        ]
    );
}

#[test]
fn unbound_immediate_claims_are_listed() {
    let claim = |name: &str, spec: &str| {
        format!(
            "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: {name}}}\nspec: {{accessModes: \
             [ReadWriteOnce], resources: {{requests: {{storage: 5Gi}}}}{spec}}}\n---\n"
        )
    };
    let class = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: fast}\nprovisioner: \
                 kubernetes.io/no-provisioner\nvolumeBindingMode: Immediate\n---\n";
    let trace = &first_cycle(&[
        node("a-1", "4"),
        class.to_owned(),
        claim("data", ", storageClassName: fast"),
        claim("logs", ", storageClassName: gone"),
        claim("none", ", storageClassName: ''"),
        claim("named", ", storageClassName: fast, volumeName: pv-9"),
        pod("web", "1", "", &claiming(&["data", "logs", "none", "named"])),
    ]);
    assert_eq!(
        traces::no_filter(trace),
        "Filter did not run: VolumeBinding ended the attempt at PreFilter: pod has unbound immediate \
         PersistentVolumeClaims. Claim default/data has no volume, and its class fast uses Immediate binding. \
         Claim default/logs has no volume, and its class gone does not exist. Claim default/none has no class and no \
         volume. Claim default/named names volume pv-9, and the binding is not complete."
    );
}
