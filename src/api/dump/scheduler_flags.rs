//! Reads the flags of a container that runs kube-scheduler.

use std::collections::BTreeMap;

/// The flags of kube-scheduler that affect its decisions. Others may hold credentials.
const FLAGS: &[&str] = &["config", "emulated-version", "feature-gates"];

/// Returns the flags that affect decisions, by name, or `None` if the container runs neither kube-scheduler nor
/// `schedscope serve` as a scheduler.
///
/// `arguments` are its `command` and `args`. A flag has the form `--name=value` or `--name value`, and feature gates
/// accumulate. They are returned without spaces and without the component prefix `kube:`.
pub fn scheduler_flags<'a>(
    image: &str,
    arguments: impl Iterator<Item = &'a str>,
) -> Option<BTreeMap<String, String>> {
    // Splitting also finds the command in a shell script.
    let words: Vec<&str> = arguments.flat_map(str::split_whitespace).collect();
    let image_name = image.rsplit('/').next().and_then(|name| name.split([':', '@']).next());
    let programs = words.iter().filter_map(|word| word.rsplit('/').next());
    let is_serving = words.contains(&"serve") && !words.contains(&"--observe");
    if !programs
        .chain(image_name)
        .any(|program| program == "kube-scheduler" || program == "schedscope" && is_serving)
    {
        return None;
    }

    let mut flags = BTreeMap::<String, String>::new();
    for (index, word) in words.iter().enumerate() {
        let Some(flag) = word.strip_prefix("--") else { continue };
        let mut rest = words.iter().skip(index + 1).copied();
        let (name, first) = flag.split_once('=').unwrap_or_else(|| (flag, rest.next().unwrap_or_default()));
        if !FLAGS.contains(&name) {
            continue;
        }

        // A list may have a space after each comma.
        let mut value = first.to_owned();
        while let Some(next) = rest.next().filter(|next| value.ends_with(',') && !next.starts_with('-')) {
            value.push_str(next);
        }
        let value = value.trim_matches(['"', '\'']);

        let entry = flags.entry(name.to_owned()).or_default();
        if name == "feature-gates" {
            let gates = entry.split(',').chain(value.split(',')).filter(|gate| !gate.is_empty());
            *entry = gates.map(|gate| gate.trim_start_matches("kube:")).collect::<Vec<_>>().join(",");
        } else {
            value.clone_into(entry);
        }
    }

    Some(flags)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn feature_gates_may_have_spaces_and_a_component() {
        let command = ["kube-scheduler", "--feature-gates=A=true, kube:B=false,", "--token=secret"];
        let arguments = command.into_iter().chain(["--feature-gates", "kube:C=true"]);
        let expected = BTreeMap::from([("feature-gates".to_owned(), "A=true,B=false,C=true".to_owned())]);
        assert_eq!(scheduler_flags("image", arguments), Some(expected));
    }
}
