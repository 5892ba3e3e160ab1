//! The pages `/statusz` and `/flagz`, as text or as `config.k8s.io` objects.

use std::collections::BTreeMap;

use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

use schedscope_api::Time;
use schedscope_scheduler::config::view::yaml_documents;
use schedscope_scheduler::config::{FeatureGates, Gate};

/// The name under which clients and dashboards know the component.
const COMPONENT: &str = "kube-scheduler";
const WARNING: &str = "Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility \
                       guarantees and is for debugging purposes only.";
const GROUP: &str = "config.k8s.io";

#[derive(Debug, thiserror::Error)]
pub(super) enum PageError {
    #[error("only the following media types are accepted: application/json, application/yaml, text/plain")]
    NotAcceptable,
    #[error("the page cannot be encoded as YAML")]
    Yaml,
}

pub(super) struct Page {
    pub content_type: String,
    pub body: String,
}

/// The contents of the pages.
#[derive(Debug)]
pub struct ZPages {
    /// When the process started.
    pub started: Time,
    /// The release that is reproduced, and the gates that enable the pages.
    pub gates: FeatureGates,
    /// The value of each flag, without secrets.
    pub flags: BTreeMap<String, String>,
}

impl ZPages {
    /// Renders the page at `path` for an `Accept` header. Returns `None` if there is no such page.
    pub(super) fn render(&self, path: &str, accept: &str, now: Time) -> Option<Result<Page, PageError>> {
        let (kind, (text, fields)) = match path {
            "/statusz" if self.gates.is_enabled(Gate::ComponentStatusz) => ("Statusz", self.status(now)),
            "/flagz" if self.gates.is_enabled(Gate::ComponentFlagz) => ("Flagz", self.flags()),
            _ => return None,
        };

        Some(match negotiate(accept, kind) {
            None => Err(PageError::NotAcceptable),
            Some(Format::Text) => Ok(Page {
                content_type: "text/plain; charset=utf-8".to_owned(),
                body: format!("\n{COMPONENT} {}\n{WARNING}\n{text}", kind.to_lowercase()),
            }),
            Some(Format::Object { media_type, version }) => {
                let mut object = json!({
                    "kind": kind, "apiVersion": format!("{GROUP}/{version}"), "metadata": {"name": COMPONENT},
                });
                for (name, value) in fields {
                    object[name] = value;
                }

                let body = match media_type {
                    "application/yaml" => yaml_documents([object]).map_err(|_| PageError::Yaml),
                    _ => Ok(format!("{object:#}")),
                };
                let content_type = format!("{media_type};g={GROUP};v={version};as={kind}");
                body.map(|body| Page { content_type, body })
            }
        })
    }

    fn status(&self, now: Time) -> (String, Vec<(&'static str, Value)>) {
        let version = self.gates.release().version();
        let [binary, emulation] =
            [version, version.without_patch()].map(|it| it.to_string().trim_start_matches('v').to_owned());
        let mut paths = vec!["/configz", "/flagz", "/healthz", "/livez", "/metrics", "/readyz"];
        paths.retain(|path| *path != "/flagz" || self.gates.is_enabled(Gate::ComponentFlagz));

        let up = now.saturating_since(self.started).as_secs();
        let started = Timestamp::from_nanosecond(self.started.as_nanos().into()).unwrap_or_default();

        let text = format!(
            "\nStarted: {}\nUp: {} hr {:02} min {:02} sec\nBinary version: {binary}\nEmulation version: {emulation}\n\
             Paths: {}\n",
            started.strftime("%a %b %e %H:%M:%S UTC %Y"),
            up / 3_600,
            up / 60 % 60,
            up % 60,
            paths.join(" "),
        );

        let fields = vec![
            ("startTime", self.started.to_rfc3339().into()),
            ("uptimeSeconds", up.into()),
            ("binaryVersion", binary.into()),
            ("emulationVersion", emulation.into()),
            ("paths", paths.into()),
        ];
        (text, fields)
    }

    fn flags(&self) -> (String, Vec<(&'static str, Value)>) {
        let text = self.flags.iter().map(|(name, value)| format!("{name}: {value}\n")).collect();
        (text, vec![("flags", json!(self.flags))])
    }
}

enum Format<'a> {
    Text,
    Object { media_type: &'a str, version: &'a str },
}

/// Returns the supported format with the highest quality. A request for an object must name its group, version and kind.
fn negotiate<'a>(accept: &'a str, kind: &str) -> Option<Format<'a>> {
    let candidate = |range: &'a str| {
        let mut parts = range.split(';').map(str::trim);
        let media_type = parts.next()?;
        let parameters: BTreeMap<&str, &str> = parts.filter_map(|part| part.split_once('=')).collect();
        let get = |name| parameters.get(name).copied();

        let format = match (media_type, get("v")) {
            ("" | "*/*" | "text/*" | "text/plain", _) => Format::Text,
            ("application/json" | "application/yaml", Some(version @ ("v1alpha1" | "v1beta1")))
                if get("g") == Some(GROUP) && get("as") == Some(kind) =>
            {
                Format::Object { media_type, version }
            }
            _ => return None,
        };
        Some((get("q").and_then(|quality| quality.parse().ok()).unwrap_or(1.0_f32), format))
    };

    accept.split(',').filter_map(candidate).min_by(|(a, _), (b, _)| b.total_cmp(a)).map(|(_, format)| format)
}
