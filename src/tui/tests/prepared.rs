//! Tests that building rows and pages in background jobs, as for large clusters, changes only when they
//! appear.

use std::sync::{Arc, LazyLock};

use proptest::prelude::*;

use schedscope_api::NamespacedName;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{RunCommand, SessionCommand, SessionView};
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen};
use super::fixture;

const SIZE: (u16, u16) = (170, 40);

/// The views after each of four cycles on 320 nodes. The second pod fits nowhere.
static VIEWS: LazyLock<Vec<SessionView>> = LazyLock::new(|| {
    let nodes = (0..320).map(|i| node(&format!("n-{i:03}"), &(2 + i % 7).to_string()));
    let pods = (0..20).map(|i| pod(&format!("p-{i:02}"), if i == 1 { "99" } else { "3" }, "", ""));
    let mut simulator = sandbox(&nodes.chain(pods).collect::<String>());
    let step = |_| {
        simulator.step_cycle();
        fixture::session(simulator.scheduler().view())
    };
    (0..4).map(step).collect()
});

fn console(has_jobs: bool) -> Shell {
    let mut shell = dark_shell(VIEWS[0].clone());
    if has_jobs {
        shell.enable_background_jobs();
    }
    settled(&mut shell);
    shell
}

/// Runs background jobs until none produces a change, and returns the screen.
fn settled(shell: &mut Shell) -> String {
    for _ in 0..8 {
        let text = screen(shell, SIZE);
        if shell.take_jobs().into_iter().map(|job| usize::from(job.run())).sum::<usize>() == 0 {
            return text;
        }
    }
    panic!("the jobs do not finish");
}

#[test]
fn frame_shows_the_previous_rows_until_the_new_ones_are_ready() {
    let mut shell = console(true);
    shell.on_view(Arc::new(VIEWS[1].clone()));
    let before = screen(&mut shell, SIZE);
    assert!(before.contains("matrix · score") && before.contains("cycle 1 · default/p-00"), "{before}");
    shell.set_redraw_pending(true);
    assert!(screen(&mut shell, SIZE).contains("updating"));
    let after = settled(&mut shell);
    assert!(after.contains("0 of 320 fit") && after.contains("cycle 2 · default/p-01"), "{after}");
}

#[test]
fn keys_typed_before_jobs_finish_act_on_the_requested_rows() {
    let mut shell = console(true);
    assert_eq!(press(&mut shell, "/ t / p - 1 7 enter c"), [ShellEffect::Copy("default/p-17".to_owned())]);
    assert_eq!(press(&mut shell, ":show_nodes / 2 1 9 enter c"), [ShellEffect::Copy("n-219".to_owned())]);
    press(&mut shell, ":find p - 0 9 enter");
    assert_eq!(shell.selected(), Some(&Subject::Pod(NamespacedName::new("default", "p-09"))));
}

#[test]
fn filter_typed_during_a_view_update_applies_to_the_newest_rows() {
    let mut shell = console(true);
    shell.on_view(Arc::new(VIEWS[3].clone()));
    press(&mut shell, "/ p - 0");
    assert!(settled(&mut shell).contains("activeQ 6 of 16"));
}

const KEYS: [&str; 16] = [
    ":show_queues",
    ":show_cycle",
    ":show_matrix",
    ":show_nodes",
    ":show_details",
    "j",
    "G",
    "l",
    "m",
    ":sort",
    "h",
    "enter",
    "esc",
    "/",
    ":find",
    "?",
];

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    #[ignore = "slow"]
    fn background_jobs_give_the_same_screen_as_synchronous_drawing(steps in proptest::collection::vec(0..KEYS.len() + 4, 1..14)) {
        let mut shells = [console(true), console(false)];
        for step in steps {
            let [with_jobs, inline] = shells.each_mut().map(|shell| {
                match KEYS.get(step) {
                    Some(key) => drop(press(shell, key)),
                    None => shell.on_view(Arc::new(VIEWS[step - KEYS.len()].clone())),
                }
                settled(shell)
            });
            prop_assert!(with_jobs == inline, "{with_jobs}\n{inline}");
        }
    }
}

#[test]
fn mode_without_rows_selects_no_cell_of_the_previous_mode() {
    let mut shells = [console(true), console(false)];
    for shell in &mut shells {
        press(shell, ":show_matrix");
        settled(shell);
        shell.on_view(Arc::new(VIEWS[1].clone()));
        settled(shell);
    }
    for _ in 0..4 {
        let [with_jobs, inline] = shells.each_mut().map(|shell| {
            press(shell, "m");
            settled(shell)
        });
        assert_eq!(with_jobs, inline);
    }
}

#[test]
fn pane_that_is_shown_again_does_not_act_on_stale_rows() {
    let [with_jobs, inline] = [true, false].map(|has_jobs| {
        let mut shell = console(has_jobs);
        press(&mut shell, ":show_cycle z");
        shell.on_view(Arc::new(VIEWS[3].clone()));
        settled(&mut shell);
        press(&mut shell, ":show_matrix c")
    });
    assert_eq!(with_jobs, inline);
    assert_ne!(
        with_jobs,
        press(&mut console(true), ":show_matrix c"),
        "another node had the highest score at first"
    );
}

#[test]
fn unacknowledged_run_is_shown_as_starting_and_the_same_key_pauses() {
    let mut shell = console(true);
    assert_eq!(press(&mut shell, "space"), [ShellEffect::Session(SessionCommand::Run(RunCommand::Continue))]);
    shell.set_awaiting_reply(true);
    shell.set_redraw_pending(true);
    assert!(settled(&mut shell).contains("starting"));
    assert_eq!(press(&mut shell, "space"), [ShellEffect::Session(SessionCommand::Run(RunCommand::Pause))]);
    assert!(settled(&mut shell).contains("paused"));
}

#[test]
fn two_keys_without_a_frame_between_them_run_and_pause() {
    let mut shell = console(false);
    assert_eq!(press(&mut shell, ":run"), [ShellEffect::Session(SessionCommand::Run(RunCommand::Continue))]);
    shell.set_awaiting_reply(true);
    assert_eq!(press(&mut shell, "space"), [ShellEffect::Session(SessionCommand::Run(RunCommand::Pause))]);
}

#[test]
fn paging_before_a_redraw_uses_the_new_page_size() {
    for keys in [
        ":show_nodes pgdn",
        ":show_nodes z pgdn",
        ":show_matrix z :pane_unfold pgdn",
        "z pgdn",
        ":show_cycle z :show_nodes pgdn",
        ":show_nodes m m j",
    ] {
        for has_jobs in [false, true] {
            let (mut slow, mut fast) = (console(has_jobs), console(has_jobs));
            for key in keys.split(' ') {
                press(&mut slow, key);
                settled(&mut slow);
            }
            press(&mut fast, keys);
            assert_eq!(fast.selected(), slow.selected(), "{keys}, with jobs: {has_jobs}");
        }
    }
}

#[test]
fn found_node_is_selected_in_the_matrix_even_if_hidden_or_folded() {
    for (setup, is_slow) in
        [(":show_queues", true), (":show_queues", false), (":show_queues z", true), (":show_queues z", false)]
    {
        let mut shell = console(true);
        shell.on_view(Arc::new(VIEWS[1].clone()));
        press(&mut shell, setup);
        assert!(!settled(&mut shell).contains("n-219"));
        for keys in [":find n - 2 1 9 enter", ":show_matrix"] {
            press(&mut shell, keys);
            if is_slow {
                settled(&mut shell);
            }
        }
        assert_eq!(
            press(&mut shell, "c"),
            [ShellEffect::Copy("n-219".to_owned())],
            "{setup}, slowly: {is_slow}"
        );
    }
}

#[test]
fn enter_before_the_search_finishes_selects_the_same_result() {
    for typed in ["n - 2", "p - 1", "P - 0 7", "d e f a u l t /", "n 3 1 9", "1 7 $", "n - 1 down down"] {
        let [slow, fast] = [true, false].map(|is_slow| {
            let mut shell = console(true);
            press(&mut shell, &format!("j :find {typed}"));
            if is_slow {
                settled(&mut shell);
            }
            press(&mut shell, "enter");
            (shell.focused(), shell.selected().cloned())
        });
        assert_eq!(slow.0, PaneId::Details, "{typed}");
        assert_eq!(fast, slow, "{typed}");
    }
}
