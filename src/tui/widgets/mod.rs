//! Widgets shared by panes and overlays.

pub mod bar;
pub mod cursor;
pub(crate) mod document;
pub mod frame;
pub mod glyphs;
pub mod grid;
pub mod line_editor;
mod plot;
pub(crate) mod sentence_names;
pub mod share;
pub(crate) mod short_names;
pub mod table;
pub mod text;
