//! Sessions, which run a scheduler on a dedicated thread, receive commands and publish views.
//!
//! This example steps one scheduling cycle, and waits for the view that shows its result:
//!
//! ```
//! use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
//! use schedscope_session::{RunCommand, spawn_sandbox};
//!
//! let manifest = node("node-1", "2") + &pod("web", "1", "", "");
//! let mut session = spawn_sandbox(sandbox(&manifest), "example".into(), None, None)?;
//! session.send(RunCommand::StepCycle);
//!
//! let runtime = tokio::runtime::Builder::new_current_thread().build()?;
//! while session.view().n_processed < session.n_sent() {
//!     assert!(runtime.block_on(session.changed()), "the session has ended");
//! }
//! assert_eq!(session.view().scheduler.counts.bound, 1);
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! The console and the command line use only a [`SessionHandle`]. Each [`SessionCommand`] results in a new
//! [`SessionView`], and its [`Reply`] or [`CommandError`] becomes the view's notice. Neither thread blocks on the other.
//!
//! Every session thread runs the same loop over a [`Backend`]: a [`SandboxBackend`] for a sandbox or a replay, and in
//! [`live`], one backend for the cluster and one for its history. [`serving`] has the HTTPS endpoints of `serve`.
//!
//! The [`flight`] recorder owns the one copy of a live scheduler's recent inputs: a ring of segments, each of which starts
//! with a clone of the scheduler. The console's history, `--record` and every save read it on other threads. The scheduler
//! never waits for a reader, and one that falls behind the ring has a counted gap.

#![expect(clippy::disallowed_methods, reason = "a session owns its clock")]

mod backend;
mod causes;
mod command;
mod cores;
mod editor;
mod error;
mod export;
mod fetcher;
pub mod flight;
mod handle;
mod input;
pub mod journal;
pub mod live;
mod reads;
mod recording;
mod recording_format;
mod reply;
mod sandbox;
mod save;
mod save_request;
mod scan;
pub mod serving;
mod spawn;
mod view;

pub use backend::{Backend, Notices, Refresh};
pub use causes::Diagnoser;
pub use command::{
    Advance, AnalysisCommand, BackTo, LiveCommand, NavigateCommand, RecordCommand, RunCommand,
    SessionCommand, SessionPreset, Speed, WhatIfRequest,
};
pub use cores::{STACK_SIZE, on_all_cores};
pub use editor::{EditorCommand, Responder, Response};
pub use error::CommandError;
pub use export::{ExportSource, Exporter};
pub use handle::SessionHandle;
pub use input::{InputView, LoadMessages};
pub use reads::{Fetched, Need, Reads};
pub use recording::RecordingControl;
pub use reply::{Reply, RetryResult, marks_text};
pub use sandbox::SandboxBackend;
pub use sandbox::explain_source::cycle_in_replay;
pub use sandbox::explained::{Explained, HistorySubject};
pub use sandbox::what_if::what_if_files;
pub use save_request::{RecordTo, SaveContent, SaveRequest};
pub use scan::{Scan, SpawnError};
pub use schedscope_reconstruction::RECONSTRUCTED_CYCLE;
pub use spawn::{spawn_replay, spawn_replay_at, spawn_sandbox, spawn_served};
pub use view::{
    AnalysisResult, ForkView, Notice, NoticeLevel, Numbered, RecorderView, ReplayView, RunState, SessionView,
    Unsaved, WhatIfStatus, WhatIfView,
};
