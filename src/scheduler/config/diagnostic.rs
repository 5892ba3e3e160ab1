//! Configuration errors and warnings, with their source locations.

use std::fmt;

use schedscope_api::manifest::{Place, Syntax, printable_text};

/// The loading stage that found an error. Only the first stage with errors is reported, because later stages
/// depend on its checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LoadStage {
    /// Parsing: the input is neither YAML nor JSON, or has the wrong kind.
    Read,
    /// Decoding: unknown or duplicate fields, and type mismatches.
    Decode,
    /// Validation: values that are not allowed.
    Validate,
    /// Building the profiles and extenders.
    Build,
}

/// An error or a warning about a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    /// The stage that found it.
    pub step: LoadStage,
    /// The message. From the validation stage on, it matches kube-scheduler's.
    pub text: String,
    /// The source locations: the field, or its nearest existing ancestor. Empty if the error is not in the
    /// source.
    pub places: Vec<Place>,
}

impl Diagnostic {
    /// Writes the source name and the message on one line, followed by an excerpt with a caret for each
    /// location.
    fn write(&self, f: &mut fmt::Formatter<'_>, source: &str, prefix: &str) -> fmt::Result {
        f.write_str(&printable_text(source))?;
        if let Some(place) = self.places.first() {
            write!(f, ":{}:{}", place.line, place.column)?;
        }
        write!(f, ": {prefix}{}", printable_text(&self.text))?;
        for place in &self.places {
            let number = place.line.to_string();
            let margin = " ".repeat(number.len());
            let caret = " ".repeat(place.caret);
            write!(f, "\n{margin} |\n{number} | {}\n{margin} | {caret}^", place.excerpt)?;
        }
        Ok(())
    }
}

/// All errors, or all warnings, of a configuration.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Diagnostics {
    /// The name of the source, usually a file name.
    pub source: String,
    /// Whether these are warnings, in which case the configuration is valid.
    pub are_warnings: bool,
    /// The errors or warnings, in the order in which kube-scheduler finds them.
    pub list: Vec<Diagnostic>,
}

impl std::error::Error for Diagnostics {}

impl Diagnostics {
    /// Creates the error for a syntax error in `text`, whose name is `source`.
    pub(super) fn of_syntax(source: &str, text: &str, error: Syntax) -> Self {
        let places = vec![Place::find(text, error.offset)];
        let list = vec![Diagnostic { step: LoadStage::Read, text: error.reason, places }];
        Self { source: source.to_owned(), are_warnings: false, list }
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = if self.are_warnings { "warning: " } else { "" };
        for (i, diagnostic) in self.list.iter().enumerate() {
            if i > 0 {
                f.write_str("\n")?;
            }
            diagnostic.write(f, &self.source, prefix)?;
        }
        Ok(())
    }
}
