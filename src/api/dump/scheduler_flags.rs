//! Reads the flags of a container that runs kube-scheduler.

use std::collections::BTreeMap;

/// The flags of kube-scheduler that affect its decisions. Others may hold credentials.
const FLAGS: &[&str] = &["config", "emulated-version", "feature-gates"];

/// Returns the flags that affect decisions, by name, or `None` if the container does not run kube-scheduler.
///
/// `arguments` are its `command` and `args`. A flag has the form `--name=value` or `--name value`, and feature gates
/// accumulate.
pub fn scheduler_flags<'a>(
    image: &str,
    arguments: impl Iterator<Item = &'a str>,
) -> Option<BTreeMap<String, String>> {
    // Splitting also finds the command in a shell script.
    let words: Vec<&str> = arguments.flat_map(str::split_whitespace).collect();
    let image = image.rsplit('/').next().and_then(|it| it.split([':', '@']).next());
    words
        .iter()
        .filter_map(|word| word.rsplit('/').next())
        .chain(image)
        .find(|it| *it == "kube-scheduler")?;
    let mut flags = BTreeMap::<String, String>::new();
    for (index, word) in words.iter().enumerate() {
        let Some(flag) = word.strip_prefix("--") else { continue };
        let (name, value) =
            flag.split_once('=').unwrap_or((flag, words.get(index + 1).copied().unwrap_or_default()));
        if FLAGS.contains(&name) {
            let earlier = flags.remove(name).filter(|_| name == "feature-gates").map(|gates| gates + ",");
            flags.insert(name.to_owned(), earlier.unwrap_or_default() + value.trim_matches(['"', '\'']));
        }
    }
    Some(flags)
}
