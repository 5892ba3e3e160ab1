//! Loads the objects of a cluster from the paths of `-f`.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use schedscope_api::inventory::SkippedObject;
use schedscope_api::manifest::{
    self, FileOptions, FileOutcome, LoadOptions, Loaded, Loader, ManifestErrors, Source,
};
use schedscope_api::transcript::RequestError;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Object, Str};
use schedscope_cel::selector_error;
use schedscope_files::InputBudget;

use super::content::{self, HEAD_SIZE};
use super::error::{InputError, SkipReason};
use super::layout::{Layout, Role, kind_of_manifest};
use super::log_likeness::LogLikeness;
use super::pasted;
use super::progress::{StartProgress, Task};
use super::quoted_null;
use super::released::ReleasedSources;
use super::report::{FileReport, InputWarning, SkippedFile};
use super::threads::join;
use super::walk::{Files, TextFile, walk};

/// An error loading a cluster from files.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A path cannot be read.
    #[error(transparent)]
    Input(#[from] InputError),
    /// A file that was named by itself, or any file with `--strict`, has invalid objects.
    #[error(transparent)]
    Manifests(#[from] ManifestErrors),
}

/// Decoded objects, with the text that they came from.
#[derive(Debug)]
pub struct LoadedInput {
    /// The objects and the inventory.
    pub loaded: Loaded,
    /// The files that have objects.
    pub sources: Vec<Source>,
    /// How to read `sources` again, if they have been freed.
    pub released: Option<ReleasedSources>,
    /// The files of `-f`, or `None` if the objects come from elsewhere.
    pub files: Option<FileReport>,
}

impl LoadedInput {
    /// Decodes manifests that are in memory.
    ///
    /// # Errors
    /// Returns every invalid object.
    pub fn from_sources(sources: Vec<Source>) -> Result<Self, ManifestErrors> {
        let loaded = Loader::default().with_selector_check(selector_error).load(&sources)?;
        Ok(Self { loaded, sources, released: None, files: None })
    }

    /// Decodes the files of a dump that is in memory. As in an archive, invalid objects are skipped.
    ///
    /// # Errors
    /// Returns every invalid object if `options.is_strict` is set.
    pub fn from_dump(sources: Vec<Source>, options: LoadOptions) -> Result<Self, ManifestErrors> {
        let mut loader = Loader::new(options).with_join(join);
        for source in &sources {
            loader.add(source, &FileOptions { is_discovered: true, ..FileOptions::default() });
        }
        Ok(Self { loaded: loader.finish()?, sources, released: None, files: None })
    }

    /// Reads and decodes files, directories and archives. Unless `keeps_text` is set, the text of the files that can
    /// be read again is freed.
    ///
    /// # Errors
    /// Returns an error if a limit is exceeded or a file that was named by itself is invalid. With
    /// `options.is_strict`, every invalid or damaged file is an error.
    pub fn read(
        paths: &[PathBuf],
        options: LoadOptions,
        keeps_text: bool,
        start_progress: StartProgress<'_>,
    ) -> Result<Self, LoadError> {
        Self::read_from(
            paths,
            options,
            keeps_text,
            &mut io::stdin().lock(),
            &InputBudget::default(),
            start_progress,
        )
    }

    pub(super) fn read_from(
        paths: &[PathBuf],
        options: LoadOptions,
        keeps_text: bool,
        stdin: &mut dyn Read,
        budget: &InputBudget,
        start_progress: StartProgress<'_>,
    ) -> Result<Self, LoadError> {
        let Files { mut texts, skipped } = walk(paths, stdin, budget, start_progress)?;
        // Naming a possible log is how the user vouches for it, so it must not count as skipped too.
        let named: BTreeSet<String> =
            texts.iter().filter(|file| file.is_named).map(|file| file.path.clone()).collect();
        texts.retain(|file| file.log_likeness == LogLikeness::default() || !named.contains(&file.path));
        quoted_null::repair(&mut texts);

        let size = texts.iter().map(|file| file.source.text.len() as u64).sum();
        let progress = start_progress(Task::Decoding, size);
        let mut decoding = Decoding {
            loader: Loader::new(options).with_join(join).with_selector_check(selector_error),
            layout: Layout::new(&texts),
            sources: Vec::new(),
            released: if keeps_text { None } else { ReleasedSources::new(paths) },
            report: FileReport { files: texts.len() + skipped.len(), skipped, warnings: Vec::new() },
        };
        for file in texts {
            let end = progress.position() + file.source.text.len() as u64;
            decoding.add(file, options.is_strict)?;
            progress.set_position(end);
        }

        decoding.finish(paths, options.is_strict)
    }
}

/// The state while the files of an input are decoded.
struct Decoding {
    loader: Loader,
    layout: Layout,
    sources: Vec<Source>,
    /// If set, the text of each file is freed before the next one is decoded, and `sources` stays empty.
    released: Option<ReleasedSources>,
    report: FileReport,
}

impl Decoding {
    fn add(&mut self, mut file: TextFile, is_strict: bool) -> Result<(), InputError> {
        if self.layout.excludes(&file) {
            self.report.skipped.push(SkippedFile { name: file.source.name, reason: SkipReason::NotManifest });
            return Ok(());
        }
        if file.findings.has_forged_marker {
            return Err(InputError::Unusable { name: file.source.name, reason: SkipReason::ForgedLogMarker });
        }

        file.findings.errors.extend(failure_status(&file.source));
        let role = self.layout.role(&file);
        let outcome = self.decode(&file, role.as_ref());
        self.layout.observe(&file, role.as_ref(), outcome == Ok(true));

        let TextFile { source, is_named, findings, .. } = file;
        let name = source.name.clone();
        if findings.is_truncated {
            if is_strict {
                let reason = SkipReason::Damaged("it ends inside a container log".to_owned());
                return Err(InputError::Unusable { name, reason });
            }
            self.report.warnings.push(InputWarning::Truncated(name.clone()));
        }

        match (outcome, findings.errors.first()) {
            (Ok(_), _) => match &mut self.released {
                Some(released) => released.release(source),
                None => self.sources.push(source),
            },
            (Err(SkipReason::NotManifest), Some(error)) if is_named => {
                let reason = SkipReason::KubectlError(error.clone());
                return Err(InputError::Unusable { name, reason });
            }
            // A named file that is not a manifest, but no error of the decoder either, is empty.
            (Err(reason), _) if is_named && reason != SkipReason::NotManifest => {
                return Err(InputError::Unusable { name, reason });
            }
            (Err(reason), _) => self.report.skipped.push(SkippedFile { name: name.clone(), reason }),
        }

        for error in findings.errors {
            self.report.warnings.push(InputWarning::Kubectl { file: name.clone(), error });
        }
        Ok(())
    }

    /// Passes a file to the decoder. Returns whether it has objects or an empty list, or why it is not used.
    fn decode(&mut self, file: &TextFile, role: Option<&Role>) -> Result<bool, SkipReason> {
        match role {
            Some(Role::Errors(_) | Role::Timestamps | Role::RunRecord) => return Ok(false),
            None if file.path.contains("/templates/") && content::is_helm_template(&file.source.text) => {
                return Err(SkipReason::HelmTemplate);
            }
            None if self.layout.may_be_log(file) => {
                let has_objects = manifest::unstructured(std::slice::from_ref(&file.source)).next().is_some();
                return Err(if has_objects { SkipReason::MayBeLog } else { SkipReason::NotManifest });
            }
            _ => {}
        }

        let options = role.map(Role::file_options).unwrap_or_default();
        let ignores_settings = !file.is_named && !content::has_manifest_extension(&file.path);
        let options = FileOptions { is_discovered: !file.is_named, ignores_settings, ..options };
        match self.loader.add(&file.source, &options) {
            FileOutcome::Invalid if file.is_named && content::is_helm_template(&file.source.text) => {
                Err(SkipReason::HelmTemplate)
            }
            FileOutcome::Invalid | FileOutcome::NotManifest
                if file.is_named
                    && let Some(reason) = pasted::recognize(&file.path, &file.source.text) =>
            {
                Err(reason)
            }
            FileOutcome::Objects { .. } => Ok(true),
            FileOutcome::SchedulerConfiguration if file.is_named => Err(SkipReason::SchedulerConfiguration),
            FileOutcome::Invalid | FileOutcome::ServerVersion | FileOutcome::SchedulerConfiguration => {
                Ok(false)
            }
            FileOutcome::Kubeconfig => Err(SkipReason::Kubeconfig),
            FileOutcome::NotManifest if !file.is_named && is_start_of_list(file) => {
                Err(SkipReason::Damaged("it ends before its first object".to_owned()))
            }
            FileOutcome::NotManifest => Err(SkipReason::NotManifest),
        }
    }

    fn finish(self, paths: &[PathBuf], is_strict: bool) -> Result<LoadedInput, LoadError> {
        let Self { loader, layout, sources, released, mut report } = self;
        report.skipped.sort_by(|a, b| a.name.cmp(&b.name));
        let mut damaged = report.skipped.iter().filter(|file| file.reason.is_damage()).peekable();
        if is_strict && let Some(SkippedFile { name, reason }) = damaged.peek() {
            return Err(InputError::Unusable { name: name.clone(), reason: reason.clone() }.into());
        }

        let mut loaded = loader.finish()?;
        let truncated = report.warnings.iter().filter_map(|warning| match warning {
            InputWarning::Truncated(name) => Some(name),
            _ => None,
        });
        let lost = damaged.map(|file| &file.name).chain(truncated);
        let lost = lost.map(|name| SkippedObject { kind: Str::default(), key: None, file: name.clone() });
        let inventory = &mut loaded.inventory;
        inventory.skipped_objects.extend(lost);

        for SkippedObject { file, .. } in inventory.skipped_objects.iter().filter(|it| it.kind.is_empty()) {
            if let Some(kind) = kind_of_manifest(file) {
                inventory.truncated_kinds.insert(Str::from(kind), file.clone());
            }
        }
        for warning in &report.warnings {
            // `kubectl cluster-info dump` prints the pods of the next namespace after the logs.
            if let InputWarning::Truncated(file) = warning {
                inventory.truncated_kinds.insert(Kind::Pod.as_str().into(), file.clone());
            }
        }

        loaded.inventory.unapplied_files = unapplied_files(&loaded, &report, paths);
        if layout.has_insights_archive() {
            report.warnings.push(InputWarning::InsightsPods);
        }
        let is_redacted = |object: &Object| matches!(object, Object::Node(node) if node.metadata.name.contains("***HIDDEN***"));
        if loaded.objects.iter().any(is_redacted) {
            report.warnings.push(InputWarning::RedactedNodes);
        }

        layout.apply_to(&mut loaded, &report.skipped);
        name_lost_kinds(&mut loaded.inventory.skipped_objects);
        Ok(LoadedInput { loaded, sources, released, files: Some(report) })
    }
}

/// Gives the losses of a file the kind that it is named for, if the scheduler reads that. They then count only for the answers
/// that depend on the kind.
fn name_lost_kinds(skipped: &mut [SkippedObject]) {
    for object in skipped.iter_mut().filter(|it| it.kind.is_empty()) {
        let named = kind_of_manifest(&object.file);
        if let Some(kind) = Kind::ALL.iter().find(|kind| Some(kind.as_str()) == named) {
            object.kind = kind.as_str().into();
        }
    }
}

/// Returns the error of a file that holds the API server's response to a failed request.
fn failure_status(source: &Source) -> Option<RequestError> {
    if source.text.len() > HEAD_SIZE || !source.text.contains("Failure") {
        return None;
    }
    let status = manifest::unstructured(std::slice::from_ref(source))
        .find(|object| object["kind"] == "Status" && object["status"] == "Failure")?;
    let text = |field: &str| status.get(field).and_then(|value| value.as_str()).unwrap_or_default();
    Some(RequestError::from_status(text("reason"), text("message")))
}

/// Returns whether a file without objects is named for a kind and starts like a list.
fn is_start_of_list(file: &TextFile) -> bool {
    kind_of_manifest(&file.path).is_some()
        && ["apiVersion", "items"].iter().all(|key| file.source.text.contains(key))
}

/// Returns the files whose workloads were skipped or not rendered, except in those of `paths` that have running
/// pods: a dump has the pods of its workloads, and a chart that lies in it is not meant to be installed.
fn unapplied_files(loaded: &Loaded, report: &FileReport, paths: &[PathBuf]) -> BTreeSet<String> {
    let unrendered = report
        .skipped
        .iter()
        .filter(|file| matches!(file.reason, SkipReason::HelmTemplate | SkipReason::Kustomization));
    let invalid = loaded.inventory.skipped_objects.iter();
    let invalid = invalid.filter(|it| WorkloadKind::ALL.iter().any(|kind| *kind.as_str() == *it.kind));
    let path_of = |file: &str| paths.iter().position(|path| Path::new(file).starts_with(path));
    let is_running = |object: &Object| matches!(object, Object::Pod(pod) if pod.is_assigned() && !pod.status.phase.is_empty());
    let running = loaded.objects.iter().zip(&loaded.origins).filter(|(object, _)| is_running(object));
    let dump_files: BTreeSet<&str> = running.map(|(_, origin)| &*origin.file).collect();
    let dumps: BTreeSet<Option<usize>> = dump_files.into_iter().map(path_of).collect();
    let files = unrendered.map(|file| &file.name).chain(invalid.map(|it| &it.file));
    files.filter(|file| !dumps.contains(&path_of(file))).cloned().collect()
}
