//! The values of `--output`, and of the flags that name a file to write.

use std::path::PathBuf;

use clap::ValueEnum;
use clap::builder::{PossibleValuesParser, TypedValueParser};

/// The output format of a result. Each has one name in every command that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Human-readable text.
    #[value(alias = "table")]
    Text,
    /// The text, with more columns.
    Wide,
    /// One `pod/NAME` per line.
    Name,
    /// Machine-readable JSON.
    Json,
    /// The JSON document as YAML.
    Yaml,
    /// Markdown, for an issue or a chat.
    Markdown,
    /// The values over time, for a spreadsheet or a plotting program.
    Csv,
}

/// The format of a report that people read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TextFormat {
    Text,
    Markdown,
}

impl OutputFormat {
    /// The formats of every command.
    pub(crate) const BASIC: &[Self] = &[Self::Text, Self::Json, Self::Yaml];
    /// The formats of a report about a cluster.
    pub(crate) const OF_REPORT: &[Self] = &[Self::Text, Self::Json, Self::Yaml, Self::Markdown];
    /// The formats of a comparison of configurations.
    pub(crate) const OF_COMPARISON: &[Self] =
        &[Self::Text, Self::Json, Self::Yaml, Self::Markdown, Self::Csv];
    /// The formats of a comparison of recordings.
    pub(crate) const OF_DIFF: &[Self] = &[Self::Text, Self::Json, Self::Yaml, Self::Csv];

    /// Returns a parser that accepts only these formats.
    pub(crate) fn parser(formats: &[Self]) -> impl TypedValueParser<Value = Self> + use<> {
        let values = PossibleValuesParser::new(formats.iter().filter_map(Self::to_possible_value));
        values.map(|name| Self::from_str(&name, false).unwrap_or(Self::Text))
    }

    /// Returns the format of the text, or `None` for data.
    pub(crate) const fn text(self) -> Option<TextFormat> {
        match self {
            Self::Text | Self::Wide | Self::Name => Some(TextFormat::Text),
            Self::Markdown => Some(TextFormat::Markdown),
            Self::Json | Self::Yaml | Self::Csv => None,
        }
    }
}

/// Parses an `--output` that is a path. The name of a format is refused, because the user did not mean a file.
pub(crate) fn output_path(text: &str) -> anyhow::Result<PathBuf> {
    anyhow::ensure!(
        OutputFormat::from_str(text, false).is_err(),
        "this command takes a path, or - for standard output, and not a format. For a path with that name, write ./{text}"
    );
    Ok(text.into())
}

/// Parses the name of a file that is written while standard output is in use.
pub(crate) fn file_only(text: &str) -> anyhow::Result<PathBuf> {
    anyhow::ensure!(text != "-", "standard output is in use, so name a file");
    Ok(text.into())
}
