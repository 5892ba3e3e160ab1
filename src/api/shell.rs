//! Shell commands that the program prints for the user to run.
//!
//! Names in a cluster are untrusted: the API server does not validate `ownerReferences[].name`, and a dump can contain
//! anything. A [`ShellCommand`] therefore holds argument vectors, never text, and [`ShellCommand::lines`] is the only
//! place where they are quoted.

use super::hidden::is_hidden;

const KUBECTL: &str = "kubectl";

/// An argument that cannot be printed safely, so no command is printed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnsafeArgument {
    /// The program would parse the argument as a flag.
    #[error("{0:?} would be parsed as a flag")]
    LooksLikeFlag(String),
    /// kubectl would parse the name as something else, such as `TYPE/NAME`, a label or a taint.
    #[error("{0:?} is not a valid Kubernetes name")]
    InvalidName(String),
    /// Quoting does not protect a terminal from control characters, and the user cannot review invisible ones.
    #[error("{0:?} contains a control or invisible character")]
    Unprintable(String),
}

/// The kubectl flags that select a cluster and a user, such as `--context`. Empty for the current context.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionFlags(pub Vec<(&'static str, String)>);

/// What connects a command to the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Pipe,
    And,
}

/// What the shell does with the output of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Output {
    Inherit,
    Write(String),
    Append(String),
    AcceptError(&'static str),
}

/// A command for a POSIX shell, or several that are connected by `|` and `&&`.
///
/// Positional arguments always precede flags, in whichever order they were added.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    /// The commands before the last one, which the other fields describe.
    earlier: Vec<(Self, Operator)>,
    program: &'static str,
    positional: Vec<String>,
    flags: Vec<String>,
    output: Output,
    /// The first argument that was rejected.
    error: Option<UnsafeArgument>,
}

impl ShellCommand {
    /// Starts a command without arguments.
    pub const fn new(program: &'static str) -> Self {
        Self {
            earlier: Vec::new(),
            program,
            positional: Vec::new(),
            flags: Vec::new(),
            output: Output::Inherit,
            error: None,
        }
    }

    /// Starts `kubectl VERB`.
    pub fn kubectl(verb: &'static str) -> Self {
        Self::new(KUBECTL).arg(verb)
    }

    /// Adds `KIND NAME`. The kind is written in lower case.
    #[must_use]
    pub fn object(self, kind: &str, name: &str) -> Self {
        let is_kind = !kind.is_empty() && kind.chars().all(|c| c.is_ascii_alphanumeric());
        self.require(is_kind, UnsafeArgument::InvalidName, kind).arg(&kind.to_lowercase()).name(name)
    }

    /// Adds the name of an object.
    #[must_use]
    pub fn name(self, name: &str) -> Self {
        let is_name = !name.is_empty() && !name.contains(['/', '=', ':']) && !name.ends_with('-');
        self.arg(name).require(is_name, UnsafeArgument::InvalidName, name)
    }

    /// Adds a positional argument.
    #[must_use]
    pub fn arg(mut self, arg: &str) -> Self {
        self.positional.push(arg.to_owned());
        self.require(!arg.starts_with('-'), UnsafeArgument::LooksLikeFlag, arg)
    }

    /// Adds `-n NAMESPACE`.
    #[must_use]
    pub fn namespace(self, namespace: &str) -> Self {
        // With an empty namespace kubectl would use that of the current context.
        self.require(!namespace.is_empty(), UnsafeArgument::InvalidName, namespace)
            .require(!namespace.starts_with('-'), UnsafeArgument::LooksLikeFlag, namespace)
            .flag("-n", namespace)
    }

    /// Adds a flag with a value: `--name=VALUE`, or `-x VALUE` for a short flag.
    #[must_use]
    pub fn flag(mut self, name: &'static str, value: &str) -> Self {
        if name.starts_with("--") {
            self.flags.push(format!("{name}={value}"));
        } else {
            self.flags.extend([name.to_owned(), value.to_owned()]);
        }
        self
    }

    /// Adds a flag without a value.
    #[must_use]
    pub fn switch(mut self, name: &'static str) -> Self {
        self.flags.push(name.to_owned());
        self
    }

    /// Adds the flags that select a cluster. A kubectl command gets them from [`Self::line`] instead.
    #[must_use]
    pub fn connection(self, connection: &ConnectionFlags) -> Self {
        connection.0.iter().fold(self, |command, (name, value)| command.flag(name, value))
    }

    /// Writes the output to a file, which only the user can read if it is new.
    pub(crate) fn write_to(self, file: &str) -> Self {
        Self { output: Output::Write(file.to_owned()), ..self }
    }

    /// Appends the output to a file, which only the user can read if it is new.
    pub(crate) fn append_to(self, file: &str) -> Self {
        Self { output: Output::Append(file.to_owned()), ..self }
    }

    /// Counts the command as successful if it prints `message`. Otherwise it runs a second time, so that the user
    /// sees its error. It must therefore change nothing.
    pub(crate) fn accept_error(self, message: &'static str) -> Self {
        Self { output: Output::AcceptError(message), ..self }
    }

    /// Pipes the output of this command to `next`.
    #[must_use]
    pub fn pipe(self, next: Self) -> Self {
        self.connect(Operator::Pipe, next)
    }

    /// Runs `next` only if this command succeeds.
    #[must_use]
    pub fn and_then(self, next: Self) -> Self {
        self.connect(Operator::And, next)
    }

    fn connect(mut self, operator: Operator, mut next: Self) -> Self {
        let mut earlier = std::mem::take(&mut self.earlier);
        earlier.push((self, operator));
        earlier.append(&mut next.earlier);
        Self { earlier, ..next }
    }

    /// Returns the quoted line. Every kubectl command in it ends with the `connection` flags.
    ///
    /// # Errors
    /// Returns an error if an argument cannot be printed safely.
    pub fn line(&self, connection: &ConnectionFlags) -> Result<String, UnsafeArgument> {
        Ok(self.lines(connection)?.join(" "))
    }

    /// Returns the text of [`Self::line`], broken after each `&&`. A shell continues on the next line there.
    ///
    /// # Errors
    /// Returns an error if an argument cannot be printed safely.
    pub fn lines(&self, connection: &ConnectionFlags) -> Result<Vec<String>, UnsafeArgument> {
        let mut lines = Vec::new();
        let mut line = String::new();
        for (command, operator) in &self.earlier {
            line.push_str(&command.quoted(connection)?);
            match operator {
                Operator::Pipe => line.push_str(" | "),
                Operator::And => lines.push(std::mem::take(&mut line) + " &&"),
            }
        }
        line.push_str(&self.quoted(connection)?);
        lines.push(line);
        Ok(lines)
    }

    fn quoted(&self, connection: &ConnectionFlags) -> Result<String, UnsafeArgument> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }

        let command =
            if self.program == KUBECTL { self.clone().connection(connection) } else { self.clone() };
        let mut line = self.program.to_owned();
        for arg in command.positional.iter().chain(&command.flags) {
            line.push(' ');
            line.push_str(&quote(arg)?);
        }

        Ok(match &self.output {
            Output::Inherit => line,
            // A whole object can have secrets. The subshell leaves the user's own umask as it is.
            Output::Write(file) => format!("(umask 077; {line} > {})", quote(file)?),
            Output::Append(file) => format!("(umask 077; {line} >> {})", quote(file)?),
            Output::AcceptError(message) => {
                format!("case $({line} 2>&1) in *{}*) ;; *) {line} ;; esac", quote(message)?)
            }
        })
    }

    fn require(mut self, holds: bool, error: fn(String) -> UnsafeArgument, arg: &str) -> Self {
        if !holds {
            self.error.get_or_insert_with(|| error(arg.to_owned()));
        }
        self
    }
}

/// Quotes one argument. In `KEY=VALUE` only the value is quoted, if the key needs no quoting.
///
/// # Errors
/// Returns an error if the argument cannot be printed safely.
pub fn quote(arg: &str) -> Result<String, UnsafeArgument> {
    let unprintable = || UnsafeArgument::Unprintable(arg.to_owned());
    if arg.chars().any(is_hidden) {
        return Err(unprintable());
    }
    let quoted = |text| shlex::try_quote(text).map_err(|_| unprintable());
    match arg.split_once('=') {
        Some((key, value)) if quoted(key)? == key => Ok(format!("{key}={}", quoted(value)?)),
        _ => Ok(quoted(arg)?.into_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(command: &ShellCommand) -> Result<String, UnsafeArgument> {
        command.line(&ConnectionFlags::default())
    }

    #[test]
    fn verb_kind_and_name_precede_the_flags() {
        let command =
            ShellCommand::kubectl("patch").namespace("shop").flag("--type", "json").object("Pod", "a");
        let connection = ConnectionFlags(vec![("--context", "my cluster".to_owned())]);
        let expected = "kubectl patch pod a -n shop --type=json --context='my cluster'";
        assert_eq!(command.line(&connection).as_deref(), Ok(expected));
    }

    #[test]
    fn only_the_kubectl_commands_of_a_pipeline_get_connection_flags() {
        let print = ShellCommand::new("printf").arg("%s").arg("{}");
        let command =
            print.pipe(ShellCommand::kubectl("apply").flag("-f", "-")).pipe(ShellCommand::new("cat"));
        let connection = ConnectionFlags(vec![("--context", "c".to_owned())]);
        let expected = "printf '%s' '{}' | kubectl apply -f - --context=c | cat";
        assert_eq!(command.line(&connection).as_deref(), Ok(expected));
    }

    #[test]
    fn a_name_that_kubectl_would_misread_gets_no_command() {
        let delete = |kind: &str, name: &str| line(&ShellCommand::kubectl("delete").object(kind, name));
        assert_eq!(delete("Pod", "--all"), Err(UnsafeArgument::LooksLikeFlag("--all".into())));
        for name in ["", "node/a", "a=b", "a:NoSchedule", "a-"] {
            assert_eq!(delete("Pod", name), Err(UnsafeArgument::InvalidName(name.into())));
        }
        assert_eq!(delete("pod,node", "a"), Err(UnsafeArgument::InvalidName("pod,node".into())));
        for name in ["a\nb", "a\u{1b}[2K", "a\u{202e}b"] {
            assert_eq!(delete("Pod", name), Err(UnsafeArgument::Unprintable(name.into())));
        }
    }

    #[test]
    fn an_unsafe_argument_anywhere_in_a_pipeline_rejects_the_line() {
        let command = ShellCommand::kubectl("get").namespace("").pipe(ShellCommand::new("cat"));
        assert_eq!(line(&command), Err(UnsafeArgument::InvalidName(String::new())));
    }
}
