//! Collects the help texts of all commands.

/// The output of `ottla COMMAND -h`.
pub(crate) struct HelpPage {
    /// For example `ottla topic create`.
    pub(crate) command: String,
    pub(crate) text: String,
}

impl HelpPage {
    /// Returns the help pages of `ottla` and all its subcommands, depth first.
    pub(crate) fn all() -> Vec<Self> {
        Self::tree("ottla".to_owned())
    }

    /// Returns the lines under a heading such as `Examples:`, without their indentation.
    pub(crate) fn section(&self, heading: &str) -> impl Iterator<Item = &str> {
        let lines = self.text.lines().skip_while(move |line| *line != heading).skip(1);
        lines.take_while(|line| !line.is_empty()).map(str::trim)
    }

    /// Returns the names under `Commands:`, or under the headings that group the commands of `ottla` itself.
    pub(crate) fn subcommands(&self) -> impl Iterator<Item = &str> {
        let headings = self.text.lines().filter(|line| *line == "Commands:" || line.ends_with(" commands:"));
        let lines = headings.flat_map(|heading| self.section(heading));
        lines.filter_map(|line| line.split(' ').next()).filter(|name| *name != "help")
    }

    fn tree(command: String) -> Vec<Self> {
        let output = super::command(&[]).args(command.split(' ').skip(1)).arg("-h").output().unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
        let page = Self { command, text: String::from_utf8(output.stdout).unwrap() };
        let below: Vec<_> =
            page.subcommands().flat_map(|name| Self::tree(format!("{} {name}", page.command))).collect();
        [page].into_iter().chain(below).collect()
    }
}
