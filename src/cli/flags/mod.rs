//! The flags that several subcommands share.

mod audit;
mod connection;
mod console;
pub(crate) mod controllers;
mod format;
mod gates;
pub(crate) mod go_flags;
mod history;
mod input;
mod record;
pub(crate) mod shared;
mod stall;
mod subject;

pub(crate) use self::audit::AuditLogArgs;
pub(crate) use self::connection::ConnectionArgs;
pub(crate) use self::console::{ColorWhen, ConsoleArgs};
pub(crate) use self::format::{OutputFormat, TextFormat, file_only, output_path};
pub(crate) use self::gates::GateArgs;
pub(crate) use self::history::HistoryArgs;
pub(crate) use self::input::{InputArgs, InputLimitArgs, ObjectLimitArgs, ScenarioArgs};
pub(crate) use self::record::RecordArgs;
pub(crate) use self::stall::StallArgs;
pub(crate) use self::subject::SubjectArgs;
