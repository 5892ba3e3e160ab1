//! Finds the commands, outputs and files in a Markdown page.

/// Languages of code blocks that contain neither commands nor output.
const SOURCE_LANGUAGES: [&str; 4] = ["rust", "rust,no_run", "toml", "yaml"];

/// A shell command and its documented output, if any.
#[derive(Debug)]
pub struct Example {
    pub line: usize,
    pub command: String,
    pub output: Vec<String>,
    /// The index of the line after the command.
    output_start: usize,
}

impl Example {
    /// Returns the words that follow `>` or a flag that names an output.
    pub fn written_files(&self) -> impl Iterator<Item = &str> {
        let words = self.command.split_whitespace();
        let pairs = words.clone().zip(words.skip(1));
        pairs.filter(|(flag, _)| ["-o", "--record", ">"].contains(flag)).map(|(_, name)| name)
    }
}

/// The checkable contents of a page. Line numbers start at 1.
#[derive(Debug, Default)]
pub struct Page {
    pub name: String,
    pub examples: Vec<Example>,
    /// Inline code, and the console commands in blocks, with their lines.
    pub mentions: Vec<(usize, String)>,
    /// The path and the remaining text of each source block that starts with `# PATH`.
    pub files: Vec<(String, String)>,
    /// The lines of blocks that cannot be checked and give no reason.
    pub unchecked: Vec<usize>,
    lines: Vec<String>,
}

impl Page {
    pub fn parse(name: &str, text: &str) -> Self {
        let lines: Vec<&str> = text.lines().collect();
        let owned = lines.iter().map(|line| (*line).to_owned()).collect();
        let mut page = Self { name: name.to_owned(), lines: owned, ..Self::default() };
        let mut at = 0;
        while let Some(line) = lines.get(at) {
            let rest = &lines[at + 1..];
            let is_fence = |line: &str| line.trim_start().starts_with("```");
            if is_fence(line) {
                let length = rest.iter().position(|line| is_fence(line)).expect("a closing fence");
                let previous = lines[..at].iter().rfind(|line| !line.is_empty());
                if !previous.is_some_and(|line| line.trim_start().starts_with("<!-- not checked: ")) {
                    page.add_block(line.trim().trim_start_matches('`'), at + 1, &rest[..length]);
                }
                at += length + 2;
            } else if line.is_empty() {
                at += 1;
            } else {
                // Inline code can span the lines of a paragraph, but not the rows of a table.
                let continues = |next: &&&str| !next.is_empty() && !is_fence(next) && !next.starts_with('|');
                let length = 1 + rest.iter().take_while(continues).count();
                page.add_paragraph(at + 1, &lines[at..at + length]);
                at += length;
            }
        }
        page
    }

    fn add_paragraph(&mut self, line: usize, lines: &[&str]) {
        if lines[0].starts_with("    ") {
            self.unchecked.push(line);
        }
        let text = lines.join(" ").replace("\\|", "|");
        self.mentions.extend(text.split('`').skip(1).step_by(2).map(|code| (line, code.to_owned())));
    }

    /// Adds a block whose first line has the index `start`.
    fn add_block(&mut self, language: &str, start: usize, lines: &[&str]) {
        let numbered = || (start + 1..).zip(lines.iter().copied());
        match language {
            "sh" | "console" => self.add_commands(language == "console", numbered()),
            "text" if lines.iter().all(|line| line.starts_with(':')) => {
                let command = |line: &str| line.split("  #").next().unwrap().trim_end().to_owned();
                self.mentions.extend(numbered().map(|(number, line)| (number, command(line))));
            }
            _ if SOURCE_LANGUAGES.contains(&language) => {
                let name = lines[0].strip_prefix("# ").filter(|name| !name.contains(' '));
                self.files.extend(name.map(|name| (name.to_owned(), lines[1..].join("\n") + "\n")));
            }
            _ => self.unchecked.push(start),
        }
    }

    fn add_commands<'a>(&mut self, has_prompts: bool, mut lines: impl Iterator<Item = (usize, &'a str)>) {
        let first = self.examples.len();
        while let Some((line, text)) = lines.next() {
            let command = if has_prompts { text.strip_prefix("$ ") } else { Some(text.trim_start()) };
            match command {
                Some(command) if command.is_empty() || command.starts_with('#') => {}
                Some(command) => {
                    let (mut command, mut output_start) = (command.to_owned(), line);
                    while command.ends_with('\\') {
                        command.pop();
                        command.push_str(lines.next().expect("a continuation line").1);
                        output_start += 1;
                    }
                    self.examples.push(Example { line, command, output: Vec::new(), output_start });
                }
                None => match self.examples[first..].last_mut() {
                    Some(example) => example.output.push(text.trim_end().to_owned()),
                    None => self.unchecked.push(line),
                },
            }
        }
    }

    pub fn locate(&self, example: &Example) -> String {
        format!("{}:{}: $ {}", self.name, example.line, example.command)
    }

    /// Returns the text of the page with new outputs, which must be in the order of the page.
    pub fn with_outputs(&self, outputs: &[(&Example, Vec<String>)]) -> String {
        let mut lines = self.lines.clone();
        for (example, output) in outputs.iter().rev() {
            lines.splice(example.output_start..example.output_start + example.output.len(), output.clone());
        }
        lines.join("\n") + "\n"
    }
}
