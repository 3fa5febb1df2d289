//! The layout of `ottla --help`, which lists the commands by task.

use std::fmt::Write as _;

use clap::Command;
use clap::builder::Styles;

/// The headings, each with its commands.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Everyday commands", &["start", "topic", "produce", "consume", "group", "schema", "docs"]),
    ("Diagnostic commands", &["client", "txn", "doctor", "console", "log"]),
    ("Configuration commands", &["config", "user", "acl", "rekey", "quota", "apply", "export", "connector"]),
    ("Cluster commands", &["cluster", "broker", "partition", "backup", "restore", "recover", "migrate", "mirror"]),
    ("Test commands", &["fault", "bench", "sim"]),
    ("Setup commands", &["profile", "completion"]),
];

/// A first session. The test of the examples runs it from top to bottom.
const EXAMPLES: [&str; 6] = [
    "ottla start --demo",
    "ottla topic list",
    "ottla produce greetings hello --create",
    "ottla consume greetings --exit-at-end",
    "ottla group lag",
    "ottla topic describe --help",
];

/// Replaces the program's flat list of commands with the groups, and adds the examples.
pub(crate) fn group_commands(program: Command) -> Command {
    let styles = Styles::default();
    let heading = styles.get_header();
    let literal = styles.get_literal();
    let width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);

    let mut groups = String::new();
    for (title, names) in GROUPS {
        let _ = writeln!(groups, "{heading}{title}:{heading:#}");
        for name in names {
            let command = program.find_subcommand(name).expect("a test checks the names in the groups");
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(groups, "  {literal}{name:width$}{literal:#}  {about}");
        }
        groups.push('\n');
    }

    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}{heading}Options:{heading:#}\n{{options}}\
         {{after-help}}"
    );
    program.help_template(template).after_help(ottla_cli::examples(&EXAMPLES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let program = crate::program();
        let mut commands = Vec::from_iter(program.get_subcommands().map(Command::get_name));
        let mut grouped = GROUPS.map(|(_, names)| names).concat();

        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }
}
