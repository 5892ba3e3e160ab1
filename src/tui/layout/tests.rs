//! Tests for screen sizes, presets and pane contents.

use super::*;
use PaneId::{Cycle, Details, Log, Matrix, Nodes, Queues, Timeline};

const START: Arrangement = Arrangement::START;
const STEPPING: Arrangement = Arrangement { is_stepping: true, ..START };
const FULL: Contents = Contents { panes: [Content::Fill; PaneId::COUNT], is_live: false, is_replay: false };

/// Returns the contents of a session before its first cycle.
fn unstarted() -> Contents {
    let mut contents = FULL;
    for id in [Cycle, Matrix, Log, Timeline, PaneId::Agreement] {
        contents.panes[id.index()] = Content::Empty("");
    }
    contents.panes[Nodes.index()] = Content::Lines(5);
    contents
}

fn focusing(panes: &[PaneId]) -> Arrangement {
    let mut arrangement = START;
    panes.iter().for_each(|id| arrangement.focus_on(*id));
    arrangement
}

fn places((width, height): (u16, u16), arrangement: &Arrangement, contents: &Contents) -> Vec<Place> {
    match layout(Rect::new(0, 0, width, height), arrangement, contents) {
        Layout::TooSmall => Vec::new(),
        Layout::Panes { panes, .. } => panes,
    }
}

fn panes(size: (u16, u16), arrangement: &Arrangement) -> Vec<PaneId> {
    places(size, arrangement, &FULL).into_iter().map(|place| place.pane).collect()
}

fn area_of(places: &[Place], id: PaneId) -> Rect {
    places.iter().find(|place| place.pane == id).unwrap().area
}

#[test]
fn larger_screens_show_more_panes() {
    assert_eq!(panes((200, 60), &START), [Queues, Cycle, Matrix, Details, Nodes, Log, Timeline]);
    assert_eq!(panes((120, 36), &START), [Queues, Cycle, Matrix, Details]);
    assert_eq!(panes((110, 30), &START), [Queues, Cycle, Matrix]);
    assert_eq!(panes((39, 24), &START), []);
    assert_eq!(panes((80, 9), &START), []);
}

#[test]
fn small_screen_shows_the_queues_until_the_user_steps() {
    assert_eq!(places((80, 24), &START, &unstarted()).len(), 1);
    assert_eq!(panes((80, 24), &STEPPING), [Queues, Cycle, Matrix]);
    let mut returned = STEPPING;
    returned.focus_on(Queues);
    assert!(area_of(&places((80, 24), &returned, &FULL), Queues).height >= 16);
}

#[test]
fn moving_between_the_cycle_and_the_matrix_moves_no_pane() {
    for size in [(80, 24), (100, 24), (120, 36), (200, 60)] {
        for id in [Cycle, Matrix] {
            assert_eq!(places(size, &focusing(&[id]), &FULL), places(size, &STEPPING, &FULL), "{size:?}");
        }
    }
}

#[test]
fn empty_panes_are_one_line_high_unless_focused() {
    let start = places((200, 60), &START, &unstarted());
    for id in [Cycle, Matrix, Log, Timeline] {
        assert_eq!(area_of(&start, id).height, 1, "{id:?}");
    }
    assert!(area_of(&places((200, 60), &focusing(&[Matrix]), &unstarted()), Matrix).height > 1);
}

#[test]
fn short_pane_leaves_its_lines_to_the_pane_below() {
    let mut contents = FULL;
    contents.panes[Nodes.index()] = Content::Lines(5);
    let places = places((200, 60), &START, &contents);
    assert_eq!(area_of(&places, Nodes).height, 6);
    assert_eq!(area_of(&places, Log).bottom(), area_of(&places, Queues).bottom());
}

#[test]
fn pane_stays_while_its_details_are_open() {
    assert_eq!(panes((120, 36), &focusing(&[Nodes, Details])), [Queues, Cycle, Nodes, Details]);
    assert_eq!(panes((120, 36), &focusing(&[Nodes, Queues])), [Queues, Cycle, Matrix, Details]);
}

#[test]
fn zoom_gives_the_focused_pane_the_whole_screen() {
    assert_eq!(panes((200, 60), &Arrangement { is_zoomed: true, ..focusing(&[Log]) }), [Log]);
}

#[test]
fn teach_preset_puts_the_cycle_and_the_matrix_side_by_side_if_they_fit() {
    let mut teach = START;
    teach.set_preset(Preset::Teach);
    for (size, is_side_by_side) in
        [((200, 60), true), ((110, 24), true), ((80, 24), false), ((80, 20), false)]
    {
        let places = places(size, &teach, &FULL);
        assert_eq!(area_of(&places, Cycle).y == area_of(&places, Matrix).y, is_side_by_side, "{size:?}");
    }
}

/// Asserts the invariants of a layout.
fn check(width: u16, height: u16, arrangement: &Arrangement, contents: &Contents) {
    let area = Rect::new(0, 0, width, height);
    let case = || format!("{width}x{height} {arrangement:?} {contents:?}");
    let Layout::Panes { status, tabs, panes, footer } = layout(area, arrangement, contents) else {
        assert!(width < MIN_WIDTH || height < MIN_HEIGHT);
        return;
    };
    let all: Vec<Rect> = panes.iter().map(|place| place.area).chain([status, tabs, footer]).collect();
    assert_eq!(all.iter().map(|part| part.area()).sum::<u32>(), area.area(), "a hole: {}", case());
    for (i, part) in all.iter().enumerate() {
        assert_eq!(area.intersection(*part), *part);
        assert!(all[i + 1..].iter().all(|other| !part.intersects(*other)), "an overlap: {}", case());
    }
    let n_shown = |id| panes.iter().filter(|place| place.pane == id && !place.inner().is_empty()).count();
    assert!(PaneId::ALL.into_iter().all(|id| n_shown(id) <= 1), "{}", case());
    assert_eq!(n_shown(arrangement.focus), 1, "the focus is hidden: {}", case());
    if contents.panes[Cycle.index()] == Content::Fill && panes.len() > 1 {
        assert_eq!(n_shown(Cycle), 1, "the outcome of a step is hidden: {}", case());
    }
}

#[test]
fn panes_tile_the_screen_and_show_the_focus_and_the_cycle_at_every_size() {
    let sessions = [FULL, unstarted(), Contents { is_live: true, is_replay: true, ..FULL }];
    for (preset, id) in Preset::ALL.into_iter().flat_map(|preset| PaneId::ALL.map(|id| (preset, id))) {
        for (is_stepping, contents) in
            sessions.iter().flat_map(|contents| [(false, contents), (true, contents)])
        {
            let arrangement = Arrangement { preset, is_stepping, ..focusing(&[Nodes, id]) };
            for width in [0, 39, 40, 80, 99, 100, 109, 110, 119, 120, 169, 170, 250] {
                for height in 0..=62 {
                    check(width, height, &arrangement, contents);
                }
            }
        }
    }
}
