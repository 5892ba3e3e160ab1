//! The flags of a change, as kubectl spells them.

use std::fmt;
use std::ops::RangeInclusive;

/// What a flag does in a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Namespace,
    Selector,
    Zone,
    Surge,
    InPlace,
    Replicas,
    Force,
    /// The simulation of any change is the same with the flag.
    Implied,
    /// The simulation of a drain is the same with the flag.
    ImpliedByDrain,
    /// The flag changes how long a drain waits.
    Waiting,
    /// The flag changes which pods a drain removes, so the verdict would be for another drain.
    Pods,
}

/// Each flag with its role, and whether it requires a value.
const FLAGS: [(&str, Role, bool); 19] = [
    ("-n", Role::Namespace, true),
    ("--namespace", Role::Namespace, true),
    ("-l", Role::Selector, true),
    ("--selector", Role::Selector, true),
    ("--zone", Role::Zone, true),
    ("--surge", Role::Surge, true),
    ("--in-place", Role::InPlace, false),
    ("--replicas", Role::Replicas, true),
    ("--force", Role::Force, false),
    ("--dry-run", Role::Implied, false),
    ("--overwrite", Role::Implied, false),
    ("--ignore-daemonsets", Role::ImpliedByDrain, false),
    ("--delete-emptydir-data", Role::ImpliedByDrain, false),
    ("--chunk-size", Role::ImpliedByDrain, true),
    ("--grace-period", Role::Waiting, true),
    ("--timeout", Role::Waiting, true),
    ("--skip-wait-for-delete-timeout", Role::Waiting, true),
    ("--disable-eviction", Role::Pods, false),
    ("--pod-selector", Role::Pods, true),
];

/// A flag that is invalid, or belongs to none of the changes.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum FlagError {
    #[error("unknown flag {0:?}")]
    Unknown(String),
    #[error("{0} requires a value")]
    MissingValue(&'static str),
    #[error("-n is given twice. Name each namespace with its object, as in: scale deploy/shop/web 5")]
    TwoNamespaces,
    #[error("{0} selects the nodes of a change that names none, as in: drain {0} {1:?}")]
    UnusedSelector(&'static str, String),
    #[error("--surge requires upgrade, as in: upgrade -l pool=general --surge 2")]
    UnusedSurge,
    /// `--in-place` belongs to no upgrade.
    #[error("--in-place requires upgrade, and excludes --surge, as in: upgrade -l pool=general --in-place")]
    UnusedInPlace,
    #[error("--replicas requires scale without a number, as in: scale deploy/web --replicas 5")]
    UnusedReplicas,
    #[error("-n does not apply to a file here: set metadata.namespace in the file")]
    NamespaceOfFile,
    #[error("{0} applies only to drain")]
    RequiresDrain(&'static str),
    #[error(
        "{0} is not simulated. To remove only some pods, or to bypass their budgets, use: cordon NODE delete pod NAME"
    )]
    NotSimulated(&'static str),
}

/// A flag of `kubectl drain` that the simulation accepts and does not follow. `Display` tells the user so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IgnoredFlag(&'static str);

impl fmt::Display for IgnoredFlag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} is not simulated: the drain waits for every pod, with the pod's own grace period",
            self.0
        )
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Flag<'a> {
    name: &'static str,
    pub role: Role,
    pub value: &'a str,
    /// The number of words before it that are not flags.
    position: usize,
}

/// The flags of a list of changes that no change has taken yet.
#[derive(Debug)]
pub(super) struct Flags<'a> {
    unused: Vec<Flag<'a>>,
    n_words: usize,
}

impl<'a> Flags<'a> {
    /// Separates the flags from the other words.
    pub fn extract(all: &[&'a str]) -> Result<(Self, Vec<&'a str>), FlagError> {
        let mut unused = Vec::new();
        let mut words = Vec::new();
        let mut rest = all.iter().copied();
        while let Some(word) = rest.next() {
            // An expression can contain anything.
            if matches!(words[..], [.., "rule", "filter" | "score"]) {
                words.push(word);
                words.extend(&mut rest);
            } else if let Some((name, attached)) = split_flag(word) {
                let known = FLAGS.into_iter().find(|(known, ..)| *known == name);
                let (name, role, requires_value) =
                    known.ok_or_else(|| FlagError::Unknown(name.to_owned()))?;
                let value = match attached {
                    Some(value) => value,
                    None if requires_value => rest.next().ok_or(FlagError::MissingValue(name))?,
                    None => "true",
                };

                let is_default = match name {
                    "--grace-period" => value.starts_with('-'),
                    "--dry-run" => value == "none",
                    _ => !requires_value && value == "false",
                };
                if !is_default {
                    unused.push(Flag { name, role, value, position: words.len() });
                }
            } else {
                words.push(word);
            }
        }
        Ok((Self { unused, n_words: words.len() }, words))
    }

    /// Returns the namespace, which applies to all changes.
    pub fn namespace(&self) -> Result<Option<&'a str>, FlagError> {
        let mut values =
            self.unused.iter().filter(|flag| flag.role == Role::Namespace).map(|flag| flag.value);
        let first = values.next();
        if values.any(|other| Some(other) != first) { Err(FlagError::TwoNamespaces) } else { Ok(first) }
    }

    pub fn has(&self, name: &str) -> bool {
        self.unused.iter().any(|flag| flag.name == name)
    }

    /// Removes and returns a flag that has one of `roles` and is within `positions`, the range of one change.
    ///
    /// With `may_be_distant`, a flag before the first change or after the last one is also accepted.
    pub fn take(
        &mut self,
        roles: &[Role],
        positions: &RangeInclusive<usize>,
        may_be_distant: bool,
    ) -> Option<Flag<'a>> {
        let find = |is_at: &dyn Fn(usize) -> bool| {
            self.unused.iter().position(|flag| roles.contains(&flag.role) && is_at(flag.position))
        };
        let is_shared = |at| may_be_distant && (at == 0 || at == self.n_words);

        let index = find(&|at| positions.contains(&at)).or_else(|| find(&is_shared))?;
        Some(self.unused.remove(index))
    }

    /// Checks the flags that no change has taken, and returns those that are ignored.
    pub fn finish(self, has_drain: bool) -> Result<Vec<IgnoredFlag>, FlagError> {
        let mut ignored = Vec::new();
        for Flag { name, role, value, .. } in self.unused {
            match role {
                Role::Namespace | Role::Implied => {}
                Role::Selector | Role::Zone => return Err(FlagError::UnusedSelector(name, value.to_owned())),
                Role::Surge => return Err(FlagError::UnusedSurge),
                Role::InPlace => return Err(FlagError::UnusedInPlace),
                Role::Replicas => return Err(FlagError::UnusedReplicas),
                _ if !has_drain => return Err(FlagError::RequiresDrain(name)),
                Role::Force | Role::ImpliedByDrain => {}
                Role::Waiting => ignored.push(IgnoredFlag(name)),
                Role::Pods => return Err(FlagError::NotSimulated(name)),
            }
        }
        Ok(ignored)
    }
}

/// Makes one word of a quoted value, such as the selector `'pool in (a, b)'`, and removes the quotes, as a shell does.
pub(super) fn join_quoted(mut words: &[&str]) -> Vec<String> {
    let mut joined = Vec::new();
    while let [first, ..] = words {
        if matches!(words, ["rule", "filter" | "score", ..]) {
            joined.extend(words.iter().map(|word| (*word).to_owned()));
            break;
        }

        let (word, n_words) = quoted_word(words).unwrap_or_else(|| ((*first).to_owned(), 1));
        joined.push(word);
        words = &words[n_words..];
    }
    joined
}

/// Returns the value that a quote in the first word starts, and the number of words that it spans.
fn quoted_word(words: &[&str]) -> Option<(String, usize)> {
    if !words.first()?.contains(['\'', '"']) {
        return None;
    }
    (1..=words.len())
        .find_map(|n_words| Some((shlex::split(&words[..n_words].join(" "))?.join(" "), n_words)))
}

/// Splits `--name`, `--name=VALUE`, `-n`, `-nVALUE` or `-n=VALUE`. Returns `None` for `-`, a number or any other word.
fn split_flag(word: &str) -> Option<(&str, Option<&str>)> {
    match word.as_bytes() {
        [b'-', b'-', ..] => {
            Some(word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value))))
        }
        [b'-', letter] if letter.is_ascii_alphabetic() => Some((word, None)),
        [b'-', letter, ..] if letter.is_ascii_alphabetic() => {
            let (name, value) = word.split_at(2);
            Some((name, Some(value.strip_prefix('=').unwrap_or(value))))
        }
        _ => None,
    }
}
