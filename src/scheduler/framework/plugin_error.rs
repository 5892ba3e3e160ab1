//! The error type of plugin factories and queueing hint functions.

use std::error::Error;
use std::fmt;
use std::sync::Arc;

/// An error returned by a plugin factory or a queueing hint function.
///
/// The `?` operator converts any [`Error`], `String` or `&str` to it. That conversion is the reason why the type
/// does not implement [`Error`] itself. Two errors are equal if their messages are.
#[derive(Clone, Debug)]
pub struct PluginError(Arc<dyn Error + Send + Sync>);

impl<E: Into<Box<dyn Error + Send + Sync>>> From<E> for PluginError {
    fn from(error: E) -> Self {
        let boxed: Box<dyn Error + Send + Sync> = error.into();
        Self(Arc::from(boxed))
    }
}

impl fmt::Display for PluginError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl PartialEq for PluginError {
    fn eq(&self, other: &Self) -> bool {
        self.0.to_string() == other.0.to_string()
    }
}

impl Eq for PluginError {}
