//! The user's layout file: a preset and pane size offsets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Preset, Splits};
use crate::file_error::FileError;
use crate::panes::PaneId;
use crate::suggest::nearest;

/// A layout that can be saved to a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SavedLayout {
    /// The layout preset.
    pub preset: Preset,
    /// Pane size offsets from the defaults.
    pub splits: Splits,
}

/// The file's schema.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct File {
    preset: String,
    width: BTreeMap<String, i8>,
    height: BTreeMap<String, i8>,
}

impl SavedLayout {
    /// Serializes the layout as TOML.
    pub fn to_text(&self) -> String {
        let mut file = File { preset: self.preset.as_str().to_owned(), ..File::default() };
        for (pane, width, height) in self.splits.differing() {
            for (map, value) in [(&mut file.width, width), (&mut file.height, height)] {
                if value != 0 {
                    map.insert(pane.as_str().to_owned(), value);
                }
            }
        }
        // Serializing maps of numbers cannot fail.
        let text = toml::to_string(&file).unwrap_or_default();
        format!(
            "# Written by :layout save. Sizes are offsets from the default, in percent (timeline height: in rows).\n{text}"
        )
    }

    /// Parses a layout file. `file` is used in the error message.
    ///
    /// # Errors
    /// Returns the first error, with its line number.
    pub fn parse(file: &str, text: &str) -> Result<Self, FileError> {
        let read: File = toml::from_str(text).map_err(|error| {
            let span = error.span().unwrap_or_default();
            FileError::at(file, text, &span, error.message().to_owned())
        })?;
        let error_at = |word: &str, why: String| {
            let at = text.find(word).unwrap_or_default();
            FileError::at(file, text, &(at..at + word.len()), why)
        };
        let preset = Preset::parse(&read.preset).ok_or_else(|| {
            let hint = nearest(&read.preset, Preset::ALL.map(Preset::as_str));
            error_at(&read.preset, format!("preset: unknown layout {:?}{hint}", read.preset))
        })?;
        let mut splits = Splits::NONE;
        for name in read.width.keys().chain(read.height.keys()) {
            let Some(pane) = PaneId::ALL.into_iter().find(|pane| pane.as_str() == name) else {
                let hint = nearest(name, PaneId::ALL.map(PaneId::as_str));
                return Err(error_at(name, format!("unknown pane {name:?}{hint}")));
            };
            let offset = |map: &BTreeMap<String, i8>| map.get(name).copied().unwrap_or(0);
            splits.set(pane, offset(&read.width), offset(&read.height));
        }
        Ok(Self { preset, splits })
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a file that cannot be read is a failure of the test")]
mod tests {
    use super::*;

    #[test]
    fn saved_layout_round_trips() {
        let mut layout = SavedLayout { preset: Preset::Debug, splits: Splits::NONE };
        layout.splits.set(PaneId::Queues, -7, 0);
        layout.splits.set(PaneId::Details, 7, 12);
        assert_eq!(SavedLayout::parse("layout.toml", &layout.to_text()).unwrap(), layout);
        let empty = SavedLayout::default();
        assert_eq!(SavedLayout::parse("layout.toml", &empty.to_text()).unwrap(), empty);
    }

    #[test]
    fn errors_include_the_line_number() {
        let invalid = |text| SavedLayout::parse("layout.toml", text).unwrap_err().to_string();
        assert!(invalid("preset = \"teech\"\n").starts_with("layout.toml:1:"));
        assert!(invalid("preset = \"teech\"\n").contains("did you mean \"teach\"?"));
        assert!(invalid("preset = \"teach\"\n[width]\nqueue = 3\n").contains("unknown pane \"queue\""));
        assert!(invalid("preset = \"teach\"\n[width]\nqueues = 300\n").starts_with("layout.toml:3:"));
    }
}
