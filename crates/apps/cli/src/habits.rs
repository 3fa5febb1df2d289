//! Hints for arguments that users know from rpk, kcat and Apache Kafka's scripts.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue};

const SEEK: &str = "ottla group seek GROUP --to @earliest";
const CONSUME: &str = "ottla consume TOPIC";
const PRODUCE: &str = "ottla produce TOPIC";
const SET_CONFIG: &str = "ottla config set --topic TOPIC retention.ms=7d";

/// Each habit has the command that it follows, the arguments that reveal it, and the command to use instead. A habit
/// that follows the empty command applies wherever a command is missing. The first match applies.
const HABITS: &[(&str, &[&str], &str)] = &[
    ("group", &["reset", "reset-offsets", "rewind"], SEEK),
    ("group", &["--list"], "ottla group list"),
    ("group", &["--describe"], "ottla group describe GROUP"),
    ("group", &["--delete"], "ottla group delete GROUP"),
    ("group seek", &["--to-earliest", "--to-latest", "--to-offset", "--to-datetime", "--shift-by", "--execute"], SEEK),
    ("group describe", &["--group"], "ottla group describe GROUP"),
    ("config", &["--describe", "describe"], "ottla config get --topic TOPIC"),
    ("acl", &["--list"], "ottla acl list"),
    ("topic", &["consume", "read"], CONSUME),
    ("topic", &["produce", "write"], PRODUCE),
    ("topic", &["trim-prefix", "purge", "truncate", "empty"], "ottla topic trim TOPIC --before @latest"),
    ("topic", &["alter-config", "alter", "config"], SET_CONFIG),
    ("topic create", &["--topic", "--topic-config"], "ottla topic create TOPIC --set retention.ms=7d"),
    ("topic describe", &["--topic"], "ottla topic describe TOPIC"),
    ("topic delete", &["--topic"], "ottla topic delete TOPIC"),
    ("topic add-partitions", &["--num", "-n", "--partitions"], "ottla topic add-partitions TOPIC --total 12"),
    ("consume", &["--from-beginning", "--offset", "beginning", "start"], "ottla consume TOPIC --from @earliest"),
    ("consume", &["--max-messages", "--num", "-c"], "ottla consume TOPIC --limit 10"),
    ("consume", &["--topic", "-t"], CONSUME),
    ("produce", &["--topic", "-t"], PRODUCE),
    ("cluster", &["metadata", "status", "describe"], "ottla cluster info"),
    ("cluster", &["partitions"], "ottla partition status"),
    ("", &["--reset-offsets"], SEEK),
    ("", &["--add-config", "kafka-configs"], SET_CONFIG),
    ("", &["kafka-consumer-groups"], "ottla group lag"),
    ("", &["kafka-acls"], "ottla acl list"),
    ("", &["kafka-reassign-partitions"], "ottla partition move TOPIC --partition 0 --to 1,2,3"),
    ("", &["kafka-leader-election"], "ottla partition elect"),
    ("", &["registry"], "ottla schema list"),
    ("", &["--create"], "ottla topic create TOPIC --partitions 3"),
    ("", &["--describe"], "ottla topic describe TOPIC"),
    ("", &["--delete"], "ottla topic delete TOPIC"),
    ("", &["--alter"], "ottla topic add-partitions TOPIC --total 12"),
    ("", &["--list", "-L", "kafka-topics"], "ottla topic list"),
    ("", &["-C", "--from-beginning", "kafka-console-consumer"], CONSUME),
    ("", &["kafka-console-share-consumer"], "ottla consume TOPIC --share-group GROUP"),
    ("", &["-G"], "ottla consume TOPIC --group GROUP"),
    ("", &["-P", "kafka-console-producer"], PRODUCE),
];

/// Replaces the suggestions of a usage error with the equivalent command, if the arguments come from another tool.
/// `args` excludes the program's name.
#[must_use]
pub fn explain_habit(mut error: clap::Error, program: &clap::Command, args: &[OsString]) -> clap::Error {
    let args = Vec::from_iter(args.iter().filter_map(|arg| arg.to_str()));
    let mut command = program;
    let mut path = Vec::new();
    while let Some(inner) = args.get(path.len()).and_then(|name| command.find_subcommand(name)) {
        command = inner;
        path.push(inner.get_name());
    }

    // A complete command may have failed for another reason, so only the rejected argument counts.
    let rejected = [ContextKind::InvalidValue, ContextKind::InvalidArg].into_iter().find_map(|kind| error.get(kind));
    let rejected = rejected.map(ToString::to_string).unwrap_or_default();
    let suspects = if command.has_subcommands() { &args[path.len()..] } else { &[&*rejected] };
    let is_suspect = |word: &&str| suspects.iter().any(|it| it.trim_end_matches(".sh").split('=').next() == Some(word));

    let follows = |after: &str| after == path.join(" ") || (after.is_empty() && command.has_subcommands());
    let habit = HABITS.iter().find(|(after, words, _)| follows(after) && words.iter().any(is_suspect));
    if error.use_stderr()
        && let Some((.., equivalent)) = habit
    {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![format!("try `{equivalent}`").into()]));
    }

    error
}

#[cfg(test)]
mod tests {
    use clap::Subcommand as _;

    use super::*;

    fn parse(line: &str) -> Result<(), String> {
        let program = crate::Command::augment_subcommands(clap::Command::new("ottla").no_binary_name(true));
        let args = Vec::from_iter(line.split(' ').map(OsString::from));
        let matches = program.clone().try_get_matches_from(&args);
        matches.map(drop).map_err(|error| explain_habit(error, &program, &args).to_string())
    }

    #[test]
    fn every_habit_is_rejected_with_a_valid_command() {
        for (after, words, equivalent) in HABITS {
            assert_eq!(parse(equivalent.trim_start_matches("ottla ")), Ok(()));
            for word in words.iter().filter(|word| !["beginning", "start"].contains(word)) {
                let error = parse(format!("{after} {word}").trim()).unwrap_err();
                assert!(error.contains(equivalent) && !error.contains("similar"), "{after} {word}: {error}");
            }
        }
    }

    #[test]
    fn whole_command_lines_of_other_tools_are_recognized() {
        for (line, hint) in [
            ("groups --bootstrap-server b:1 --group g --reset-offsets --to-earliest", "group seek"),
            ("kafka-topics.sh --bootstrap-server b:1 --create --topic t", "topic create"),
            ("-b b:1 -C -t orders", "consume TOPIC"),
            ("consume orders -o beginning", "--from @earliest"),
        ] {
            assert!(parse(line).unwrap_err().contains(hint), "{line}");
        }
        assert!(!parse("consume start --bogus").unwrap_err().contains("try `"));
    }
}
