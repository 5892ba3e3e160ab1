//! Extracts manifests from saved terminal output.
//!
//! A dump is often what a shell printed: manifests mixed with container logs (`kubectl cluster-info dump`),
//! kubectl's warnings and errors, prompts and headings. [`Transcript`] empties those lines while the input is
//! streamed, so logs use no memory and every manifest line keeps its number.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

const LOG_START: &[u8] = b"==== START logs for ";
const LOG_END: &[u8] = b"==== END logs for ";
/// The number of bytes kept of a log line, from its end. It exceeds the length of any end marker.
const LOG_LINE_TAIL: usize = 1024;
/// What troubleshoot.sh writes in place of a redacted value. In YAML, an unquoted `*` starts an alias.
const REDACTED: &[u8] = b"***HIDDEN***";
/// Maximum number of kubectl errors stored.
const MAX_ERRORS: usize = 100;
/// The number of bytes of an error that are examined.
const MAX_ERROR_LENGTH: usize = 400;
/// The starts of kubectl's error messages.
const ERROR_PREFIXES: &[&str] =
    &["Error from server", "error: ", "Unable to connect to ", "The connection to "];
/// The starts of the warnings and status messages of kubectl and Helm.
const MESSAGE_PREFIXES: &[&str] = &[
    "Warning: ",
    "WARNING: ",
    "No resources found",
    "Cluster info dumped to ",
    "Flag --",
    "Pulled: ",
    "Digest: sha256:",
    "Release \"",
];

/// A line that is not part of a manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Noise {
    /// A warning, a log message or a status message of kubectl or Helm.
    Message,
    /// An error message of kubectl.
    Error,
    /// A shell prompt, a heading or a Markdown fence, which starts the output of another command.
    Heading,
    /// The start of a container's log.
    LogStart,
}

impl Noise {
    /// Classifies a line. Returns `None` if it may be part of a manifest.
    pub fn of(line: &[u8]) -> Option<Self> {
        if matches!(line.first()?, b' ' | b'\t' | b'-' | b'#' | b'{' | b'"') {
            return None;
        }

        let starts_with =
            |prefixes: &[&str]| prefixes.iter().any(|prefix| line.starts_with(prefix.as_bytes()));
        if line.starts_with(LOG_START) {
            Some(Self::LogStart)
        } else if starts_with(ERROR_PREFIXES) {
            Some(Self::Error)
        } else if starts_with(MESSAGE_PREFIXES) || is_klog(line) || is_helm_log(line) {
            Some(Self::Message)
        } else if starts_with(&["===", "```"]) || is_prompt(line) {
            Some(Self::Heading)
        } else {
            None
        }
    }
}

/// Returns whether a line starts with a klog header: `I0102 15:04:05`.
fn is_klog(line: &[u8]) -> bool {
    matches!(line, [b'I' | b'W' | b'E' | b'F', a, b, c, d, b' ', _, _, b':', ..]
        if [a, b, c, d].iter().all(|digit| digit.is_ascii_digit()))
}

/// Returns whether a line is from the log of `helm --debug`: `install.go:225: [debug] ...`, or `level=DEBUG msg=...`.
fn is_helm_log(line: &[u8]) -> bool {
    let first_word = line.split(|byte| *byte == b' ').next().unwrap_or_default();
    first_word == b"level=DEBUG" || find(first_word, b".go:").is_some() && find(line, b" [debug] ").is_some()
}

/// Returns whether a line is a shell prompt or a shell trace that runs kubectl: `me@host:~$ kubectl get pods`.
fn is_prompt(line: &[u8]) -> bool {
    [&b" kubectl "[..], b" oc ", b" k "].iter().any(|command| {
        let prompt = find(line, command).and_then(|at| line.get(..at)).unwrap_or_default();
        matches!(prompt.last(), Some(b'$' | b'#' | b'>' | b'%' | b'+'))
            && !prompt.contains(&b'"')
            && find(prompt, b": ").is_none()
    })
}

fn find(text: &[u8], part: &[u8]) -> Option<usize> {
    text.windows(part.len()).position(|window| window == part)
}

/// A failed request. Its message is not kept, because it may contain credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestError {
    /// The API server denied the request.
    Forbidden {
        /// The resource, such as `pods` or `deployments.apps`, unless the request was for one object.
        resource: Option<String>,
    },
    /// The object or the resource type does not exist.
    NotFound,
    /// The API server returned another error, with this reason, such as `Timeout`.
    Server(String),
    /// The API server could not be reached.
    Connection,
    /// Any other error.
    Other,
}

impl RequestError {
    /// Classifies the `reason` and the `message` of a Status object.
    pub fn from_status(reason: &str, message: &str) -> Self {
        match reason {
            "Forbidden" => {
                let is_name = |name: &&str| {
                    name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-'))
                };
                let resource = message.split_once(" is forbidden").map(|(resource, _)| resource);
                Self::Forbidden { resource: resource.filter(is_name).map(str::to_owned) }
            }
            "NotFound" => Self::NotFound,
            _ if !reason.is_empty() && reason.bytes().all(|byte| byte.is_ascii_alphabetic()) => {
                Self::Server(reason.to_owned())
            }
            _ => Self::Other,
        }
    }

    /// Classifies an error message of kubectl.
    fn from_line(line: &str) -> Self {
        match line.strip_prefix("Error from server (").and_then(|rest| rest.split_once("): ")) {
            Some((reason, message)) => Self::from_status(reason, message),
            None if line.starts_with("error: the server doesn't have a resource type") => Self::NotFound,
            None if line.starts_with("Unable to connect") || line.starts_with("The connection") => {
                Self::Connection
            }
            None => Self::Other,
        }
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Forbidden { resource: Some(resource) } => write!(f, "Forbidden ({resource})"),
            Self::Forbidden { resource: None } => f.write_str("Forbidden"),
            Self::NotFound => f.write_str("NotFound"),
            Self::Server(reason) => f.write_str(reason),
            Self::Connection => f.write_str("unable to connect to the server"),
            Self::Other => f.write_str("an error (see the file for its text)"),
        }
    }
}

/// The position in what Helm prints about a release, as in `helm install --dry-run` and `helm get all`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum HelmSection {
    /// No release has started.
    #[default]
    Outside,
    /// The header, the values or the notes, which end at a document separator.
    Text,
    /// The hooks or the manifest.
    Manifests,
}

impl HelmSection {
    /// Returns the section of the next line. `is_in_object` is whether the line may continue an object.
    fn next(self, line: &[u8], is_in_object: bool) -> Self {
        match self {
            Self::Outside if line.starts_with(b"NAME: ") && !is_in_object => Self::Text,
            Self::Text if line == b"---" || Noise::of(line) == Some(Noise::Heading) => Self::Manifests,
            Self::Manifests if line.starts_with(b"NAME: ") || matches!(line, b"MANIFEST:" | b"NOTES:") => {
                Self::Text
            }
            _ => self,
        }
    }
}

/// What a transcript contains apart from manifests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// The first errors of kubectl.
    pub errors: Vec<RequestError>,
    /// Whether there are container logs, as in the output of `kubectl cluster-info dump`.
    pub has_logs: bool,
    /// Whether a container's log does not end, so that the manifests after it are missing.
    pub is_truncated: bool,
    /// Whether a log ends twice. Its container has then printed the end marker itself, and may have printed the
    /// manifests that follow it.
    pub has_forged_marker: bool,
}

/// The state of the current YAML document.
#[derive(Debug, Default)]
struct Document {
    has_api_version: bool,
    /// Whether the document is a list as kubectl prints it.
    is_list: bool,
    /// Whether a heading or a log has followed the document.
    is_followed: bool,
    /// The last line, without its line feed, if it can be replaced by a document separator.
    spare_line: Option<Range<usize>>,
}

/// A streaming filter that reduces terminal output to its manifests.
#[derive(Debug, Default)]
pub struct Transcript {
    /// The filtered lines, followed by the unfiltered start of the current line.
    text: Vec<u8>,
    line_start: usize,
    /// The marker that ends the current container log.
    log_end: Option<Vec<u8>>,
    /// The markers of the logs that have ended, and their total length.
    ended_logs: BTreeSet<Vec<u8>>,
    ended_size: usize,
    helm: HelmSection,
    document: Document,
    findings: Findings,
}

impl Transcript {
    /// Returns a whole text without the lines that are no part of a manifest. One with an error of kubectl or with a
    /// container log stays as it is, because objects may be missing.
    pub fn manifests_of(text: String) -> String {
        let mut transcript = Self::default();
        transcript.push(text.as_bytes());

        let (manifests, findings) = transcript.finish();
        if findings == Findings::default() { String::from_utf8(manifests).unwrap_or(text) } else { text }
    }

    /// Reserves memory for `size` bytes in total, so that the text is not copied as it grows. If that much is not
    /// available, the text grows as needed.
    pub fn reserve(&mut self, size: u64) {
        let size = usize::try_from(size).unwrap_or(0);
        _ = self.text.try_reserve_exact(size.saturating_sub(self.text.len()));
    }

    /// Makes room for the next `length` bytes of input. Returns false if there is not enough memory.
    pub fn make_room(&mut self, length: usize) -> bool {
        // Doubling would reserve far more than the size limit of the input.
        let has_room = self.text.capacity() - self.text.len() >= length;
        has_room || self.text.try_reserve_exact(length.max(self.text.len() / 4)).is_ok()
    }

    /// Appends input, which may end anywhere in a line.
    pub fn push(&mut self, input: &[u8]) {
        let mut start = 0;
        for end in memchr::memchr_iter(b'\n', input) {
            self.text.extend_from_slice(input.get(start..end).unwrap_or_default());
            self.filter_line();
            self.text.push(b'\n');
            self.line_start = self.text.len();
            start = end + 1;
        }
        self.text.extend_from_slice(input.get(start..).unwrap_or_default());

        let tail = self.text.len().saturating_sub(LOG_LINE_TAIL);
        if self.log_end.is_some() && tail > self.line_start {
            self.text.drain(self.line_start..tail);
        }
    }

    /// Returns the number of bytes that are held in memory.
    pub const fn size(&self) -> usize {
        self.text.len() + self.ended_size
    }

    /// Returns the manifests, and what else was found.
    pub fn finish(mut self) -> (Vec<u8>, Findings) {
        self.filter_line();
        self.findings.is_truncated |= self.log_end.is_some();
        self.text.shrink_to_fit();
        (self.text, self.findings)
    }

    fn filter_line(&mut self) {
        let line = self.text.get(self.line_start..).unwrap_or_default().trim_ascii_end();
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        if line.ends_with(b"====")
            && let Some(marker) = memchr::memmem::rfind(line, LOG_END).and_then(|at| line.get(at..))
        {
            self.findings.has_forged_marker |= self.ended_logs.contains(marker);
        }

        if self.log_end.is_some() {
            // The marker follows the log directly, even if that does not end with a line feed.
            if let Some(end) = self.log_end.take_if(|end| line.ends_with(end)) {
                self.ended_size += end.len();
                self.ended_logs.insert(end);
            }
        } else {
            self.helm = self.helm.next(line, self.document.has_api_version);
            match Noise::of(line) {
                _ if self.helm == HelmSection::Text => self.document.is_followed = true,
                None => return self.keep_line(),
                Some(Noise::Message) => {}
                Some(Noise::Error) if self.findings.errors.len() >= MAX_ERRORS => {}
                Some(Noise::Error) => {
                    let start = line.get(..MAX_ERROR_LENGTH).unwrap_or(line);
                    self.findings.errors.push(RequestError::from_line(&String::from_utf8_lossy(start)));
                }
                Some(Noise::Heading) => self.document.is_followed = true,
                Some(Noise::LogStart) => {
                    let container = line.get(LOG_START.len()..).unwrap_or_default();
                    self.log_end = Some([LOG_END, container].concat());
                    self.document.is_followed = true;
                    self.findings.has_logs = true;
                }
            }
        }

        self.text.truncate(self.line_start);
        self.document.spare_line = Some(self.line_start..self.line_start);
    }

    /// Keeps the current line. If it starts the YAML output of another command, which was appended without a
    /// document separator, a separator replaces an earlier line.
    fn keep_line(&mut self) {
        self.quote_redacted_value();
        let line = self.text.get(self.line_start..).unwrap_or_default().trim_ascii_end();
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        if line.is_empty() || line.starts_with(b"#") {
            return;
        }

        let spare_line = self.document.spare_line.take();
        if line.starts_with(b"---") {
            self.document = Document::default();
        } else if line == b"kind: List" {
            self.document.is_list = true;
        } else if self.document.is_list && matches!(line, b"  resourceVersion: \"\"" | b"  selfLink: \"\"") {
            self.document.spare_line = Some(self.line_start..self.text.len());
        } else if line.starts_with(b"apiVersion:") {
            let is_complete = self.document.is_list || self.document.is_followed;
            if self.document.has_api_version
                && is_complete
                && let Some(spare_line) = spare_line
            {
                self.text.splice(spare_line, *b"---");
                self.document.is_list = false;
            }
            self.document.has_api_version = true;
            self.document.is_followed = false;
        }
    }

    /// Quotes a YAML value that starts with the redaction marker.
    fn quote_redacted_value(&mut self) {
        let line = self.text.get(self.line_start..).unwrap_or_default().trim_ascii_end();
        let Some(at) = memchr::memchr(b'*', line) else { return };
        let (before, value) = line.split_at(at);
        let is_value = before.ends_with(b": ") || before.trim_ascii_start() == b"- ";
        let has_quotes = line.iter().any(|byte| matches!(byte, b'"' | b'\'' | b'{'));
        if value.starts_with(REDACTED) && is_value && !has_quotes {
            let end = self.line_start + line.len();
            self.text.insert(end, b'\'');
            self.text.insert(self.line_start + at, b'\'');
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn filter(input: &[u8], chunk: usize) -> (String, Findings) {
        let mut transcript = Transcript::default();
        input.chunks(chunk).for_each(|chunk| transcript.push(chunk));
        let (text, findings) = transcript.finish();
        (String::from_utf8_lossy(&text).into_owned(), findings)
    }

    fn text(input: &str) -> String {
        filter(input.as_bytes(), 7).0
    }

    const START: &str = "==== START logs for container c of pod a/b ====\n";
    const END: &str = "==== END logs for container c of pod a/b ====\n";

    #[test]
    fn logs_become_empty_lines_whatever_they_contain() {
        let log = format!("kind: Pod\n==== END logs for container x of pod y/z ====\n{}", "x".repeat(5000));
        let (text, findings) = filter(format!("{{}}\n{START}{log}{END}{{}}\n").as_bytes(), 100);
        assert_eq!(text, "{}\n\n\n\n\n{}\n");
        assert_eq!(findings, Findings { has_logs: true, ..Findings::default() });
    }

    #[test]
    fn a_log_without_an_end_is_truncation_and_uses_no_memory() {
        let mut transcript = Transcript::default();
        transcript.push(START.as_bytes());
        (0..100).for_each(|_| transcript.push(&[0xff; 4096]));
        assert_eq!(transcript.size(), 1 + LOG_LINE_TAIL);
        assert!(transcript.finish().1.is_truncated);
    }

    #[test]
    fn messages_of_kubectl_are_removed_and_its_errors_are_kept() {
        let input = "Warning: v1 Endpoints is deprecated\nI0102 15:04:05.000001 7 request.go:1] Waited\n\
                     kind: Pod\nError from server (Forbidden): no\r\n  error: kept\n";
        let (text, findings) = filter(input.as_bytes(), 3);
        assert_eq!(text, "\n\nkind: Pod\n\n  error: kept\n");
        assert_eq!(findings.errors, [RequestError::Forbidden { resource: None }]);
    }

    #[test]
    fn the_text_around_the_manifests_of_a_helm_release_is_removed() {
        let input = "Pulled: a\nNAME: r\nCOMPUTED VALUES:\na: b\nHOOKS:\n---\nkind: Job\nMANIFEST:\n---\nkind: Pod\nNOTES:\na: b: c\n";
        assert_eq!(text(input), "\n\n\n\n\n---\nkind: Job\n\n---\nkind: Pod\n\n\n");
    }

    #[test]
    fn appended_yaml_outputs_are_separated_without_moving_lines() {
        let list = "apiVersion: v1\nitems: []\nkind: List\nmetadata:\n";
        let trailer = "  resourceVersion: \"\"\n";
        assert_eq!(text(&format!("{list}{trailer}{list}{trailer}")), format!("{list}---\n{list}{trailer}"));
        assert_eq!(
            text("me@host:~$ kubectl get no a -o yaml\napiVersion: v1\n=== pods ===\napiVersion: v1\n"),
            "\napiVersion: v1\n---\napiVersion: v1\n"
        );
    }

    #[test]
    fn handwritten_manifests_are_unchanged() {
        for input in [
            "apiVersion: v1\n\napiVersion: v1\n",
            "kind: List\n\napiVersion: v1\n# $ kubectl apply -f .\nitems: []",
            "note: run $ kubectl get pods\n",
            "[{\"note\": \"$ kubectl get pods\", \"ip\": \"***HIDDEN***\"}]\n",
            "\u{feff}a: &x 1\r\nb: *x\r\n",
        ] {
            assert_eq!(text(input), input);
        }
    }

    #[test]
    fn redacted_yaml_values_are_quoted() {
        assert_eq!(
            text("ip: ***HIDDEN***\r\n  - ***HIDDEN***/20\nurl: http://***HIDDEN***\n"),
            "ip: '***HIDDEN***'\r\n  - '***HIDDEN***/20'\nurl: http://***HIDDEN***\n"
        );
    }

    proptest! {
        #[test]
        fn the_line_count_is_kept_and_chunks_do_not_matter(
            pieces in prop::collection::vec(prop::sample::select(vec![
                START, END, "\n", "apiVersion: v1\n", "kind: List\n", "  selfLink: \"\"\n", "---\n", "===", "# c\n",
                "a: ***HIDDEN***", "error: x", "\r",
            ]), 0..30),
            chunk in 1..40usize,
        ) {
            let input = pieces.concat();
            let whole = filter(input.as_bytes(), usize::MAX);
            prop_assert_eq!(whole.0.matches('\n').count(), input.matches('\n').count());
            prop_assert_eq!(filter(input.as_bytes(), chunk), whole);
        }
    }
}
