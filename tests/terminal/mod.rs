//! Tests in a pseudo-terminal: output, input and terminal restoration.
//!
//! The panes are tested separately without a terminal. These tests cover only what requires one.

mod colors;
mod common_tasks;
mod editor;
mod exit;
pub mod hostile;
mod idle;
mod input;
mod loading;
mod panics;
mod plain;
mod recovery;
mod replay;
mod settings;
mod sizes;
mod speed;
mod steps;
mod stories;
mod suspend;
pub mod tutorial;
mod workflows;
