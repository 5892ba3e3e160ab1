//! The parts of a document.

use schedscope_api::distribution::Distribution;

use super::plot::Plot;
use super::table::Table;

/// One part of a [`Document`](super::Document).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// The title of what follows.
    Heading {
        /// The level in Markdown, from 1.
        level: usize,
        /// The title.
        text: String,
    },
    /// Sentences, or an entry of a list.
    Paragraph(Paragraph),
    /// A remark that stands apart from the report, such as a warning.
    Aside {
        /// The kind of remark, as one capitalized word.
        label: &'static str,
        /// The remark.
        paragraph: Paragraph,
    },
    /// Rows with columns.
    Table(Table),
    /// How the nodes divide among the reasons that rule them out.
    Counts(Vec<Count>),
    /// The pods of a workload by topology domain, as a chart.
    Distribution(Distribution),
    /// A quantity over time.
    Plot(Plot),
    /// A shell command. A writer never inserts a line break into it.
    Command {
        /// The words that introduce the command, or nothing.
        label: &'static str,
        /// The indentation in columns.
        indent: usize,
        /// The quoted lines.
        lines: Vec<String>,
    },
    /// Lines whose indentation matters, such as YAML.
    Code {
        /// The indentation of the whole block in columns.
        indent: usize,
        /// The lines.
        lines: Vec<String>,
    },
    /// The space between two sections.
    Gap,
}

impl Block {
    /// Returns the block with each of its sentences and cells rewritten. Commands and code stay as they are.
    #[must_use]
    pub fn rewritten(mut self, rewrite: impl Fn(&str) -> String) -> Self {
        let texts: Vec<&mut String> = match &mut self {
            Self::Heading { text, .. } => vec![text],
            Self::Paragraph(paragraph) | Self::Aside { paragraph, .. } => vec![&mut paragraph.text],
            Self::Table(Table { columns, rows, .. }) => {
                columns.iter_mut().map(|column| &mut column.title).chain(rows.iter_mut().flatten()).collect()
            }
            Self::Counts(counts) => counts.iter_mut().flat_map(|it| [&mut it.reason, &mut it.note]).collect(),
            Self::Distribution(_) | Self::Plot(_) | Self::Command { .. } | Self::Code { .. } | Self::Gap => {
                Vec::new()
            }
        };
        texts.into_iter().for_each(|text| *text = rewrite(text));
        self
    }
}

/// How a paragraph stands out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// It does not.
    #[default]
    Plain,
    /// It can be skipped.
    Muted,
    /// An answer that is neither good nor bad.
    Strong,
    /// An answer that requires no action.
    Success,
    /// An answer that is in doubt, or that has a price.
    Doubtful,
    /// The answer that a pod stays Pending.
    Pending,
    /// The answer that something is harmed.
    Failure,
    /// A side effect, or a reason to doubt the answer.
    Warning,
}

impl Tone {
    /// Returns whether the tone is that of an answer.
    pub(super) const fn is_answer(self) -> bool {
        !matches!(self, Self::Plain | Self::Muted | Self::Warning)
    }
}

/// Sentences. With an indentation, they belong to what precedes them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Paragraph {
    pub(super) text: String,
    pub(super) shareable: Option<String>,
    pub(super) indent: usize,
    pub(super) tone: Tone,
}

impl Paragraph {
    /// Creates a plain paragraph without indentation.
    pub fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), shareable: None, indent: 0, tone: Tone::Plain }
    }

    /// Sets the indentation. Markdown nests its lists by one level for two columns.
    #[must_use]
    pub fn indented(self, columns: usize) -> Self {
        Self { indent: columns, ..self }
    }

    /// Sets the tone.
    #[must_use]
    pub fn with_tone(self, tone: Tone) -> Self {
        Self { tone, ..self }
    }

    /// Sets the text for Markdown, which is written to be shared, if the text itself can contain credentials.
    #[must_use]
    pub(crate) fn shared_as(self, text: impl Into<String>) -> Self {
        Self { shareable: Some(text.into()), ..self }
    }

    /// Returns the tone.
    pub const fn tone(&self) -> Tone {
        self.tone
    }
}

/// The nodes that one reason rules out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Count {
    /// The number of nodes.
    pub n_nodes: usize,
    /// The reason.
    pub reason: String,
    /// The plugin that rejects the nodes, or nothing if there are several.
    pub plugin: &'static str,
    /// Whether the nodes would fit otherwise, or nothing.
    pub note: String,
    /// Whether the pod is not meant for these nodes.
    pub is_set_aside: bool,
}

impl Count {
    /// Returns what follows the number where there is no room for columns.
    pub fn description(&self) -> String {
        let parts = [self.reason.as_str(), self.plugin, &self.note];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("  ")
    }
}
