//! The invalid fields of one object, in the words of the API server.

use std::fmt::Display;

use super::cursor::Cursor;
use crate::manifest::error::Segment;
use crate::manifest::schema::{self, FieldSuggestion};

/// Compiles the CEL expression of a device selector, and returns the error. The compiler is in a higher layer.
pub type SelectorCheck = fn(&str) -> Option<String>;

/// Maximum number of fields that are reported for one object.
const MAX_FIELDS: usize = 32;
/// Maximum number of names that are compared with a misspelled one.
const MAX_CANDIDATES: usize = 32;
/// Maximum length of a value or a key in a message, in bytes.
const MAX_QUOTED: usize = 256;

/// The maps whose keys the API server writes in brackets.
const BRACKETED_MAPS: &str = "requests limits hard max min default defaultRequest maxLimitRequestRatio overhead podFixed \
                              attributes capacity counters";

/// The parts of a path that the API server spells differently from the manifest.
const REPORTED_PATHS: &[(&str, &str)] = &[
    ("spec.taints", "metadata.taints"),
    ("overhead[podFixed]", "overhead.limits"),
    ("spec.resources.requests[storage]", "spec.resources[storage]"),
    ("spec.os.name", "spec.os"),
    ("spec.strategy.type", "spec.strategy"),
    ("spec.updateStrategy.type", "spec.updateStrategy"),
];

/// The fields that decide, with all that they contain, whether and where pods run.
const DECISIVE_FIELDS: &str = "\
    accessModes activeDeadlineSeconds affinity allNodes allocatable allowedTopologies backoffLimit \
    backoffLimitPerIndex capacity claimRef completionMode completions concurrencyPolicy count cpu devices \
    deviceSelector ephemeral extendedResourceName globalDefault hard hostNetwork hostPort labels limits \
    maxFailedIndexes maxUnavailable memory minAvailable minReadySeconds namespace nodeAffinity nodeName \
    nodeSelector nodeTopology overhead parallelism paused persistentVolumeClaim podFailurePolicy \
    podManagementPolicy podReplacementPolicy pool preemptionPolicy priority priorityClassName protocol provisioner \
    replicas resourceClaims resources restartPolicy runtimeClassName schedule schedulerName scheduling \
    schedulingConstraints schedulingGates schedulingGroup schedulingPolicy scopes scopeSelector selector selectors \
    sharedCounters storageCapacity storageClassName strategy suspend taint taints tolerations \
    topologySpreadConstraints unhealthyPodEvictionPolicy unschedulable updateStrategy value volumeBindingMode \
    volumeMode volumeName";

/// The fields that contain decisive ones, which are lost if these are misspelled.
const ENCLOSING_FIELDS: &str =
    "containers initContainers ports spec status template volumeClaimTemplates volumes";

/// A field for which an API server refuses an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidField {
    /// The path as the API server reports it, such as `spec.containers[0].resources.requests[gpu]`.
    pub path: String,
    /// The API server's message, such as `Required value`, or else `unknown field`.
    pub reason: String,
    /// The value, the name or the path that was probably meant, quoted unless it is a path.
    pub suggestion: Option<String>,
    /// Whether the schema lacks the field. Only strict field validation (KEP-2885) refuses that.
    pub is_unknown: bool,
    /// Whether correcting the field can change whether or where pods run.
    pub is_decisive: bool,
    /// The byte offset in the source.
    pub(in crate::manifest) offset: usize,
}

impl InvalidField {
    /// Returns the reason, followed by the suggestion.
    pub fn message(&self) -> String {
        match &self.suggestion {
            Some(meant) => format!("{} (did you mean {meant}?)", self.reason),
            None => self.reason.clone(),
        }
    }
}

pub(super) struct Report {
    root_type: &'static str,
    pub selector_check: Option<SelectorCheck>,
    fields: Vec<InvalidField>,
}

impl Report {
    pub const fn new(root_type: &'static str, selector_check: Option<SelectorCheck>) -> Self {
        Self { root_type, selector_check, fields: Vec::new() }
    }

    pub fn kind(&self) -> &'static str {
        self.root_type.rsplit('.').next().unwrap_or_default()
    }

    /// Returns the fields, the unknown ones first: a misspelled field is often the reason why another is missing.
    pub fn finish(mut self) -> Vec<InvalidField> {
        self.fields.sort_by_key(|field| !field.is_unknown);
        self.fields
    }

    pub fn required(&mut self, at: Cursor<'_>, detail: impl Display) {
        self.add(at, "Required value", detail);
    }

    pub fn forbidden(&mut self, at: Cursor<'_>, detail: impl Display) {
        self.add(at, "Forbidden", detail);
    }

    /// Reports a field with its own value.
    pub fn invalid(&mut self, at: Cursor<'_>, detail: impl Display) {
        match at.text() {
            text if at.is_text() => self.invalid_value(at, text, detail),
            "" => self.add(at, "Invalid value", detail),
            number => self.add(at, format_args!("Invalid value: {number}"), detail),
        }
    }

    pub fn invalid_value(&mut self, at: Cursor<'_>, value: impl Display, detail: impl Display) {
        self.add(at, format_args!("Invalid value: {:?}", shortened(&value.to_string())), detail);
    }

    pub fn duplicate(&mut self, at: Cursor<'_>, value: &str) {
        self.add(at, "Duplicate value", format_args!("{:?}", shortened(value)));
    }

    /// Reports a reference that is none of `names`.
    pub fn not_found(&mut self, at: Cursor<'_>, name: &str, names: &[&str]) {
        self.add(at, "Not found", format_args!("{:?}", shortened(name)));
        self.suggest(name, names);
    }

    pub fn unsupported(&mut self, at: Cursor<'_>, value: &str, supported: &[&str]) {
        let quoted: Vec<String> = supported.iter().map(|value| format!("{value:?}")).collect();
        self.add(
            at,
            format_args!("Unsupported value: {:?}: supported values", shortened(value)),
            quoted.join(", "),
        );
        self.suggest(value, supported);
    }

    /// Adds the candidate that `value` resembles, if any, to the last field.
    pub fn suggest(&mut self, value: &str, candidates: &[&str]) {
        if self.fields.len() < MAX_FIELDS
            && let Some(last) = self.fields.last_mut()
        {
            last.suggestion = near_miss(value, candidates).map(|meant| format!("{meant:?}"));
        }
    }

    pub fn unknown(&mut self, at: Cursor<'_>) {
        if self.is_full() {
            return;
        }

        let mut path = at.path();
        let (suggestion, meant) = match schema::suggest(self.root_type, &path) {
            Some(FieldSuggestion::Name(name)) => (Some(format!("{name:?}")), Segment::path(name)),
            Some(FieldSuggestion::Path(meant)) => (Some(meant.clone()), Segment::path(&meant)),
            None => (None, Vec::new()),
        };
        // In flow style, a comma turns the rest of an unquoted value into a key.
        let is_in_env = path.contains(&Segment::Key("env".into()));
        if suggestion.is_none()
            && is_in_env
            && let [_, _, .., Segment::Index(_), name] = path.as_mut_slice()
        {
            *name = Segment::Key("***".into());
        }

        let is_decisive = path.iter().chain(&meant).any(|it| is_among(it, DECISIVE_FIELDS))
            || meant.last().is_some_and(|it| is_among(it, ENCLOSING_FIELDS));
        self.fields.push(InvalidField {
            path: api_path(&path),
            reason: "unknown field".to_owned(),
            suggestion,
            is_unknown: true,
            is_decisive: is_decisive && !is_in_env,
            offset: at.offset(),
        });
    }

    pub fn add(&mut self, at: Cursor<'_>, error: impl Display, detail: impl Display) {
        if self.is_full() {
            return;
        }

        let path = at.path();
        let respell = |path: String, (written, reported): &(&str, &str)| path.replace(written, reported);
        self.fields.push(InvalidField {
            path: REPORTED_PATHS.iter().fold(api_path(&path), respell),
            reason: format!("{error}: {detail}").trim_end_matches(": ").to_owned(),
            suggestion: None,
            is_unknown: false,
            is_decisive: path.iter().any(|it| is_among(it, DECISIVE_FIELDS))
                && !path.iter().any(|it| is_among(it, "env")),
            offset: at.offset(),
        });
    }

    /// Returns whether the report has reached its limit, so that further fields are dropped. If so, marks the last
    /// field as decisive, because a dropped one might have been.
    fn is_full(&mut self) -> bool {
        let Some(last) = self.fields.get_mut(MAX_FIELDS - 1) else { return false };
        last.is_decisive = true;
        true
    }
}

fn shortened(text: &str) -> String {
    match text.split_at(text.floor_char_boundary(MAX_QUOTED)) {
        (whole, "") => whole.to_owned(),
        (start, _) => format!("{start}..."),
    }
}

fn is_among(segment: &Segment, names: &str) -> bool {
    matches!(segment, Segment::Key(key) if names.split(' ').any(|name| name == &**key))
}

fn api_path(path: &[Segment]) -> String {
    let is_status = path.first().is_some_and(|first| is_among(first, "status"));
    let mut text = String::new();
    let mut is_in_map = false;

    for segment in path {
        text += &match segment {
            Segment::Index(position) => format!("[{position}]"),
            Segment::Key(key) if is_in_map && &**key != "requests" => format!("[{}]", shortened(key)),
            Segment::Key(key) if text.is_empty() => shortened(key),
            Segment::Key(key) => format!(".{}", shortened(key)),
        };
        is_in_map = !is_status && is_among(segment, BRACKETED_MAPS);
    }
    text
}

/// Returns the candidate of which `value` is a misspelling (`noSchedule`), a part (`mem`) or the initials (`RWO`).
fn near_miss<'c>(value: &str, candidates: &[&'c str]) -> Option<&'c str> {
    if !(2..=63).contains(&value.len()) {
        return None;
    }

    let lowercase = value.to_lowercase();
    let distances =
        candidates.iter().take(MAX_CANDIDATES).filter(|it| it.len() <= 63).filter_map(|&candidate| {
            let whole = candidate.to_lowercase();
            let is_short_form = whole.ends_with(&format!("/{lowercase}"))
                || candidate.chars().filter(char::is_ascii_uppercase).eq(value.chars());
            let distance = if is_short_form { 0 } else { strsim::osa_distance(&lowercase, &whole) };
            (distance <= whole.len() / 3 || whole.starts_with(&lowercase)).then_some((distance, candidate))
        });
    distances.min().map(|(_, candidate)| candidate)
}
