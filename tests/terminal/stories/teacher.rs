//! A teacher shows the sample cluster on a projector of 80x24, with one key for each phase or cycle.

use super::Story;
use crate::support::pty::PtyCommand;

fn start() -> Story {
    let story = Story::start(PtyCommand::new(&[]).size(80, 24));
    story.sees(&["Welcome to schedscope", "shop/search-3"]);
    story
}

#[test]
fn each_phase_takes_one_key_and_shows_its_outcome() {
    let mut story = start();
    story.press("s").sees(&["[Pop]", "shop/search-3", "popped from activeQ"]);
    story.press("s").sees(&["[PreFilter]", "PreFilter excludes none of 12 nodes"]);
    story.press("s").sees(&["[Filter]", "7 of 12 nodes fit", "untolerated taint"]);
    story.press("s").sees(&["[PreScore]"]);
    story.press("s").sees(&["[Score]", "c-2 leads", "TOTAL"]);
    story.press("s").sees(&["[Select]", "★ c-2"]);
    story.press("\x7f").sees(&["[Score]", "c-2 leads"]);
    story.press("n").sees(&["[PostBind]", "bound to c-2"]);
    assert_eq!(story.finish(), 8);
}

#[test]
fn ten_keys_show_scoring_rejection_preemption_backoff_and_permit() {
    let mut story = start();
    story.press("n").sees(&["c-2: it wins", "★ c-2", "Filter: 7 of 12 fit", "untolerated taint"]);
    story.press("n").sees(&["shop/web-5", "2 nodes tie"]);
    story.press("n").sees(&["[PostFilter]", "none of 12 nodes fits", "monitoring/node-exporter-2"]);
    story.press("n").sees(&["cycle 4"]);
    story.press("n").sees(&["bound to c-4", "★ c-4"]);
    story.press("n").sees(&["nominated to a-3, preempting batch/nightly-1", "unschedulable 4"]);
    story.press("n").sees(&["ml/train-1", "waiting at Permit for GangScheduling"]);
    story.press("n").sees(&["ml/train-2", "waiting at Permit for GangScheduling", "backoffQ 1"]);
    story.press("n").sees(&["ml/train-3", "bound to a-4"]);
    story.press("n").sees(&["shop/checkout-3", "bound to a-3"]);
    assert_eq!(story.finish(), 10);
}
