//! What a report says, apart from how it is displayed.
//!
//! Each report adds its blocks to a [`Document`]. The command line and plain mode write that as text or as Markdown,
//! and the console draws it, so all of them have the same sentences. Blocks hold text from the cluster as it is: the
//! writers sanitize it.

mod block;
mod builder;
mod markdown;
mod plot;
mod ranks;
mod table;
mod text;

pub use block::{Block, Count, Paragraph, Tone};
pub use builder::{Detail, Document};
pub use plot::{Curve, Plot};
pub use ranks::Rank;
pub use table::{Column, Table};
pub use text::{BAR, display_rows};

#[cfg(test)]
mod tests;
