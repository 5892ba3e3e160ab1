//! Everything that an operator can press or enter, from the console's own tables.

use schedscope_api::Rng;
use schedscope_tui::action::{Action, Context};
use schedscope_tui::commands::COMMANDS;
use schedscope_tui::keymap::{KeyTarget, load};

/// These leave the console or the cluster.
const LEAVING: [&str; 4] = ["quit", "suspend", "login", "lesson"];

pub const EVICTION_CONDITIONS: [&str; 2] = ["preemption", "victim ~ \"*victim\""];
const OTHER_CONDITIONS: [&str; 4] =
    ["point == Filter", "point == Bind", "chosen == n0", "outcome == Unschedulable"];

/// A key or a command line.
#[derive(Clone, Debug)]
pub struct Entry {
    pub keys: String,
    /// The command line that it stands for.
    pub line: String,
}

impl Entry {
    pub fn command(line: &str) -> Self {
        Self { keys: format!(":{line}\r"), line: line.to_owned() }
    }

    pub fn key(key: &str) -> Self {
        keys().into_iter().find(|entry| entry.keys == bytes_of(key)).unwrap()
    }
}

/// Returns each key, action and command once, in random order and with random arguments.
pub fn shuffled(rng: &mut Rng, pod: &str) -> Vec<Entry> {
    let mut entries = keys();
    let actions = Action::TABLE.iter().filter(|info| info.is_palette_only);
    entries.extend(actions.map(|info| Entry::command(info.name)));
    for info in COMMANDS {
        let line = format!("{} {}", info.name, arguments(info.arguments, rng, pod));
        entries.push(Entry::command(line.trim()));
    }

    entries.retain(|entry| !LEAVING.contains(&entry.line.split(' ').next().unwrap()));
    for end in (1..entries.len()).rev() {
        entries.swap(end, rng.below(end + 1));
    }
    entries
}

/// Returns the keys that apply outside a dialog.
fn keys() -> Vec<Entry> {
    use Context::{Confirm, Overlay, PlanPrompt, TextInput};
    let keymap = load::built_in();
    let bindings = keymap.bindings().iter();

    let entries =
        bindings.filter(|it| !matches!(it.context, Confirm | Overlay | PlanPrompt | TextInput)).map(|it| {
            let line = match it.target.as_ref().unwrap() {
                KeyTarget::Action(action) => action.name().to_owned(),
                KeyTarget::Command(line) => line.clone(),
            };
            Entry { keys: bytes_of(&it.key.to_string()), line }
        });
    entries.collect()
}

fn bytes_of(key: &str) -> String {
    let bytes = match key {
        "tab" => "\t",
        "backtab" | "shift-tab" => "\x1b[Z",
        "esc" => "\x1b[27u",
        "enter" => "\r",
        "space" => " ",
        "backspace" => "\x7f",
        "up" => "\x1b[A",
        "down" => "\x1b[B",
        "right" => "\x1b[C",
        "left" => "\x1b[D",
        "home" => "\x1b[H",
        "end" => "\x1b[F",
        "pgup" => "\x1b[5~",
        "pgdn" => "\x1b[6~",
        _ if key.len() == 1 => key,
        _ => {
            let letter =
                key.strip_prefix("ctrl-").unwrap_or_else(|| panic!("add the bytes of the key {key}"));
            return char::from(letter.as_bytes()[0] & 0x1f).to_string();
        }
    };
    bytes.to_owned()
}

/// Returns random arguments for a synopsis such as `[POD | pick [NODE] | abort]`.
fn arguments(synopsis: &str, rng: &mut Rng, pod: &str) -> String {
    // The innermost brackets come first.
    if let Some(end) = synopsis.find(']') {
        let start = synopsis[..end].rfind('[').unwrap();
        let inner =
            if rng.below(4) == 0 { String::new() } else { arguments(&synopsis[start + 1..end], rng, pod) };
        return arguments(&format!("{}{inner}{}", &synopsis[..start], &synopsis[end + 1..]), rng, pod);
    }

    let alternatives: Vec<&str> = synopsis.split('|').collect();
    let words = alternatives[rng.below(alternatives.len())].split_whitespace().map(|word| match word {
        "POD" | "NAME" | "KIND/NAME" => pod.to_owned(),
        "NODE" => "n1".to_owned(),
        "N" | "A" | "B" | "POSITION" => (1 + rng.below(2)).to_string(),
        "CONDITION" => condition(rng).to_owned(),
        "FILE" => format!("file-{}.rec", rng.below(1_000)),
        "DURATION" => "1s".to_owned(),
        word => word.to_owned(),
    });
    words.collect::<Vec<_>>().join(" ")
}

pub fn condition(rng: &mut Rng) -> &'static str {
    let conditions = [EVICTION_CONDITIONS.as_slice(), &EVICTION_CONDITIONS, &OTHER_CONDITIONS].concat();
    conditions[rng.below(conditions.len())]
}
