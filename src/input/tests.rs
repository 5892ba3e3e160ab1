//! Tests loading trees, archives and the layouts of collectors, and fuzzes the readers.

use std::fs;
use std::io::{Cursor, Write as _};
use std::path::PathBuf;

use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use schedscope_api::inventory::Coverage;
use schedscope_api::manifest::LoadOptions;
use schedscope_api::{Str, Time};
use schedscope_files::InputBudget;
use zip::write::SimpleFileOptions;

use super::{LoadedInput, Progress, TrackedFile};

struct NoProgress;

impl Progress for NoProgress {
    fn position(&self) -> u64 {
        0
    }

    fn set_position(&self, _: u64) {}

    fn track(&self, file: fs::File) -> Box<dyn TrackedFile> {
        Box::new(file)
    }
}

fn no_progress(_: crate::Task<'_>, _: u64) -> Box<dyn Progress> {
    Box::new(NoProgress)
}

const NODE: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n";
const POD: &str = "apiVersion: v1\nkind: Pod\nmetadata: {name: web, namespace: shop}\nspec: {containers: [{name: c, image: i}]}\n";
const BARE_NODE: &str = r#"{"metadata": {"name": "n1", "uid": "1"}}"#;
const BARE_POD: &str =
    r#"{"metadata": {"name": "web", "namespace": "shop", "uid": "2"}, "spec": {"containers": []}}"#;
const BOTH: [&str; 2] = ["Node n1", "Pod shop/web"];
const LOG_START: &str = "==== START logs for container c of pod shop/web ====\n";
const LOG_END: &str = "==== END logs for container c of pod shop/web ====\n";

fn list(kind: &str, items: &str) -> String {
    format!("{{\"kind\": \"{kind}List\", \"apiVersion\": \"v1\", \"items\": [{items}]}}\n")
}

fn typed(kind: &str, bare: &str) -> String {
    bare.replacen('{', &format!(r#"{{"apiVersion": "v1", "kind": "{kind}", "#), 1)
}

fn tar(files: &[(&str, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.as_ref().len() as u64);
        builder.append_data(&mut header, name, bytes.as_ref()).unwrap();
    }
    builder.into_inner().unwrap()
}

fn zip(files: &[(&str, impl AsRef<[u8]>)]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in files {
        writer.start_file(*name, SimpleFileOptions::default()).unwrap();
        writer.write_all(bytes.as_ref()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

fn gzip(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes.as_ref()).unwrap();
    encoder.finish().unwrap()
}

fn zstd(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    zstd::encode_all(bytes.as_ref(), 1).unwrap()
}

fn tree(files: &[(&str, impl AsRef<[u8]>)]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, bytes) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
    directory
}

/// Loads a path with a budget of 1 MiB.
fn load(path: PathBuf, mut stdin: &[u8], is_strict: bool) -> Result<LoadedInput, String> {
    let options = LoadOptions { is_strict, seed: 1 };
    LoadedInput::read_from(&[path], options, true, &mut stdin, &InputBudget::from_mib(1), &no_progress)
        .map_err(|error| error.to_string())
}

fn load_stdin(bytes: impl AsRef<[u8]>) -> Result<LoadedInput, String> {
    load("-".into(), bytes.as_ref(), false)
}

fn load_files(files: &[(&str, &str)]) -> LoadedInput {
    load_stdin(tar(files)).unwrap()
}

fn objects(input: &LoadedInput) -> Vec<String> {
    input.loaded.objects.iter().map(|object| format!("{} {}", object.kind(), object.key())).collect()
}

fn notes(input: &LoadedInput, is_verbose: bool) -> Vec<String> {
    let notes = input.files.as_ref().unwrap().notes(is_verbose);
    notes.iter().map(|note| note.replace("standard input/", "")).collect()
}

fn namespaces(names: &[&str]) -> Coverage {
    Coverage::Namespaces(names.iter().copied().map(Str::from).collect())
}

/// Returns the same two objects in every supported container.
fn containers() -> Vec<Vec<u8>> {
    let files = [("z/pod.yaml", POD), ("app.log", "started\n"), ("a/node.yaml", NODE)];
    let text = format!("{NODE}---\n{POD}");
    vec![
        tar(&files),
        gzip(tar(&files)),
        zstd(tar(&files)),
        zip(&files),
        [tar(&[("node.yaml", NODE)]), tar(&[("pod.yaml", POD)])].concat(),
        gzip(&text),
        zstd(&text),
        [gzip(NODE), gzip(format!("---\n{POD}")), vec![0; 100]].concat(),
        gzip(tar(&[("b.zip", zip(&[("pod.yaml.gz", gzip(POD))])), ("a.tar.zst", zstd(tar(&[("n", NODE)])))])),
        text.into_bytes(),
    ]
}

#[test]
fn every_container_is_recognized_by_content_and_loaded_in_path_order() {
    for (index, bytes) in containers().iter().enumerate() {
        let directory = tree(&[("input", bytes)]);
        assert_eq!(objects(&load_stdin(bytes).unwrap()), BOTH, "{index}");
        assert_eq!(objects(&load(directory.path().join("input"), b"", true).unwrap()), BOTH, "{index}");
        assert_eq!(objects(&load(directory.path().into(), b"", true).unwrap()), BOTH, "{index}");
    }
}

#[test]
fn a_manifest_is_loaded_also_if_a_part_of_its_name_is_log() {
    let input = load_stdin(tar(&[("nodes/n1.log.example.com.yaml", NODE), ("pod.yaml", POD)])).unwrap();
    assert_eq!(objects(&input), BOTH);
}

#[test]
fn logs_do_not_count_toward_the_size_limit() {
    let log = "a line of a log, which is not kept in memory\n".repeat(100_000);
    let audit = "{\"kind\":\"Event\",\"apiVersion\":\"audit.k8s.io/v1\"}\n".repeat(50_000);
    let dump = format!("{NODE}{LOG_START}{log}{LOG_END}---\n{POD}");
    let input =
        load_stdin(zstd(tar(&[("a.log", &log), ("audit.json", &audit), ("dump.log", &dump)]))).unwrap();
    assert_eq!(objects(&input), BOTH);
    assert_eq!(notes(&input, true), ["skipped a.log: not a manifest", "skipped audit.json: not a manifest"]);
}

#[test]
fn decompression_bombs_end_with_the_limit_that_they_exceed() {
    let spaces = vec![b' '; 2 << 20];
    let size = "the input exceeds the limit of 1 MiB; raise the limit with --max-input-size";
    assert_eq!(load_stdin(gzip(&spaces)).unwrap_err(), format!("standard input: {size}"));
    assert_eq!(
        load_stdin(zip(&[("a.yaml", &spaces)])).unwrap_err(),
        format!("standard input/a.yaml: {size}")
    );
    assert_eq!(
        load_stdin(zstd(tar(&[("zeros", vec![0; 33 << 20])]))).unwrap_err(),
        "standard input: the input expands to more than 32 MiB, including skipped files; raise the limit with \
         --max-input-size"
    );
    let long_name = "n".repeat(2 << 20);
    assert_eq!(
        load_stdin(zstd(tar(&[(long_name.as_str(), "")]))).unwrap_err(),
        "standard input: a tar header is larger than 1 MiB"
    );
    let name = "n".repeat(90);
    assert!(load_stdin(tar(&vec![(name.as_str(), ""); 6_000])).unwrap_err().ends_with(size));
    let nested = (0..7).fold(NODE.as_bytes().to_vec(), |bytes, _| gzip(bytes));
    assert_eq!(
        load_stdin(nested).unwrap_err(),
        "standard input: nested in too many archives. Unpack the outer archives first"
    );
}

#[test]
fn a_zip_archive_that_would_be_read_many_times_is_rejected() {
    const REASON: &str = "the zip archive has false end records or overlapping files; create it again";
    // APPNOTE.TXT 4.3.16: the end of a central directory with `files` entries in `size` bytes at `offset`.
    let end = |files: u16, size: usize, offset: usize| {
        let place = [size, offset].map(|number| u32::try_from(number).unwrap().to_le_bytes()).concat();
        let counts = files.to_le_bytes().repeat(2);
        [b"PK\x05\x06\0\0\0\0".to_vec(), counts, place, vec![0; 2]].concat()
    };
    let false_ends = [b"PK\x03\x04".to_vec(), vec![0; 26], end(1, 46, 1).repeat(5_000)].concat();
    // The zip crate rules out all of these records in one pass, within the quota.
    let no_index = "the zip archive is truncated or damaged; create it again";
    assert_eq!(load_stdin(&false_ends).unwrap_err(), format!("standard input: {no_index}"));
    let nested = load_stdin(zip(&[("inner.zip", &false_ends)])).unwrap();
    assert_eq!(notes(&nested, false), [format!("skipped inner.zip: cannot be read: {no_index}")]);

    let numbers: Vec<String> = (0..2_000_u64).map(|n| n.pow(5).to_string()).collect();
    let single = zip(&[("000", numbers.join("\n"))]);
    let index = single.windows(4).rposition(|bytes| bytes == b"PK\x01\x02").unwrap();
    let (data, entry) = (&single[..index], &single[index..single.len() - 22]);
    let renamed = |n: u16| [&entry[..46], format!("{n:03}").as_bytes(), &entry[49..]].concat();
    let entries: Vec<u8> = (0..100).flat_map(renamed).collect();
    let overlapping = [data, entries.as_slice(), end(100, entries.len(), index).as_slice()].concat();
    assert_eq!(load_stdin(overlapping).unwrap_err(), format!("standard input: {REASON}"));
}

#[test]
fn a_truncated_archive_is_an_error_if_named_and_a_reported_loss_otherwise() {
    let archive = tar(&[("node.yaml", NODE), ("pod.yaml", POD)]);
    let first_file = &archive[..1024];
    assert_eq!(load_stdin(first_file).unwrap_err(), "standard input: the archive is truncated");
    let compressed = gzip(&archive);
    assert!(load_stdin(&compressed[..compressed.len() - 4]).is_err());

    let outer = tar(&[("inner.tar", first_file)]);
    let input = load_stdin(&outer).unwrap();
    assert_eq!(notes(&input, false), ["skipped inner.tar: cannot be read: the archive is truncated"]);
    assert_eq!(
        (objects(&input), input.loaded.inventory.skipped_objects.len()),
        (vec!["Node n1".to_owned()], 1)
    );
    assert!(load("-".into(), &outer, true).unwrap_err().ends_with("the archive is truncated"));
}

#[test]
fn a_file_with_the_name_of_a_log_is_reported_only_if_it_may_hold_objects() {
    let cut = |bytes: Vec<u8>| bytes[..bytes.len() - 6].to_vec();
    let xz = b"\xfd7zXZ\0".to_vec();
    let files = [
        ("node.yaml", NODE.as_bytes().to_vec()),
        ("kubelet.log.gz", cut(gzip("started"))),
        ("kubelet.log.xz", xz.clone()),
        ("all.log.yaml.gz", cut(gzip(POD))),
        ("dump.tar.xz", xz),
    ];
    let notes = notes(&load_stdin(tar(&files)).unwrap(), false);
    let names: Vec<&str> = notes.iter().filter_map(|note| note.split(':').next()).collect();
    assert_eq!(names, ["skipped all.log.yaml.gz", "skipped dump.tar.xz"]);
}

#[cfg(unix)]
#[test]
fn a_broken_link_to_a_manifest_is_a_reported_loss() {
    let directory = tree(&[("node.yaml", NODE)]);
    std::os::unix::fs::symlink("gone.yaml", directory.path().join("web.yaml")).unwrap();
    let input = load(directory.path().to_owned(), b"", false).unwrap();
    assert_eq!(input.loaded.inventory.skipped_objects.len(), 1);
}

#[cfg(unix)]
#[test]
fn links_and_special_files_in_a_tree_are_not_opened() {
    use std::os::unix::fs::symlink;

    let directory = tree(&[("dump/node.yaml", NODE), ("pod.yaml", POD), ("dump/.git/pod.yaml", POD)]);
    let dump = directory.path().join("dump");
    symlink("../pod.yaml", dump.join("outside.yaml")).unwrap();
    symlink(".", dump.join("loop")).unwrap();
    symlink("/dev/zero", dump.join("zero")).unwrap();
    // Bounded: mkfifo does not open the pipe.
    assert!(std::process::Command::new("mkfifo").arg(dump.join("pipe.yaml")).status().unwrap().success());
    let input = load(dump.clone(), b"", true).unwrap();
    assert_eq!(objects(&input), ["Node n1"]);
    assert_eq!(
        notes(&input, true).join("\n").replace(&format!("skipped {}/", dump.display()), ""),
        ".git: version control data\n\
         loop: a link, which is not followed\n\
         outside.yaml: a link out of the directory, which is not followed. Name it with -f to load it\n\
         pipe.yaml: not a regular file\n\
         zero: a link, which is not followed"
    );
}

#[test]
fn a_cluster_info_tree_covers_the_namespaces_that_have_a_directory() {
    let input = load_files(&[
        ("dump/nodes.json", &list("Node", BARE_NODE)),
        ("dump/kube-system/pods.yaml", "apiVersion: v1\nitems: null\nkind: PodList\n"),
        ("dump/shop/events.yaml", "apiVersion: v1\nitems: null\nkind: EventList\n"),
        ("dump/shop/pods.json", &list("Pod", BARE_POD)),
        ("dump/shop/web/logs.txt", &format!("{LOG_START}{}{LOG_END}", NODE.replace("n1", "logged"))),
    ]);
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.inventory.coverage("Pod"), &namespaces(&["kube-system", "shop"]));
    assert!(input.loaded.report.unknown.is_empty());
    assert_eq!(input.loaded.inventory.coverage("Node"), &Coverage::Listed);
}

#[test]
fn cluster_info_output_keeps_its_line_numbers_and_reports_truncation() {
    let start = format!("{}{}{LOG_START}{{ not json\n", list("Node", BARE_NODE), list("Pod", BARE_POD));
    let input = load_stdin(format!("{start}{LOG_END}")).unwrap();
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.inventory.coverage("Pod"), &namespaces(&["shop"]));
    let error = load_stdin(format!("{start}{LOG_END}{}", list("Pod", r#"{"metadata": {"name": []}}"#)));
    assert!(error.unwrap_err().starts_with("standard input:6:"));
    assert_eq!(
        notes(&load_stdin(start).unwrap(), false),
        ["standard input: the file ends inside a container log; the objects after it are missing"]
    );
}

#[test]
fn a_support_bundle_shows_kinds_version_and_failed_lists() {
    let namespace = list("Namespace", r#"{"metadata": {"name": "shop"}}"#);
    let input = load_files(&[
        (
            "b/cluster-info/cluster_version.json",
            r#"{"info": {"major": "1", "minor": "35", "gitVersion": "v1.35.2"}, "string": "v1.35.2"}"#,
        ),
        ("b/cluster-resources/nodes.json", &format!("[{BARE_NODE}]")),
        ("b/cluster-resources/pods/shop.json", &format!(r#"{{"metadata": {{}}, "items": [{BARE_POD}]}}"#)),
        ("b/cluster-resources/pods/logs/shop/web/c.log", &NODE.replace("n1", "logged")),
        ("b/cluster-resources/pods-errors.json", "null"),
        ("b/cluster-resources/resources.json", r#"[{"kind": "APIResourceList", "groupVersion": "v1"}]"#),
        ("b/cluster-resources/namespaces.json", &namespace),
        ("b/cluster-resources/pod-disruption-budgets/other.json", "[]"),
        ("b/cluster-resources/pvs-errors.json", r#"["persistentvolumes is forbidden"]"#),
        ("b/cluster-resources/pvcs-errors.json", r#"{"shop": "context deadline exceeded"}"#),
        (
            "b/cluster-resources/custom-resources/a.example.com/shop.yaml",
            "- apiVersion: example.com/v1\n  kind: A\n  ip: ***HIDDEN***\n",
        ),
    ]);
    assert_eq!(objects(&input), ["Namespace shop", "Node n1", "Pod shop/web"]);
    assert_eq!(input.loaded.report.skipped.total, 0);
    let inventory = &input.loaded.inventory;
    assert_eq!(inventory.server_version.as_deref(), Some("v1.35.2"));
    assert_eq!(
        ["Pod", "PodDisruptionBudget", "PersistentVolume", "PersistentVolumeClaim"]
            .map(|kind| inventory.coverage(kind)),
        [&Coverage::Listed, &namespaces(&["other"]), &Coverage::Forbidden, &Coverage::Unavailable]
    );
}

#[test]
fn a_support_bundle_of_chosen_namespaces_is_not_complete() {
    let input = load_files(&[
        ("cluster-resources/namespaces.json", r#"[{"metadata": {"name": "shop"}}]"#),
        ("cluster-resources/pods/shop.json", &list("Pod", BARE_POD)),
    ]);
    assert_eq!(input.loaded.inventory.coverage("Pod"), &namespaces(&["shop"]));
}

#[test]
fn a_must_gather_has_each_pod_once_and_its_end_time() {
    let input = load_files(&[
        ("m/timestamp", "2026-01-01 00:50:00.5 +0100 CET m=+0.1\n2026-01-01 01:00:00 +0100 CET m=+600.1\n"),
        ("m/image/cluster-scoped-resources/core/nodes/n1.yaml", &typed("Node", BARE_NODE)),
        ("m/image/namespaces/shop/core/pods.yaml", &list("Pod", BARE_POD)),
        ("m/image/namespaces/shop/pods/web/web.yaml", &typed("Pod", BARE_POD)),
        ("m/image/namespaces/shop/pods/web/c/c/logs/current.log", "started\n"),
    ]);
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.inventory.coverage("Pod"), &namespaces(&["shop"]));
    assert!(input.loaded.inventory.has_chosen_namespaces);
    assert_eq!(input.loaded.inventory.captured_at, Time::parse_rfc3339("2026-01-01T00:00:00Z"));
}

#[test]
fn an_insights_archive_takes_kinds_from_paths_and_lacks_pods() {
    let input = load_files(&[
        ("config/configmaps/a/b/install-config", "apiVersion: v1\nmetadata: {name: cluster}\n"),
        ("config/node/n1.json", BARE_NODE),
        ("config/pod/shop/web.json", BARE_POD),
        ("config/version.json", r#"{"metadata": {"name": "version"}, "spec": {}}"#),
    ]);
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.inventory.coverage("Pod"), &Coverage::Unavailable);
    assert_eq!(input.loaded.report.skipped.total, 0);
    assert_eq!(
        notes(&input, false),
        [
            "an Insights archive has only some of the cluster's pods, so nodes have less free capacity than shown"
        ]
    );
}

#[test]
fn a_velero_backup_has_each_object_once() {
    let input = load_files(&[
        ("metadata/version", "1.1.0"),
        ("resources/nodes/cluster/n1.json", &typed("Node", BARE_NODE)),
        ("resources/pods/namespaces/shop/web.json", &typed("Pod", BARE_POD)),
        ("resources/pods/v1-preferredversion/namespaces/shop/web.json", &typed("Pod", BARE_POD)),
    ]);
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.report.warnings_total, 0);
}

#[test]
fn rendered_charts_are_loaded_and_unrendered_sources_are_named() {
    let template = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: {{ .Release.Name }}\n";
    let input = load_files(&[
        ("chart/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0\n"),
        ("chart/templates/a.yaml", template),
        ("chart/templates/b.yaml", template),
        ("overlay/kustomization.yaml", "resources: [../base]\n"),
        (
            "rendered/templates/pod.yaml",
            &format!("---\n# Source: web/templates/pod.yaml\n# {{{{ .Values.a }}}}\n{POD}"),
        ),
    ]);
    assert_eq!(objects(&input), ["Pod shop/web"]);
    assert_eq!(input.loaded.report.skipped.total, 0);
    let reason = "an unrendered Helm template. Render the chart with: helm template CHART";
    assert_eq!(
        notes(&input, false),
        [
            &format!("skipped chart/templates/a.yaml and 1 similar file: {reason}"),
            "skipped overlay/kustomization.yaml: a kustomization, which is not applied. Render it with: kubectl \
             kustomize DIRECTORY"
        ]
    );
    assert_eq!(load_stdin(template).unwrap_err(), format!("standard input: {reason}"));
}

#[test]
fn homemade_dumps_are_recognized_by_content() {
    let forbidden = "Error from server (Forbidden): persistentvolumes is forbidden: User \"a\" cannot list resource \
                     \"persistentvolumes\" in API group \"\" at the cluster scope";
    let utf16: Vec<u8> = format!("\u{feff}{POD}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let input = load_stdin(tar(&[
        ("nodes.txt", [b"Warning: deprecated\n", NODE.as_bytes(), b"# caf\xe9\n"].concat()),
        ("pods.out", utf16),
        ("pv.txt", forbidden.into()),
        ("wide.txt", "NAME   STATUS\nn1     Ready\n".into()),
    ]))
    .unwrap();
    assert_eq!(objects(&input), BOTH);
    assert_eq!(input.loaded.inventory.coverage("PersistentVolume"), &Coverage::Forbidden);
    assert_eq!(notes(&input, false), ["pv.txt: kubectl reported: Forbidden (persistentvolumes)"]);
}

#[test]
fn a_recorded_failure_to_list_pods_outweighs_the_pods_of_other_files() {
    let status = r#"{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Forbidden"}"#;
    for (name, text, expected) in [
        ("a.yaml", "Error from server (Forbidden): pods is forbidden: token=secret", Coverage::Forbidden),
        ("pods.txt", "Unable to connect to the server: token=secret", Coverage::Unavailable),
        ("pods.json", status, Coverage::Forbidden),
        ("cluster-resources/pods-errors.json", r#"{"prod": "timeout"}"#, Coverage::Unavailable),
        ("pods.yaml", "Error from server (NotFound): pods \"a\" not found", Coverage::Present),
    ] {
        let input = load_files(&[("web.yaml", POD), (name, text)]);
        assert_eq!(input.loaded.inventory.coverage("Pod"), &expected, "{name}");
        assert!(!notes(&input, true).concat().contains("secret"), "{name}");
    }
}

#[test]
fn a_list_that_lost_objects_is_recorded_by_its_kind() {
    for (name, text, expected) in [
        ("a.yaml", "apiVersion: v1\nitems:\n- apiVersion: v1\n  kind: Pod\n", vec!["Pod"]),
        ("a.yaml", "{apiVersion: v1, kind: PodList, metadata: {continue: x}, items: []}", vec!["Pod"]),
        ("pods.json", "", vec!["Pod"]),
        ("pods.json.bz2", "BZh91AY", vec!["Pod"]),
        ("pvcs.json", "\0\0", vec!["PersistentVolumeClaim"]),
        ("pvs.json", "version https://git-lfs.github.com/spec/v1\n", vec!["PersistentVolume"]),
        ("pvs.json", "", vec![]),
        ("pods.png", "\0\0", vec![]),
    ] {
        let input = load_files(&[("node.yaml", NODE), (name, text)]);
        let kinds: Vec<&str> = input.loaded.inventory.truncated_kinds.keys().map(|kind| &**kind).collect();
        assert_eq!(kinds, expected, "{name}: {text}");
    }
}

#[test]
fn a_kustomization_is_unapplied_unless_it_lies_in_a_dump() {
    let running = POD.replace("}]}", "}], nodeName: n1}\nstatus: {phase: Running}");
    for (pod, expected) in [(POD, 1), (running.as_str(), 0)] {
        let input = load_files(&[("pod.yaml", pod), ("kustomization.yaml", "resources: [pod.yaml]\n")]);
        assert_eq!(input.loaded.inventory.unapplied_files.len(), expected);
    }
}

#[test]
fn the_format_of_old_cluster_info_dumps_is_named() {
    let error = load_stdin("{\n  \"selfLink\": \"/api/v1/nodes\",\n  \"Items\": []\n}\n").unwrap_err();
    assert!(
        error.starts_with("standard input: the internal format of kubectl cluster-info dump 1.13"),
        "{error}"
    );
}

/// Overwrites, inserts or cuts off bytes. Each edit is a position, an operation and a value.
fn mutate(mut bytes: Vec<u8>, edits: &[(usize, u8, u8)]) -> Vec<u8> {
    for &(position, operation, value) in edits {
        let position = position % bytes.len().max(1);
        match (operation, bytes.get_mut(position)) {
            (0, _) => bytes.truncate(position),
            (1, _) | (_, None) => bytes.insert(position, value),
            (_, Some(byte)) => *byte = value,
        }
    }
    bytes
}

/// Corrects the checksum of the first tar header, so that its mutated fields are used.
fn with_tar_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    if let Some(block) = bytes.get_mut(..512).filter(|block| block[257..].starts_with(b"ustar")) {
        let mut header = tar::Header::from_byte_slice(block).clone();
        header.set_cksum();
        block.copy_from_slice(header.as_bytes());
    }
    bytes
}

/// Loads mutated containers by themselves and inside a tree, where they must not affect another file.
fn fuzz(cases: u32) {
    let containers = containers();
    let position = prop_oneof![0..512usize, any::<usize>()];
    let edits = prop::collection::vec((position, 0..8u8, any::<u8>()), 1..6);
    let paths = prop::sample::select(vec![
        "a.yaml",
        "timestamp",
        "nodes.json",
        "cluster-resources/pods/a.json",
        "cluster-resources/pvs-errors.json",
        "config/node/a.json",
        "namespaces/a/core/pods.yaml",
        "templates/a.yaml",
    ]);
    let strategy = (prop::sample::select(containers), edits, paths);
    let mut runner = TestRunner::new(Config { cases, failure_persistence: None, ..Config::default() });
    let result = runner.run(&strategy, |(container, edits, path)| {
        let bytes = with_tar_checksum(mutate(container, &edits));
        if let Err(error) = load_stdin(&bytes) {
            prop_assert!(error.starts_with("standard input"), "{}", error);
        }
        let intact = NODE.replace("n1", "intact").into_bytes();
        let directory = tree(&[(path, bytes), ("zz.yaml", intact)]);
        match load(directory.path().into(), b"", false) {
            Ok(input) => prop_assert!(objects(&input).contains(&"Node intact".to_owned())),
            Err(error) => prop_assert!(error.ends_with("--max-input-size"), "{}", error),
        }
        Ok(())
    });
    result.unwrap();
}

#[test]
fn mutated_archives_and_trees_are_loaded_or_rejected() {
    fuzz(500);
}

#[test]
#[ignore = "soak test"]
fn soak_mutated_archives_and_trees() {
    fuzz(200_000);
}

#[test]
fn sonobuoy_has_listed_what_its_log_has_no_error_for() {
    let coverage_of_pods = |label_selector: &str, queries: &str| {
        let all = list("Namespace", r#"{"metadata": {"name": "shop"}}, {"metadata": {"name": "empty"}}"#);
        // A real log is longer than the start by which a file is recognized.
        let others = r#"{"queryobj": "roles", "namespace": "shop"},"#.repeat(2_000);
        let input = load_files(&[
            ("meta/config.json", &format!(r#"{{"Filters": {{"LabelSelector": "{label_selector}"}}}}"#)),
            (
                "meta/query-time.json",
                &format!(r#"[{others} {queries} {{"queryobj": "pods", "namespace": "shop"}}]"#),
            ),
            ("resources/cluster/core_v1_namespaces.json", &all),
            ("resources/ns/shop/core_v1_pods.json", &list("Pod", BARE_POD)),
        ]);
        input.loaded.inventory.coverage("Pod").clone()
    };
    let listed = r#"{"queryobj": "pods", "namespace": "empty"},"#;
    let failed = r#"{"queryobj": "pods", "namespace": "empty", "error": {}},"#;

    assert_eq!(coverage_of_pods("", listed), Coverage::Listed);
    assert_eq!(coverage_of_pods("", ""), namespaces(&["shop"]));
    assert_eq!(coverage_of_pods("", failed), Coverage::Unavailable);
    assert_eq!(coverage_of_pods("", &[listed, failed].concat()), Coverage::Unavailable);
    assert_eq!(coverage_of_pods("", &[listed, &failed.replace("empty", "shop")].concat()), Coverage::Listed);
    assert_ne!(coverage_of_pods("app=web", listed), Coverage::Listed);
}

#[test]
fn unreadable_list_of_sonobuoy_is_not_an_empty_one() {
    let queries = r#"[{"queryobj": "services"}, {"queryobj": "pods"}, {"queryobj": "poddisruptionbudgets"}]"#;
    let namespaces = list("Namespace", r#"{"metadata": {"name": "shop"}}"#);

    for budgets in ["", "no list", r#"{"apiVersion": "policy/v1", "items": [{"metadata": {"na"#] {
        let input = load_files(&[
            ("meta/config.json", "{}"),
            ("meta/query-time.json", queries),
            ("resources/cluster/core_v1_namespaces.json", &namespaces),
            ("resources/ns/shop/core_v1_pods.json", &list("Pod", BARE_POD)),
            ("resources/ns/shop/metrics.k8s.io_v1beta1_pods.json", ""),
            ("resources/ns/shop/policy_v1_poddisruptionbudgets.json", budgets),
        ]);

        let coverage = |kind| input.loaded.inventory.coverage(kind).clone();
        assert_eq!(coverage("PodDisruptionBudget"), Coverage::Unavailable, "{budgets}");
        assert_eq!([coverage("Service"), coverage("Pod")], [Coverage::Listed, Coverage::Listed], "{budgets}");
    }
}

#[test]
fn quoted_null_is_empty_only_in_a_bundle_that_has_it_as_a_time() {
    let node = "apiVersion: v1\nkind: Node\nmetadata:\n  name: \"null\"\n  labels:\n    role: \"null\"\n";
    let pod = POD.replace("shop}", "shop, creationTimestamp: 'null', finalizers: 'null'}");
    let role = |input: &LoadedInput| input.loaded.objects[0].metadata().labels["role"].to_string();

    let bundle = load_files(&[("nodes.yaml", node), ("pods.yaml", &pod)]);
    assert_eq!(objects(&bundle), ["Node null", "Pod shop/web"]);
    assert_eq!(role(&bundle), "");

    let imitation = POD.replace("shop}", "shop, annotations: {creationTimestamp: 'null'}}");
    assert_eq!(role(&load_files(&[("nodes.yaml", node), ("pods.yaml", &imitation)])), "null");
}
