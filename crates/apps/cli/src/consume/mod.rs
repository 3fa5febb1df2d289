//! `ottla consume`.

mod decoder;
mod end;
mod pipe;
mod printer;
mod reader;
mod share;
mod start;
mod template;
mod transactions;

use std::io::{IsTerminal as _, stdout};
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use ottla_client::{AutoOffsetReset, Consumer, ConsumerBuilder, IsolationLevel, Offset, TopicPartition, TopicPattern};
use ottla_operations::records::json;
use ottla_operations::shell::Command;

use self::decoder::{Decoder, DecodingArgs};
use self::end::{Bounds, Ends};
use self::printer::{Printer, RecordFormat};
use self::reader::Reader;
use self::share::ShareReader;
use self::template::Template;
use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::terminal::Format;
use crate::topic;
use crate::units::{Position, parse_count, parse_position};

/// Shorter than the default `fetch.max.wait.ms`, because the command learns that a partition is empty only when a fetch
/// returns.
const FETCH_MAX_WAIT: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla consume orders  # until Ctrl-C",
    "ottla consume orders --from -10 --exit-at-end --key-sep :",
    r"ottla consume orders --from -2h --to now -f '%d{iso} %t[%p]@%o %k: %v\n'",
    "ottla consume orders --exit-at-end --ignore-case --filter 'key = ANN or value ~ tea'",
    "ottla consume orders --group audit --limit 1",
    "ottla consume orders --exit-at-end -o json > orders.json",
]))]
pub(crate) struct ConsumeArgs {
    /// The topics to read.
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Treat each TOPIC as a regular expression for the whole name.
    #[arg(short, long, conflicts_with = "partitions")]
    regex: bool,
    /// Read only these partitions.
    #[arg(short, long = "partition", value_name = "N", value_delimiter = ',', conflicts_with = "group")]
    partitions: Vec<i32>,
    /// Share the partitions with the members of this group, resume at its offsets, and commit what was printed.
    #[arg(short, long, value_parser = NonEmptyStringValueParser::new())]
    group: Option<String>,
    /// Take records from this share group, as a worker of a queue does, and accept what was printed.
    ///
    /// No other member of the group gets an accepted record. The group's config share.auto.offset.reset says where a
    /// new group starts: in Ottla at the first record, in Apache Kafka at the end. -o json adds the field
    /// delivery_count.
    #[arg(long, value_name = "GROUP", conflicts_with = "group", value_parser = NonEmptyStringValueParser::new())]
    share_group: Option<String>,
    /// Where to start in each partition; by default, at @earliest.
    ///
    /// @earliest, @latest, an offset, the last records (-10), all but the first records (+10), or a time (-2h,
    /// 2026-11-30T12:00Z). With --group, only @earliest and @latest are allowed, and they apply to the partitions that
    /// have no committed offset.
    #[arg(long, value_name = "POSITION", allow_hyphen_values = true, value_parser = parse_position)]
    from: Option<Position>,
    /// Where to stop in each partition: @latest, an offset or a time. The record at that position is not printed.
    ///
    /// The command waits until every partition has reached the offset, or until the time has passed. Add --exit-at-end
    /// to also stop at the end of a shorter partition. If --from and --to are both times, only the records with a
    /// timestamp in that period are printed.
    #[arg(long, value_name = "POSITION", allow_hyphen_values = true, value_parser = parse_position)]
    to: Option<Position>,
    /// Stop at the current end of the partitions instead of waiting for new records.
    #[arg(short, long)]
    exit_at_end: bool,
    /// Stop after printing this many records.
    #[arg(short = 'n', long, value_name = "COUNT", value_parser = parse_count)]
    limit: Option<u64>,
    /// read-uncommitted also prints the records of open and aborted transactions [default: read-committed].
    #[arg(long, value_name = "LEVEL")]
    isolation: Option<Isolation>,
    #[command(flatten)]
    decoding: DecodingArgs,
    /// Print each key and this separator before the value.
    #[arg(long, value_name = "SEPARATOR", conflicts_with = "format")]
    key_sep: Option<String>,
    /// How to print each record [default: '%v\n']. For JSON that `ottla produce` can read, use -o json instead.
    ///
    ///   %k key      %v value          %h headers    add {hex} or {base64} for binary data
    ///   %t topic    %p partition      %o offset     %e leader epoch
    ///   %d timestamp in milliseconds  %d{iso} timestamp as a date and time
    ///   %K length of the key          %V length of the value, or -1 for null
    ///   %% %{ \n \r \t \0 \\ \xNN     literal characters
    #[arg(short, long, verbatim_doc_comment)]
    format: Option<Template>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Isolation {
    #[value(alias = "read_uncommitted", alias = "uncommitted")]
    ReadUncommitted,
    #[value(alias = "read_committed", alias = "committed")]
    ReadCommitted,
}

pub(crate) async fn run(args: ConsumeArgs, cx: &Context) -> Result<()> {
    let printer = Printer::new(args.record_format(cx.format())?);
    let decoder = Decoder::new(cx, &args.decoding, printer.text_fields())?;
    let limit = args.limit.unwrap_or(u64::MAX);
    if let Some(group) = &args.share_group {
        args.check_share_flags(group)?;
        let is_limited = args.limit.is_some() || printer.is_pipe();
        let mut consumer = cx.connect(share::builder(cx, group, is_limited, FETCH_MAX_WAIT)?.connect()).await?;
        args.find_partitions(cx).await?;
        consumer.subscribe(&args.topics);
        return ShareReader::new(cx, consumer, decoder, printer).run(limit).await;
    }

    let bounds = args.bounds()?;
    let pattern = args.pattern()?;

    let mut consumer = cx.connect(args.builder(cx)?.connect()).await?;
    let mut from = if args.group.is_none() { args.from } else { None };
    if let Some(pattern) = pattern {
        if !check_pattern(cx, &pattern, bounds).await? {
            // Ignore a `--from` that is relative to the end of the log. No topic matches yet, so all records of any
            // future matching topic are new, and starting at that topic's end would skip some of them.
            from = from
                .filter(|from| !matches!(from, Position::Latest | Position::BeforeLatest(_) | Position::Shift(..0)));
        }

        consumer.subscribe_pattern(pattern)?;
    } else {
        let partitions = args.find_partitions(cx).await?;
        if partitions.is_empty() { consumer.subscribe(&args.topics) } else { consumer.assign(partitions) }?;
    }

    Reader::new(cx, consumer, decoder, printer, Ends::new(bounds), from, limit).run().await
}

impl ConsumeArgs {
    fn record_format(&self, output: Format) -> Result<RecordFormat> {
        match output {
            Format::Table => {
                let template = self.format.clone().unwrap_or_else(|| Template::lines(self.key_sep.as_deref()));
                Ok(RecordFormat::Template(if stdout().is_terminal() { template.for_terminal() } else { template }))
            }
            Format::Json | Format::Ndjson if self.format.is_none() && self.key_sep.is_none() => {
                Ok(RecordFormat::Json(json::Writer::default()))
            }
            Format::Json | Format::Ndjson => Err(Error::usage("--format and --key-sep do not apply to JSON output")),
            Format::Tsv | Format::Name => Err(Error::usage("records are printed as text or as JSON")
                .hint(r"choose the columns with a format, such as -f '%p\t%o\t%k\t%v\n'")),
        }
    }

    fn check_share_flags(&self, group: &str) -> Result<()> {
        let start = format!("before a new group's first member joins, run `{}`", share::start_command(group));
        let isolation = Command::new("config set").option("--group", group).arg("share.isolation.level=read_committed");
        let unordered = "a share group delivers records in no fixed order, and reports no end";

        let count = "use --limit";
        let browse = "to look at records without taking them, leave out --share-group";
        let rules = [
            ("--from", self.from.is_some(), "the position belongs to the group, not to a member", start.as_str()),
            (
                "--isolation",
                self.isolation.is_some(),
                "the isolation level is a config of the group",
                &isolation.to_string(),
            ),
            ("--to", self.to.is_some(), unordered, count),
            ("--exit-at-end", self.exit_at_end, unordered, count),
            ("--partition", !self.partitions.is_empty(), "the group assigns the partitions", browse),
            (
                "--filter",
                self.decoding.filter.is_some(),
                "the other records would be taken from the queue unseen",
                browse,
            ),
            ("--regex", self.regex, "a share group subscribes to topics by name", "name each topic"),
        ];

        rules.into_iter().find(|(_, is_given, ..)| *is_given).map_or(Ok(()), |(flag, _, why, hint)| {
            Err(Error::usage(format!("{flag} cannot be combined with --share-group")).why(why).hint(hint))
        })
    }

    fn bounds(&self) -> Result<Bounds> {
        if let (Some(Position::Offset(from)), Some(Position::Offset(to)))
        | (Some(Position::Time(from)), Some(Position::Time(to))) = (self.from, self.to)
            && from > to
        {
            return Err(Error::usage("--from must not be after --to").hint("swap the two positions"));
        }

        let bounds = Bounds { log_end: self.exit_at_end, ..Bounds::default() };
        match self.to {
            None => Ok(bounds),
            Some(Position::Latest) => Ok(Bounds { log_end: true, ..bounds }),
            Some(Position::Offset(offset)) => Ok(Bounds { offset: Some(Offset::new(offset)), ..bounds }),
            Some(Position::Time(ms)) => {
                let since_ms = self.from.and_then(Position::time_ms);
                Ok(Bounds { time_ms: Some(ms), since_ms, reads_on: self.group.is_none(), ..bounds })
            }
            Some(Position::Earliest | Position::BeforeLatest(_) | Position::Shift(_)) => {
                Err(Error::usage("--to must be @latest, an offset or a time").hint("to count records, use --limit"))
            }
        }
    }

    fn pattern(&self) -> Result<Option<TopicPattern>> {
        let pattern = self.regex.then(|| TopicPattern::new(&self.topics.join("|")));
        pattern.transpose().map_err(|error| Error::usage(error.to_string()))
    }

    fn builder(&self, cx: &Context) -> Result<ConsumerBuilder> {
        let mut builder = Consumer::builder("")
            .auto_offset_reset(AutoOffsetReset::Earliest)
            .fetch_max_wait(FETCH_MAX_WAIT)
            // The output does not tell an aborted record from others, so a copy would make it an ordinary one.
            .isolation_level(IsolationLevel::ReadCommitted)
            // Refresh metadata often, so that the user sees new topics and partitions promptly.
            .set("metadata.max.age.ms", "5000")
            .set_all(cx.properties(ClientKind::Consumer)?)
            // Only `--group` selects a group, so that a shared properties file cannot move an application's offsets.
            .group_id(self.group.as_deref().unwrap_or_default())
            .auto_commit(false)
            .partition_end_events(true);

        if let Some(isolation) = self.isolation {
            builder = builder.isolation_level(match isolation {
                Isolation::ReadUncommitted => IsolationLevel::ReadUncommitted,
                Isolation::ReadCommitted => IsolationLevel::ReadCommitted,
            });
        }

        match (&self.group, self.from) {
            (None, _) if cx.connection_args().has_typed("auto.offset.reset") => Ok(builder.group_instance_id("")),
            // In an application's file, that property is meant for its group, and `latest` would hide every record.
            (None, _) => Ok(builder.group_instance_id("").auto_offset_reset(AutoOffsetReset::Earliest)),
            (_, None) => Ok(builder),
            (_, Some(Position::Earliest)) => Ok(builder.auto_offset_reset(AutoOffsetReset::Earliest)),
            (_, Some(Position::Latest)) => Ok(builder.auto_offset_reset(AutoOffsetReset::Latest)),
            (Some(group), Some(_)) => Err(Error::usage("with --group, --from must be @earliest or @latest")
                .why("a group resumes at its committed offsets")
                .hint(format!(
                    "move them first with `{}`",
                    Command::new("group seek").arg(group).option("--to", "POSITION")
                ))),
        }
    }

    /// Checks that the topics exist, and returns the partitions that `--partition` selects.
    async fn find_partitions(&self, cx: &Context) -> Result<Vec<TopicPartition>> {
        let mut selected = Vec::new();
        for name in &self.topics {
            let description = topic::find(cx, name).await?;
            if !self.partitions.is_empty() {
                selected.extend(topic::select(&description, &self.partitions)?);
            }
        }
        Ok(selected)
    }
}

/// Returns whether a topic matches. Fails if no topic matches and the read is bounded, because the command would then
/// wait indefinitely.
async fn check_pattern(cx: &Context, pattern: &TopicPattern, bounds: Bounds) -> Result<bool> {
    let topics = cx.admin().await?.metadata().await?.topics;
    if topics.iter().any(|topic| !topic.is_internal && pattern.matches(&topic.name)) {
        return Ok(true);
    }

    if bounds.is_bounded() {
        return Err(Error::new(Exit::NotFound, "no topic matches the pattern")
            .why("a pattern must match the whole name")
            .hint("ottla topic list"));
    }

    cx.note("No topic matches the pattern yet.");
    Ok(false)
}

#[cfg(test)]
mod fixture {
    use bytes::Bytes;
    use ottla_client::{ConsumerRecord, Header, NodeId, Offset, Timestamp, TopicPartition};

    /// A record with a text key, a binary value and two headers.
    pub(super) fn record() -> ConsumerRecord {
        ConsumerRecord {
            partition: TopicPartition::new("orders", 2),
            offset: Offset::new(5),
            key: Some("k\n".into()),
            value: Some(Bytes::from_static(b"\xff\0")),
            headers: vec![Header { key: "a".into(), value: Some("".into()) }, Header { key: "a".into(), value: None }],
            timestamp: Timestamp::new(1_700_000_000_123),
            leader_epoch: None,
            broker: NodeId::new(1),
        }
    }
}
