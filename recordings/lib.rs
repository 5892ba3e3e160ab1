//! The recordings, scenarios and lessons that are built into schedscope, unparsed. They are a package because a published
//! crate can embed only its own files.
//!
//! ```
//! assert!(schedscope_bundled::scenarios::find("rush-hour").is_some());
//! ```

pub mod lessons;
pub mod recordings;
pub mod scenarios;
