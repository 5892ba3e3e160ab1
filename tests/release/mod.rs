//! Checks that the release files agree: the script, the workflow, the metadata for cargo-binstall, the krew manifest, the
//! changelog and the installation guide.

use std::path::{Path, PathBuf};
use std::process::Output;

use serde_json::{Value, json};

use crate::support::process::{Command, program};

const REPOSITORY: &str = "https://example.com/owner/schedscope";
const VERSION: &str = env!("CARGO_PKG_VERSION");

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn read(name: &str) -> String {
    std::fs::read_to_string(path(name)).unwrap()
}

fn read_toml(name: &str) -> Value {
    toml::from_str(&read(name)).unwrap()
}

fn workflow() -> Value {
    serde_saphyr::from_str(&read(".github/workflows/release.yml")).unwrap()
}

/// A release archive, named and laid out as by `deploy/release`.
struct Archive {
    target: String,
    name: String,
    /// The path of the binary in the archive.
    binary: String,
}

impl Archive {
    fn of(target: &str) -> Self {
        let (extension, binary) = if target.contains("windows") {
            ("zip", "schedscope.exe".to_owned())
        } else {
            ("tar.gz", format!("schedscope-{target}/schedscope"))
        };
        Self { name: format!("schedscope-{target}.{extension}"), binary, target: target.to_owned() }
    }
}

/// Returns the archives that the workflow builds.
fn archives() -> Vec<Archive> {
    let workflow = workflow();
    let jobs = workflow["jobs"]["build"]["strategy"]["matrix"]["include"].as_array().unwrap();
    jobs.iter().map(|job| Archive::of(job["target"].as_str().unwrap())).collect()
}

fn download_url() -> String {
    format!("{REPOSITORY}/releases/download/v{VERSION}")
}

fn krew_manifest(directory: &Path) -> Output {
    Command::new("sh").arg(path("deploy/krew/manifest")).arg(directory).arg(download_url()).output().unwrap()
}

/// The Linux archive, which has the same layout as that for macOS, is tested in `nodes::release`.
#[test]
#[ignore = "slow"]
fn script_writes_archives_with_the_binary_its_documentation_and_a_checksum() {
    for Archive { target, name, binary } in
        ["aarch64-apple-darwin", "x86_64-pc-windows-msvc"].map(Archive::of)
    {
        let out = tempfile::tempdir().unwrap();
        let run = |command: &mut Command| {
            let output = command.envs(std::env::vars_os()).current_dir(&out).output().unwrap();
            assert!(output.status.success(), "{output:?}");
        };

        run(Command::new(path("deploy/release"))
            .args(["--target", &target, "--out", ".", "--binary"])
            .arg(program()));
        run(Command::new("sha256sum").args(["--check", &format!("{name}.sha256")]));
        let module = if name.ends_with(".zip") { "zipfile" } else { "tarfile" };
        run(Command::new("python3").args(["-m", module, "--extract", &name, "."]));

        let binary = out.path().join(binary);
        assert!(binary.is_file(), "{}", binary.display());
        for (file, text) in [
            ("LICENSE", "Apache License"),
            ("licenses/crates.txt", "The Ratatui Developers"),
            ("licenses/crates.txt", "Mozilla Public License Version 2.0"),
            ("licenses/rust.html", "Rust"),
            ("completions/_schedscope", "#compdef schedscope"),
            ("man/schedscope-explain.1", ".SH EXAMPLES"),
            ("examples/cluster.yaml", "kind: Node"),
            ("deploy/k9s/k9s-plugin.yaml", "schedscope"),
        ] {
            assert!(
                std::fs::read_to_string(binary.with_file_name(file)).unwrap().contains(text),
                "{file}: {text}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn smoke_test_of_the_workflow_passes() {
    let workflow = read(".github/workflows/release.yml");
    let commands: Vec<&str> =
        workflow.lines().filter_map(|line| line.trim().strip_prefix("./schedscope ")).collect();
    assert!(!commands.is_empty());
    for arguments in commands {
        let output = Command::schedscope().args(arguments.split(' ')).output().unwrap();
        assert!(output.status.success(), "{arguments}: {output:?}");
    }
}

#[test]
fn binstall_finds_the_binary_in_every_archive() {
    let binstall = &read_toml("Cargo.toml")["package"]["metadata"]["binstall"];
    for Archive { target, name, binary } in archives() {
        let setting = |key: &str| {
            let template =
                binstall["overrides"][&target].get(key).unwrap_or(&binstall[key]).as_str().unwrap();
            [
                ("repo", REPOSITORY),
                ("version", VERSION),
                ("name", "schedscope"),
                ("bin", "schedscope"),
                ("target", &target),
            ]
            .iter()
            .fold(template.to_owned(), |text, (variable, value)| {
                text.replace(&format!("{{ {variable} }}"), value)
            })
        };
        assert_eq!(setting("pkg-url"), format!("{}/{name}", download_url()));
        assert_eq!(setting("bin-dir"), binary);
        assert_eq!(setting("pkg-fmt"), if name.ends_with(".zip") { "zip" } else { "tgz" });
    }
}

#[test]
fn krew_manifest_has_every_archive_with_its_checksum() {
    let (directory, archives) = (tempfile::tempdir().unwrap(), archives());
    let checksum = |index: usize| format!("{index:064}");
    for (index, Archive { name, .. }) in archives.iter().enumerate() {
        std::fs::write(directory.path().join(name), "").unwrap();
        std::fs::write(
            directory.path().join(format!("{name}.sha256")),
            format!("{} *{name}\n\n", checksum(index)),
        )
        .unwrap();
    }
    let output = krew_manifest(directory.path());
    assert!(output.status.success(), "{output:?}");
    let manifest: Value = serde_saphyr::from_str(&String::from_utf8(output.stdout).unwrap()).unwrap();
    let spec = &manifest["spec"];
    assert_eq!(spec["version"], format!("v{VERSION}"));
    let short = spec["shortDescription"].as_str().unwrap();
    assert!(short.len() <= 50 && !short.ends_with('.'), "krew rejects this description: {short}");
    assert_eq!(spec["platforms"].as_array().unwrap().len(), archives.len());
    for (index, Archive { target, name, binary }) in archives.iter().enumerate() {
        let platform = &spec["platforms"][index];
        let os = ["darwin", "linux", "windows"].into_iter().find(|os| target.contains(os));
        let arch = if target.starts_with("x86_64") { "amd64" } else { "arm64" };
        assert_eq!(platform["selector"]["matchLabels"], json!({"os": os, "arch": arch}));
        assert_eq!(platform["uri"], format!("{}/{name}", download_url()));
        assert_eq!(platform["sha256"], checksum(index));
        assert_eq!(platform["files"][0], json!({"from": binary, "to": "."}));
        assert_eq!(platform["bin"].as_str(), binary.rsplit('/').next());
    }
}

#[test]
fn krew_manifest_requires_an_archive_and_its_checksum() {
    let directory = tempfile::tempdir().unwrap();
    let assert_fails = |message: &str| {
        let output = krew_manifest(directory.path());
        assert!(!output.status.success() && output.stdout.is_empty(), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
    };
    assert_fails("has no release archives");
    std::fs::write(directory.path().join(&archives()[0].name), "").unwrap();
    assert_fails("has no checksum");
}

#[test]
fn changelog_starts_with_the_current_version() {
    let changelog = read("CHANGELOG.md");
    let heading = changelog.lines().find_map(|line| line.strip_prefix("## ")).unwrap();
    assert_eq!(heading.split(' ').next(), Some(VERSION));
}

#[test]
fn installation_guide_lists_every_target() {
    let guide = read("docs/install.md");
    for Archive { target, .. } in archives() {
        assert!(guide.contains(&format!("| `{target}`")), "{target}");
    }
}

#[test]
fn the_image_has_the_version_of_the_package() {
    for manifest in ["deploy/scheduler.yaml", "deploy/observer/observer.yaml"] {
        assert!(read(manifest).contains(&format!("image: schedscope:{VERSION}\n")), "{manifest}");
    }
}
