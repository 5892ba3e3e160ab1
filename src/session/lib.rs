//! Sessions, which run a scheduler on a dedicated thread, receive commands and publish views.
//!
//! The console and the command line use only a [`SessionHandle`]. Each [`SessionCommand`] results in a new
//! [`SessionView`]. The session never blocks on the UI, and the UI never blocks on the scheduler.
//!
//! Every session thread runs the same loop over a [`Backend`]: a [`SandboxBackend`] for a sandbox or a replay,
//! and in [`live`], one backend for the cluster and one for its history.

#![expect(clippy::disallowed_methods, reason = "a session owns its clock")]

mod backend;
mod causes;
mod command;
mod cores;
mod editor;
mod error;
mod fetcher;
pub mod flight;
mod handle;
mod input;
pub mod live;
mod recording;
mod reply;
mod sandbox;
mod scan;
pub mod serving;
mod spawn;
mod view;

pub use backend::{Backend, Notices, Refresh};
pub use causes::Diagnoser;
pub use command::{
    Advance, AnalysisCommand, BackTo, LiveCommand, NavigateCommand, RecordCommand, RecordTo, RunCommand,
    SessionCommand, SessionPreset, Speed,
};
pub use cores::on_all_cores;
pub use editor::{EditorCommand, Responder, Response};
pub use error::CommandError;
pub use fetcher::{Fetched, Fetcher};
pub use handle::SessionHandle;
pub use input::{InputView, LoadMessages};
pub use recording::RecordingControl;
pub use reply::{Reply, RetryResult};
pub use sandbox::SandboxBackend;
pub use sandbox::explained::{Explained, HistorySubject, explain_in_replay};
pub use scan::{Scan, SpawnError};
pub use schedscope_reconstruction::RECONSTRUCTED_CYCLE;
pub use spawn::{spawn_replay, spawn_sandbox, spawn_served};
pub use view::{
    AnalysisResult, ForkView, Notice, NoticeLevel, Numbered, RecorderView, ReplayView, RunState, SessionView,
    WhatIfStatus, WhatIfView,
};
