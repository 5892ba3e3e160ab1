//! Tests exported pages in headless Chromium, with the console as the reference.

use std::io::ErrorKind;
use std::net::TcpListener;

use serde::{Deserialize, Serialize};
use serde_json::json;
use tempfile::TempDir;

use schedscope_bundled::recordings;
use schedscope_tui::export::Range;
use schedscope_tui::shell::MouseInput;

use super::console::{Console, SIZE, assert_has};
use super::notes::authored;
use super::page::{MARKUP, page, with_markup};
use crate::support::process::Command;

const PHONE: (u16, u16) = (48, 36);

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
enum Action {
    Open(String),
    Key(&'static str),
    /// Clicks the first link or button with this text.
    Click(&'static str),
    /// Clicks a column and a row of the console.
    ClickAt(u16, u16),
    /// Runs a script until it returns true.
    Until(String),
}

#[derive(Debug, Deserialize)]
struct State {
    rows: Vec<String>,
    /// The title and the rows of the details of a cell, if they are open.
    details: Vec<String>,
    timeline: Vec<String>,
    hash: String,
    title: String,
    overflows: bool,
}

#[derive(Debug, Deserialize)]
struct Visit {
    /// The state after loading, and after each action.
    states: Vec<State>,
    requests: Vec<String>,
    messages: Vec<String>,
}

/// A directory with an `index.html`.
struct Site(TempDir);

impl Site {
    fn of(recording: &[u8]) -> Self {
        let directory = TempDir::new().unwrap();
        std::fs::write(directory.path().join("index.html"), page(recording, Range::default()).unwrap())
            .unwrap();
        Self(directory)
    }

    fn url(&self) -> String {
        format!("file://{}/index.html", self.0.path().display())
    }

    fn visit(&self, size: (u16, u16), actions: &[Action]) -> Visit {
        let python = std::env::var_os("SCHEDSCOPE_SELENIUM_PYTHON").unwrap_or_else(|| "python3".into());
        let script = json!({"url": self.url(), "phone": size == PHONE, "actions": actions});

        let output = Command::new(python)
            .args(["-c", include_str!("browser.py")])
            .input(script.to_string())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Like `visit`, and checks that the page fits its window, logs no error and loads nothing.
    fn states(&self, size: (u16, u16), actions: &[Action]) -> Vec<State> {
        let Visit { states, requests, messages } = self.visit(size, actions);
        let is_page = |url: &String| url.starts_with("file://") && url.ends_with(".html");

        assert!(!requests.is_empty() && requests.iter().all(is_page), "{requests:?}");
        assert!(messages.is_empty(), "{messages:?}");
        assert!(states.iter().all(|state| !state.overflows));
        states
    }
}

fn console_after(recording: &[u8], size: (u16, u16), keys: &[&str]) -> Console {
    let mut console = Console::replay(recording);
    console.press_as_on_page(size, keys);
    console
}

/// Returns the console's screen, without its controls, at the start and after each key.
fn screens(recording: &[u8], size: (u16, u16), keys: &str) -> Vec<Vec<String>> {
    let keys: Vec<&str> = keys.split(' ').collect();
    (0..=keys.len()).map(|n| console_after(recording, size, &keys[..n]).into_page_rows(size)).collect()
}

#[track_caller]
fn assert_same(states: &[State], screens: &[Vec<String>]) {
    assert_eq!(states.len(), screens.len());
    for (index, (state, screen)) in states.iter().zip(screens).enumerate() {
        let differing = state.rows.iter().zip(screen).filter(|(page, console)| page != console);
        let rows: String =
            differing.map(|(page, console)| format!("page    {page}\nconsole {console}\n")).collect();
        assert!(state.rows == *screen, "after {index} actions, at {}:\n{rows}", state.hash);
    }
}

fn built_in(name: &str) -> Vec<u8> {
    recordings::find(name).unwrap().bytes.to_vec()
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn keys_and_links_show_the_screen_of_the_console() {
    for (recording, keys) in [
        (built_in("preemption-pdb"), "s s s s s s ' n backspace backspace n b b n ' ' n b s '"),
        (built_in("gang-permit"), "' n n s s s n backspace b ' ' ' b"),
        (authored("n s s s n :cordon_c-4 n n"), "s s s s s s n s s s s b n s n backspace b b n n"),
        (
            authored(
                "n b s s s tab tab j enter :mark_--note_why 3 :mark_--note_how 2 2 n n 1 :mark_--note_end",
            ),
            "s s s ' ' '",
        ),
    ] {
        let site = Site::of(&recording);
        let screens = screens(&recording, SIZE, keys);
        let states = site.states(SIZE, &keys.split(' ').map(Action::Key).collect::<Vec<_>>());
        assert_same(&states, &screens);

        let links: Vec<Action> = states[1..7].iter().map(|it| Action::Open(site.url() + &it.hash)).collect();
        assert_same(&site.states(SIZE, &links), &screens[..7]);
    }
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn buttons_and_the_timeline_show_a_narrow_console_on_a_phone() {
    let recording = built_in("preemption-pdb");
    let clicks =
        ["Phase ›", "Cycle ›", "‹ Phase", "Note ›", "Note ›", "preemptor bound", "‹ Cycle", "‹ Note"];
    let mut screens = screens(&recording, PHONE, "s n backspace ' ' ' b");
    screens.push(screens[5].clone());

    assert_same(&Site::of(&recording).states(PHONE, &clicks.map(Action::Click)), &screens);
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn click_on_a_cell_shows_the_details_of_the_console() {
    let recording = authored("n");
    let site = Site::of(&recording);

    for (size, keys, node, cell, expected) in [
        (SIZE, "s s s", "b-4", "⊘", "b-4 × NodeUnschedulable"),
        (SIZE, "s s s s s", "c-2", "200", "c-2 × NodeAffinity score"),
        (SIZE, "n", "c-1", "45", "c-1 × NodeResourcesFit score"),
        (SIZE, "n", "a-4", "untolerated", "a-4 × TaintToleration"),
        (PHONE, "n", "c-2", "200", "c-2 × NodeAffinity score"),
    ] {
        let keys: Vec<&str> = keys.split(' ').collect();
        let rows = console_after(&recording, size, &keys).into_page_rows(size);
        let y =
            rows.iter().rposition(|row| row.contains(&format!(" {node} ")) && row.contains(cell)).unwrap();
        let x = rows[y].rsplit_once(cell).unwrap().0.chars().count();
        let [x, y] = [x, y].map(|it| u16::try_from(it).unwrap());

        let actions: Vec<Action> = keys
            .iter()
            .copied()
            .map(Action::Key)
            .chain([Action::ClickAt(x, y), Action::Key("esc")])
            .collect();
        let [.., clicked, closed] = &site.states(size, &actions)[..] else { panic!("too few states") };
        assert_eq!(clicked.details.first().map(String::as_str), Some(expected));
        assert!(closed.details.is_empty());

        let mut console = console_after(&recording, size, &keys);
        let below_tabs = y + 1;
        console.shell.on_mouse(MouseInput::Click, x, below_tabs);

        // The zoomed pane has the width of the page's details, and room for all lines.
        console.press("enter z");
        let rows = console.rows((45, 150));
        let inside =
            rows.iter().filter_map(|row| Some(row.strip_prefix("│ ")?.strip_suffix('│')?.trim_end()));
        assert_eq!(clicked.details[1..].join("\n"), inside.collect::<Vec<_>>().join("\n").trim_end());
    }
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn run_plays_to_the_end_and_the_text_can_be_selected() {
    let recording = authored("n n");
    let select = "getSelection().selectAllChildren(document.getElementById('screen')); \
                  return String(getSelection()).trimEnd().split('\\n').length === 36";
    let actions = [
        Action::Key("space"),
        Action::Until("return location.hash === '#cycle-2'".into()),
        Action::Until(select.into()),
    ];

    assert_same(&Site::of(&recording).states(SIZE, &actions)[3..], &screens(&recording, SIZE, "n n")[2..]);
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn markup_in_a_note_or_a_label_is_shown_as_text() {
    let no_injected_element =
        "return document.scripts.length === 2 && !document.querySelector('img, iframe')";
    let open_cell = "document.querySelector('#cells button').click(); return true";
    let actions =
        [Action::Key("'"), Action::Until(open_cell.into()), Action::Until(no_injected_element.into())];

    let state = Site::of(&with_markup()).states(SIZE, &actions).pop().unwrap();
    assert_eq!(state.title, format!("{MARKUP} - schedscope"));
    assert_has(&state.timeline.join("\n"), &[MARKUP]);
    assert_has(&state.rows.join("\n"), &["</script><img"]);
    assert_has(&state.details.join("\n"), &["</script><img"]);
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn policy_would_block_the_scripts_and_requests_of_markup_that_was_not_escaped() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());

    let site = Site::of(&authored("s"));
    let path = site.0.path().join("index.html");
    let injected = format!(
        "<script>document.title = 'ran'</script><img src={url} onerror=\"document.title = 'ran'\">\
         <script src={url}></script><link rel=stylesheet href={url}><p style=background:url({url})>x</p></aside>"
    );
    std::fs::write(&path, std::fs::read_to_string(&path).unwrap().replace("</aside>", &injected)).unwrap();

    let fetch = format!("return fetch('{url}', {{mode: 'no-cors'}}).then(() => false, () => true)");
    let visit = site.visit(SIZE, &[Action::Until(fetch)]);
    assert_eq!(visit.states[1].title, "test - schedscope");
    assert!(visit.messages.iter().any(|it| it.contains("Content Security Policy")), "{:?}", visit.messages);
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
#[ignore = "needs Chromium and Selenium"]
fn index_leads_to_the_page_of_every_built_in_recording() {
    let site = Site(TempDir::new().unwrap());
    let output = Command::schedscope()
        .args(["recording", "export", "--built-in", "-o"])
        .arg(site.0.path())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let actions: Vec<Action> =
        recordings::ALL.iter().flat_map(|it| [Action::Click(it.name), Action::Open(site.url())]).collect();
    let states = site.states(PHONE, &actions);
    for (recording, state) in recordings::ALL.iter().zip(states[1..].iter().step_by(2)) {
        assert_has(&state.rows[0], &[recording.name]);
    }
}
