//! Writes suggested commands for a POSIX shell.

use std::fmt::Display;

/// One or more calls of `ottla`, for a POSIX shell.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    verb: String,
    args: Vec<String>,
    /// Already quoted.
    options: Vec<String>,
    /// Each with the shell operator that precedes it.
    following: Vec<(&'static str, Self)>,
}

impl Command {
    /// `verb` follows `ottla` without further quoting, as in `topic create`.
    #[must_use]
    pub fn new(verb: &str) -> Self {
        Self { verb: verb.to_owned(), ..Self::default() }
    }

    /// Adds a positional argument.
    #[must_use]
    pub fn arg(mut self, value: impl Display) -> Self {
        self.args.push(value.to_string());
        self
    }

    /// Adds an option without a value. `name` includes its hyphens.
    #[must_use]
    pub fn flag(mut self, name: &str) -> Self {
        self.options.push(name.to_owned());
        self
    }

    /// `name` includes its hyphens.
    #[must_use]
    pub fn option(self, name: &str, value: impl Display) -> Self {
        let value = value.to_string();
        self.flag(&format!("{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, shell_word(&value)))
    }

    /// Repeats an option for each value.
    #[must_use]
    pub fn options(self, name: &str, values: impl IntoIterator<Item: Display>) -> Self {
        values.into_iter().fold(self, |command, value| command.option(name, value))
    }

    /// Appends a command that runs if this one succeeds.
    #[must_use]
    pub fn then(mut self, next: Self) -> Self {
        self.following.push(("&&", next));
        self
    }

    /// Appends a command that reads this one's output.
    #[must_use]
    pub fn pipe(mut self, next: Self) -> Self {
        self.following.push(("|", next));
        self
    }

    /// `connection` holds the flags that select the cluster, already quoted.
    #[must_use]
    pub fn render(&self, connection: &str) -> String {
        let mut words = vec![format!("ottla {}", self.verb)];
        let args = self.args.iter().map(|arg| shell_word(arg));
        let options = self.options.iter().cloned().chain((!connection.is_empty()).then(|| connection.to_owned()));
        if self.args.iter().any(|arg| arg.starts_with('-')) {
            words.extend(options.chain(["--".to_owned()]).chain(args));
        } else {
            words.extend(args.chain(options));
        }

        words.extend(self.following.iter().map(|(operator, next)| format!("{operator} {}", next.render(connection))));
        words.join(" ")
    }
}

/// Quotes a word of a suggested command, if a shell would otherwise split or expand it.
pub fn shell_word(word: &str) -> String {
    let is_plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.,:=/@".contains(c));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

/// Formats an option of a suggested command. A value that starts with a hyphen is written as `--name=value`, so that it
/// is not mistaken for another option.
pub fn shell_flag(name: &str, value: &str) -> String {
    format!("--{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, shell_word(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_become_options_or_shell_syntax() {
        let command = Command::new("a").arg("--yes").option("--to", -1).then(Command::new("b").arg("it's $(x)"));
        assert_eq!(command.render("-b h"), r"ottla a --to=-1 -b h -- --yes && ottla b 'it'\''s $(x)' -b h");
    }
}
