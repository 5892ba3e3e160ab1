//! Tests of NodeVolumeLimits.

use std::collections::BTreeSet;

use super::*;
use crate::framework::{Code, QueueingHint};
use crate::plugins::fixtures::{filter_in, hint, manifest, object, pod, pod_object};
use schedscope_api::{Kind, Rng};

const DRIVER: &str = "csi.example.com";
const FITS: Status = Status::SUCCESS;

/// Returns a pod with the given volume sources. The volume names are generated.
fn with_volumes(name: &str, extra: &str, volumes: &[&str]) -> String {
    let volumes: Vec<String> =
        volumes.iter().enumerate().map(|(i, volume)| format!("{{name: v{i}, {volume}}}")).collect();
    format!(
        "{{kind: Pod, apiVersion: v1, metadata: {{name: {name}, namespace: shop, uid: {name}}}, spec: {{{extra}volumes: [{}]}}}}",
        volumes.join(", ")
    )
}

fn new_pod(volumes: &[&str]) -> String {
    with_volumes("new", "", volumes)
}

fn on_node(name: &str, volumes: &[&str]) -> String {
    with_volumes(name, "nodeName: n1, ", volumes)
}

fn claim_source(name: &str) -> String {
    format!("persistentVolumeClaim: {{claimName: {name}}}")
}

fn claim(name: &str, spec: &str) -> String {
    manifest(
        Kind::PersistentVolumeClaim,
        &format!("name: {name}, namespace: shop"),
        &format!("spec: {{{spec}}}"),
    )
}

/// Returns a claim and the CSI volume that it is bound to, both named `name`.
fn bound(name: &str) -> [String; 2] {
    let spec = format!("spec: {{csi: {{driver: {DRIVER}, volumeHandle: h-{name}}}}}");
    let volume = manifest(Kind::PersistentVolume, &format!("name: {name}"), &spec);
    [claim(name, &format!("volumeName: {name}")), volume]
}

/// Returns an unbound claim and its StorageClass with the given provisioner.
fn unbound(name: &str, provisioner: &str) -> [String; 2] {
    let class =
        manifest(Kind::StorageClass, &format!("name: c-{name}"), &format!("provisioner: {provisioner}"));
    [claim(name, &format!("storageClassName: c-{name}")), class]
}

fn attachment(name: &str, attacher: &str, source: &str) -> String {
    format!(
        "{{kind: VolumeAttachment, apiVersion: storage.k8s.io/v1, metadata: {{name: {name}}}, spec: {{attacher: '{attacher}', nodeName: n1, source: {{{source}}}}}}}"
    )
}

fn node() -> String {
    "{kind: Node, apiVersion: v1, metadata: {name: n1}}".to_owned()
}

/// Returns the node and its `CSINode`. Each entry of `limits` is a driver name and its extra YAML fields.
fn node_with(limits: &[(&str, &str)]) -> Vec<String> {
    let drivers: Vec<String> =
        limits.iter().map(|(name, count)| format!("{{name: {name}, nodeID: n1{count}}}")).collect();
    let spec = format!("spec: {{drivers: [{}]}}", drivers.join(", "));
    vec![node(), manifest(Kind::CSINode, "name: n1", &spec)]
}

fn limited(driver: &str, count: u32) -> Vec<String> {
    node_with(&[(driver, &format!(", allocatable: {{count: {count}}}"))])
}

fn status_with(plugin: NodeVolumeLimits, objects: &[String], pod: &str) -> Status {
    filter_in(&plugin, &objects.join("\n---\n"), pod).unwrap().remove(0)
}

fn result(objects: &[String], pod: &str) -> Status {
    status_with(NodeVolumeLimits::default(), objects, pod)
}

fn exceeded() -> Status {
    Status::unschedulable("node(s) exceed max volume count")
}

#[test]
fn volumes_that_do_not_count_skip_the_plugin() {
    for volume in ["emptyDir: {}", "hostPath: {path: /x}", "csi: {driver: d}", "rbd: {image: i}"] {
        let result = filter_in(&NodeVolumeLimits::default(), &node(), &new_pod(&[volume]));
        assert_eq!(result, Err(Status::skip()), "{volume}");
    }
}

#[test]
fn node_accepts_volumes_up_to_the_csi_node_limit() {
    let (old, new) = (bound("old"), bound("new"));
    let objects = |count| {
        [limited(DRIVER, count), vec![on_node("p", &[&claim_source("old")])], old.to_vec(), new.to_vec()]
            .concat()
    };
    let pod = new_pod(&[&claim_source("new")]);
    assert_eq!(result(&objects(2), &pod), FITS);
    assert_eq!(result(&objects(1), &pod), exceeded());
    assert_eq!(
        result(&objects(1), &new_pod(&[&claim_source("old")])),
        FITS,
        "the volume is already on the node"
    );
    assert_eq!(
        result(&objects(2), &new_pod(&[&claim_source("new"), &claim_source("new")])),
        FITS,
        "it counts once"
    );
    assert_eq!(result(&objects(0), &pod), exceeded(), "0 is a limit");
}

#[test]
fn missing_limit_means_unlimited() {
    let all = |nodes: Vec<String>| [nodes, bound("new").to_vec()].concat();
    let pod = new_pod(&[&claim_source("new")]);
    assert_eq!(result(&all(vec![node()]), &pod), FITS, "no CSINode");
    assert_eq!(result(&all(node_with(&[])), &pod), FITS, "no driver");
    assert_eq!(result(&all(node_with(&[(DRIVER, "")])), &pod), FITS, "no allocatable");
    assert_eq!(result(&all(node_with(&[(DRIVER, ", allocatable: {}")])), &pod), FITS, "no count");
    assert_eq!(result(&all(limited("other.example.com", 0)), &pod), FITS);
}

#[test]
fn an_unbound_claim_counts_for_the_provisioner_of_its_class() {
    let pod = new_pod(&[&claim_source("new")]);
    let run = |provisioner: &str, driver: &str| {
        result(&[limited(driver, 0), unbound("new", provisioner).to_vec()].concat(), &pod)
    };
    assert_eq!(run(DRIVER, DRIVER), exceeded());
    assert_eq!(run("kubernetes.io/aws-ebs", "ebs.csi.aws.com"), exceeded(), "the plugin is migrated");
    assert_eq!(
        run("kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com"),
        FITS,
        "the plugin is not migrated"
    );
    assert_eq!(run("kubernetes.io/azure-file", "file.csi.azure.com"), FITS);
    let without_class = [limited(DRIVER, 0), vec![unbound("new", DRIVER)[0].clone()]].concat();
    assert_eq!(result(&without_class, &pod), FITS, "the class does not exist");
}

#[test]
fn in_tree_volumes_count_for_their_csi_driver_if_a_csi_node_exists() {
    let pod = new_pod(&["awsElasticBlockStore: {volumeID: 'aws://a/vol-1'}"]);
    let driver = "ebs.csi.aws.com";
    assert_eq!(result(&limited(driver, 0), &pod), exceeded());
    assert_eq!(result(&[node()], &pod), FITS);
    let used = on_node("p", &["awsElasticBlockStore: {volumeID: vol-1}"]);
    assert_eq!(result(&[limited(driver, 1), vec![used]].concat(), &pod), FITS, "one volume, two spellings");
    assert_eq!(
        result(&limited(driver, 9), &new_pod(&["awsElasticBlockStore: {volumeID: 'aws:///x'}"])),
        Status::error(
            "converting volume(v0) from inline to csi: failed to translate Kubernetes ID to EBS Volume ID Invalid format for AWS volume (aws:///x)"
        )
    );
    let in_tree = "{kind: PersistentVolume, apiVersion: v1, metadata: {name: new}, spec: {portworxVolume: {volumeID: p}}}";
    let objects =
        [limited("pxd.portworx.com", 0), vec![bound("new")[0].clone(), in_tree.to_owned()]].concat();
    assert_eq!(result(&objects, &new_pod(&[&claim_source("new")])), exceeded());
}

#[test]
fn attached_volumes_count_even_if_no_pod_uses_them() {
    let with = |attachments: &[String], pods: &[String]| {
        let objects = [&limited(DRIVER, 1)[..], &bound("old"), &bound("new"), attachments, pods];
        result(&objects.concat(), &new_pod(&[&claim_source("new")]))
    };
    let old = attachment("a", DRIVER, "persistentVolumeName: old");
    assert_eq!(with(std::slice::from_ref(&old), &[]), exceeded());
    assert_eq!(with(&[attachment("a", "", "persistentVolumeName: old")], &[]), FITS);
    assert_eq!(with(&[attachment("a", DRIVER, "")], &[]), FITS);
    assert_eq!(with(&[attachment("a", DRIVER, "persistentVolumeName: lost")], &[]), FITS);
    assert_eq!(with(&[old.replace("nodeName: n1", "nodeName: m1")], &[]), FITS);
    let incoming = attachment("a", DRIVER, "persistentVolumeName: new");
    assert_eq!(with(std::slice::from_ref(&incoming), &[]), exceeded(), "it counts as attached and as new");
    assert_eq!(
        with(&[incoming], &[on_node("p", &[&claim_source("new")])]),
        FITS,
        "a pod on the node uses it"
    );
}

#[test]
fn only_the_claims_of_the_incoming_pod_must_exist() {
    let objects =
        [limited(DRIVER, 1), bound("new").to_vec(), vec![on_node("p", &[&claim_source("lost")])]].concat();
    assert_eq!(result(&objects, &new_pod(&[&claim_source("new")])), FITS);
    assert_eq!(
        result(&objects, &new_pod(&[&claim_source("lost")])),
        Status::unresolvable("looking up PVC shop/lost: persistentvolumeclaim \"lost\" not found")
    );
    assert_eq!(
        result(&objects, &new_pod(&["persistentVolumeClaim: {claimName: ''}"])),
        Status::error("PersistentVolumeClaim had no name")
    );
}

#[test]
fn ephemeral_claim_must_be_owned_by_the_pod() {
    let claim = |owner: &str| {
        let [claim, volume] = bound("new-v0");
        let owner = format!("ownerReferences: [{{kind: Pod, name: new, uid: {owner}, controller: true}}], ");
        vec![claim.replace("metadata: {", &format!("metadata: {{{owner}")), volume]
    };
    let pod = new_pod(&["ephemeral: {}"]);
    assert_eq!(result(&[limited(DRIVER, 0), claim("new")].concat(), &pod), exceeded());
    assert_eq!(
        result(&[limited(DRIVER, 0), claim("other")].concat(), &pod),
        Status::error("PVC shop/new-v0 was not created for pod shop/new (pod is not owner)")
    );
    assert_eq!(result(&limited(DRIVER, 0), &pod).code(), Code::UnschedulableAndUnresolvable);
}

/// KEP-5030.
#[test]
fn missing_required_driver_is_rejected_if_the_feature_gate_is_on() {
    let driver =
        |spec: &str| manifest(Kind::CSIDriver, &format!("name: {DRIVER}"), &format!("spec: {{{spec}}}"));
    let required = driver("preventPodSchedulingIfMissing: true");
    let gated = NodeVolumeLimits { needs_driver: true, ..NodeVolumeLimits::default() };
    let pod = new_pod(&[&claim_source("new")]);
    let run = |plugin, nodes: Vec<String>, driver: &str| {
        status_with(plugin, &[nodes, bound("new").to_vec(), vec![driver.to_owned()]].concat(), &pod)
    };
    let missing = Status::unschedulable("csi.example.com CSI driver is not installed on the node");
    assert_eq!(run(gated, vec![node()], &required), missing);
    assert_eq!(run(gated, node_with(&[]), &required), missing);
    assert_eq!(run(gated, node_with(&[(DRIVER, "")]), &required), FITS);
    assert_eq!(run(gated, node_with(&[]), &driver("")), FITS);
    assert_eq!(run(NodeVolumeLimits::default(), node_with(&[]), &required), FITS);
}

const QUEUE: Result<QueueingHint, String> = Ok(QueueingHint::Queue);
const SKIP: Result<QueueingHint, String> = Ok(QueueingHint::QueueSkip);

#[test]
fn deleting_an_assigned_pod_with_a_counted_volume_requeues_the_pod() {
    let waiting = pod(&new_pod(&[&claim_source("data")]));
    let deleted = |volume: &str, extra: &str| {
        let old = pod_object(&with_volumes("p", extra, &[volume]));
        hint(&NodeVolumeLimits::default(), 2, &waiting, Some(&old), None)
    };
    assert_eq!(deleted("azureDisk: {diskName: d}", "nodeName: n1, "), QUEUE);
    assert_eq!(deleted("azureDisk: {diskName: d}", ""), SKIP);
    assert_eq!(deleted("emptyDir: {}", "nodeName: n1, "), SKIP);
}

#[test]
fn increasing_the_limit_of_any_driver_requeues_the_pod() {
    let waiting = pod(&new_pod(&[&claim_source("data")]));
    let updated = |old: &[(&str, &str)], new: &[(&str, &str)]| {
        let (old, new) = (object(&node_with(old)[1]), object(&node_with(new)[1]));
        hint(&NodeVolumeLimits::default(), 1, &waiting, Some(&old), Some(&new))
    };
    let (one, two) = (", allocatable: {count: 1}", ", allocatable: {count: 2}");
    assert_eq!(updated(&[(DRIVER, one)], &[(DRIVER, two)]), QUEUE);
    assert_eq!(updated(&[(DRIVER, two)], &[(DRIVER, one)]), SKIP);
    assert_eq!(updated(&[(DRIVER, two)], &[(DRIVER, two)]), SKIP);
    assert_eq!(updated(&[], &[("other.example.com", one)]), QUEUE, "a new driver");
    assert_eq!(updated(&[(DRIVER, one)], &[(DRIVER, "")]), SKIP, "no limit counts as 0");
}

#[test]
fn adding_a_claim_of_the_pod_requeues_it() {
    let waiting = pod(&new_pod(&[&claim_source("data"), "ephemeral: {}"]));
    let added =
        |name: &str| hint(&NodeVolumeLimits::default(), 3, &waiting, None, Some(&object(&bound(name)[0])));
    assert_eq!(added("data"), QUEUE);
    assert_eq!(added("new-v1"), QUEUE);
    assert_eq!(added("new-v0"), SKIP);
}

#[test]
fn deleting_an_attachment_requeues_pods_with_claims_or_disks_of_its_driver() {
    let deleted = |volume: &str| {
        let old = object(&attachment("a", "ebs.csi.aws.com", ""));
        hint(&NodeVolumeLimits::default(), 4, &pod(&new_pod(&[volume])), Some(&old), None)
    };
    assert_eq!(deleted(&claim_source("any")), QUEUE);
    assert_eq!(deleted("awsElasticBlockStore: {volumeID: vol-1}"), QUEUE);
    assert_eq!(deleted("gcePersistentDisk: {pdName: d}"), SKIP);
    assert_eq!(deleted("ephemeral: {}"), SKIP);
    assert_eq!(
        deleted("azureDisk: {diskName: d, kind: Shared}"),
        Err("converting volume(v0) from inline to csi: kind(Shared) is not supported in csi migration"
            .to_owned())
    );
}

/// After each kind of relevant change, the cached usage equals a fresh computation. Unrelated changes keep
/// the cache entry.
#[test]
fn cached_usage_is_invalidated_by_every_relevant_change() {
    let pods = [on_node("p", &[&claim_source("data"), &claim_source("late"), &claim_source("lost")])];
    let objects = [limited(DRIVER, 3), pods.to_vec()].concat().join("\n---\n");
    let mut fixture = super::super::fixtures::fixture_from(&objects);
    NodeVolumeLimits::default().add_states(&mut fixture.states);
    for object in fixture.objects.iter() {
        fixture.states.object_changed(&fixture.objects, None, Some(&object));
    }
    let mut node = NodeInfo::clone(&fixture.snapshot.list()[0]);
    let run = |fixture: &crate::framework::testing::HandleFixture, node: &NodeInfo| {
        let cached = node_usage(&fixture.handle(), node, false);
        let attachments =
            fixture.states.read(|cache: &UsageCache| cache.attachments.clone()).unwrap_or_default();
        assert_eq!(*cached, NodeUsage::of(node, &fixture.objects, &attachments, false));
        assert!(Arc::ptr_eq(&cached, &node_usage(&fixture.handle(), node, false)), "the usage is cached");
        cached
    };
    let names = |cached: &NodeUsage| {
        let used: Vec<String> = cached.used.clone().unwrap_or_default().into_keys().collect();
        let attached: Vec<String> = cached.attached.keys().cloned().collect();
        (used, attached)
    };
    let list =
        |names: &[&str]| -> Vec<String> { names.iter().map(|name| format!("{DRIVER}/{name}")).collect() };
    assert_eq!(names(&run(&fixture, &node)), (list(&[]), list(&[])));
    fixture.put(object(&bound("data")[0]));
    assert_eq!(names(&run(&fixture, &node)), (list(&[]), list(&[])), "a claim, and no volume yet");
    fixture.put(object(&bound("data")[1]));
    assert_eq!(names(&run(&fixture, &node)), (list(&["h-data"]), list(&[])), "the volume");
    fixture.put(object(&unbound("late", DRIVER)[0]));
    assert_eq!(names(&run(&fixture, &node)), (list(&["h-data"]), list(&[])), "a missing class");
    fixture.put(object(&unbound("late", DRIVER)[1]));
    assert_eq!(names(&run(&fixture, &node)).0, list(&["<claim>-shop/late", "h-data"]), "the class");
    fixture.put(object(&attachment("a", DRIVER, "persistentVolumeName: other")));
    assert_eq!(names(&run(&fixture, &node)).1, list(&[]), "an attachment of a missing volume");
    fixture.put(object(&bound("other")[1]));
    assert_eq!(names(&run(&fixture, &node)).1, list(&["h-other"]), "the attached volume");
    let before = run(&fixture, &node);
    fixture.put(object(&bound("unrelated")[0]));
    fixture.put(object(&bound("unrelated")[1]));
    assert!(Arc::ptr_eq(&before, &run(&fixture, &node)), "claims and volumes of others do not matter");
    fixture.put(object(&claim("data", "volumeName: other")));
    assert_eq!(names(&run(&fixture, &node)), (list(&["<claim>-shop/late", "h-other"]), list(&[])));
    fixture.put(object(&bound("lost")[0]));
    fixture.put(object(&bound("lost")[1]));
    assert_eq!(names(&run(&fixture, &node)).0, list(&["<claim>-shop/late", "h-lost", "h-other"]));
    fixture.remove(Kind::PersistentVolumeClaim, &NamespacedName::new("shop", "lost"));
    fixture.remove(Kind::VolumeAttachment, &NamespacedName::cluster("a"));
    assert_eq!(names(&run(&fixture, &node)).0, list(&["<claim>-shop/late", "h-other"]));
    fixture.put(object(&limited(DRIVER, 1)[1]));
    assert_eq!(run(&fixture, &node).limits.get(&Str::from(DRIVER)), Some(&1));
    let pod = Arc::clone(&node.pods()[0]);
    node.remove_pod(&pod.pod);
    assert_eq!(names(&run(&fixture, &node)).0, list(&[]), "the pod was removed");
    node.add_pod(pod);
    assert_eq!(names(&run(&fixture, &node)).0, list(&["<claim>-shop/late", "h-other"]));
    fixture.remove(Kind::CSINode, &NamespacedName::cluster("n1"));
    assert_eq!(names(&run(&fixture, &node)).0, list(&[]), "volumes are not counted without limits");
}

/// Returns up to `max` volume sources, of which a few are inline, ephemeral or invalid.
fn random_volumes(rng: &mut Rng, max: usize) -> Vec<String> {
    let source = |rng: &mut Rng| match rng.below(24) {
        0 => format!("gcePersistentDisk: {{pdName: disk-{}}}", rng.below(3)),
        1 => "ephemeral: {volumeClaimTemplate: {spec: {}}}".to_owned(),
        2 => "persistentVolumeClaim: {}".to_owned(),
        3 => "emptyDir: {}".to_owned(),
        4 => claim_source("unbound"),
        _ => claim_source(&format!("data-{}", rng.below(8))),
    };
    (0..rng.below(max + 1)).map(|_| source(rng)).collect()
}

/// Returns a node with a pod, some attachments and, mostly, limits of at least `lowest`.
fn random_node(rng: &mut Rng, number: usize, lowest: usize) -> Vec<String> {
    let mut count = || format!(", allocatable: {{count: {}}}", lowest + rng.below(2));
    let mut objects = node_with(&[(DRIVER, &count()), ("pd.csi.storage.gke.io", &count())]);
    if rng.below(8) == 0 {
        objects.pop();
    }

    let volumes = random_volumes(rng, 4);
    objects.push(on_node(&format!("old-{number}"), &Vec::from_iter(volumes.iter().map(String::as_str))));
    for index in 0..rng.below(4) {
        let source = format!("persistentVolumeName: data-{}", rng.below(8));
        objects.push(attachment(&format!("a-{number}-{index}"), DRIVER, &source));
    }
    objects.iter().map(|object| object.replace("n1", &format!("node-{number}"))).collect()
}

#[test]
fn a_batch_skips_only_nodes_that_pass() {
    let mut codes = BTreeSet::new();
    for seed in 0..60 {
        let rng = &mut Rng::new(seed);
        let lowest = rng.below(7);
        let mut objects = Vec::from_iter((0..8).flat_map(|n| bound(&format!("data-{n}"))));
        objects.extend(unbound("unbound", "other.example.com"));
        objects.extend((0..6).flat_map(|number| random_node(rng, number, lowest)));

        let volumes = random_volumes(rng, 3);
        let pod = new_pod(&Vec::from_iter(volumes.iter().map(String::as_str)));
        // `filter_in` compares the batch with Filter on each node.
        let statuses = filter_in(&NodeVolumeLimits::default(), &objects.join("\n---\n"), &pod);
        codes.extend(statuses.unwrap_or_default().iter().map(Status::code));
    }
    assert!(
        [Code::Success, Code::Unschedulable, Code::Error].iter().all(|it| codes.contains(it)),
        "{codes:?}"
    );
}

#[test]
fn the_lowest_limit_follows_the_csi_nodes() {
    let [three, five] = [3, 5].map(|count| object(&limited(DRIVER, count)[1]));
    let mut counts = limits::LimitCounts::default();
    let mut lowest_after = |old, new| {
        counts.changed(old, new);
        assert_eq!(counts.lowest(&"a.example.com".into()), None);
        counts.lowest(&DRIVER.into())
    };

    assert_eq!(lowest_after(None, Some(&three)), Some(3));
    assert_eq!(lowest_after(None, Some(&three)), Some(3));
    assert_eq!(lowest_after(Some(&three), Some(&five)), Some(3));
    assert_eq!(lowest_after(Some(&three), None), Some(5));
    assert_eq!(lowest_after(Some(&five), None), None);
}
