//! The flag syntax of Kubernetes components, so that `serve` accepts kube-scheduler's command line.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::ffi::OsString;

use clap::{Arg, ArgAction, ArgMatches, Command};
use schedscope_api::url::mask_urls;

/// The subcommand that has this syntax.
const SERVE: &str = "serve";
/// The kinds of values for which an empty one means that the flag is not set.
const UNSET_IF_EMPTY: [&str; 5] = ["FILE", "DIR", "URL", "IP", "VERSION"];

/// A value of a Boolean flag that Go does not accept.
#[derive(Debug, thiserror::Error)]
#[error("expected true or false")]
struct BoolError;

fn parse_bool(text: &str) -> Result<bool, BoolError> {
    match text {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Ok(true),
        "0" | "f" | "F" | "false" | "False" | "FALSE" => Ok(false),
        _ => Err(BoolError),
    }
}

/// Lets a Boolean flag take an optional value after `=`. Other flags are returned unchanged.
pub(crate) fn with_optional_bool(arg: Arg) -> Arg {
    if arg.get_value_parser().type_id() != TypeId::of::<bool>() {
        return arg;
    }
    let is_switch = matches!(arg.get_action(), ArgAction::SetTrue) && arg.get_default_values().is_empty();
    let arg = if is_switch { arg.default_value("false").hide_default_value(true) } else { arg };
    arg.action(ArgAction::Set)
        .value_parser(parse_bool)
        .value_name("BOOL")
        .num_args(0..=1)
        .require_equals(true)
        .default_missing_value("true")
}

/// Rewrites the forms that clap cannot parse, if the subcommand is `serve`: `_` in place of `-` in a name, an empty
/// path or address, and `--feature-gates` that is repeated or names the component.
pub(crate) fn normalize(root: &Command, arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.get(1).is_none_or(|word| word != SERVE) {
        return arguments;
    }
    let Some(serve) = root.find_subcommand(SERVE) else { return arguments };

    let is_unset_if_empty = |name: &str| {
        let arg = serve.get_arguments().find(|arg| arg.get_long() == Some(name));
        let kinds = arg.and_then(Arg::get_value_names).unwrap_or_default();
        kinds.iter().any(|kind| UNSET_IF_EMPTY.contains(&kind.as_str()))
    };

    let mut normalized = Vec::new();
    let mut gates = Vec::new();
    let mut words = arguments.into_iter().peekable();
    while let Some(word) = words.next() {
        let Some(flag) = word.to_str().and_then(|word| word.strip_prefix("--")) else {
            normalized.push(word);
            continue;
        };

        let (name, value) = flag.split_once('=').map_or((flag, None), |(name, value)| (name, Some(value)));
        let name = name.replace('_', "-");
        let is_gates = name == "feature-gates";
        let value = value.map(str::to_owned).or_else(|| {
            let next = words.next_if(|next| is_gates || next.is_empty())?;
            Some(next.to_string_lossy().into_owned())
        });

        match value {
            Some(list) if is_gates => {
                gates.push(list.strip_prefix("kube:").unwrap_or(&list).replace(",kube:", ","))
            }
            Some(value) if value.is_empty() && is_unset_if_empty(&name) => {}
            Some(value) => normalized.push(format!("--{name}={value}").into()),
            None => normalized.push(format!("--{name}").into()),
        }
    }

    if !gates.is_empty() {
        normalized.push(format!("--feature-gates={}", gates.join(",")).into());
    }
    normalized
}

/// Returns the value of each flag of `serve`, without the credentials in URLs. Empty for other subcommands.
pub(crate) fn values(root: &Command, matches: &ArgMatches) -> BTreeMap<String, String> {
    let Some(serve) = root.find_subcommand(SERVE) else { return BTreeMap::new() };
    let Some(matches) = matches.subcommand_matches(SERVE) else { return BTreeMap::new() };
    let entry = |arg: &Arg| {
        let values = matches.try_get_raw(arg.get_id().as_str()).ok()?.into_iter().flatten();
        let text = values.map(|value| value.to_string_lossy()).collect::<Vec<_>>().join(",");
        let text = mask_urls(&text);
        let text = match (arg.get_action(), matches.try_get_one::<bool>(arg.get_id().as_str())) {
            (ArgAction::Append, _) => format!("[{text}]"),
            (ArgAction::Help, _) => false.to_string(),
            (_, Ok(Some(is_set))) => is_set.to_string(),
            _ => text.into_owned(),
        };
        Some((arg.get_long()?.to_owned(), text))
    };
    serve.get_arguments().filter_map(entry).collect()
}
