//! Sends stored records again, with the same bytes in their keys, values and headers.

use std::time::Duration;

use ottla_client::ConsumerRecord;
use ottla_operations::changes::{NewRecord, RecordSend};
use ottla_operations::plan::Approved;
use ottla_operations::records::{DataFormat, Doubts, Formats, Order, Origin, Query, Scan, Step};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::request::{LIMIT_MAX, OffsetRange, Selection};
use crate::api::{ApiError, Change, Code, Command, Result, User, topics};

/// All matches are held in memory, so that nothing is sent unless the whole search succeeds.
const MATCHES_BYTES_MAX: usize = 32 << 20;
const SEARCH_TIMEOUT: Duration = Duration::from_secs(60);
const TOO_MANY_HINT: &str = "narrow the search, or pipe `ottla consume -o json` into `ottla produce --json`";

/// The records to send again, and where to send them. The fields that select records are those of a scan.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ResendRecords {
    /// The topic that has the records.
    topic: String,
    /// The offsets to search. Anything other than a single offset needs a confirmation.
    ranges: Vec<OffsetRange>,
    #[serde(flatten)]
    selection: Selection,
    #[serde(flatten)]
    formats: Formats,
    /// The topic to send them to, which may be the same.
    to: String,
    /// Sends each record to the partition with its original number, instead of the one that its key determines.
    #[serde(default)]
    keep_partitions: bool,
    /// Keeps the timestamps, instead of using the current time.
    #[serde(default)]
    keep_timestamps: bool,
}

/// The records that were sent or, in a dry run, would be.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(super) struct Resent {
    records: usize,
    /// How many of them are tombstones.
    tombstones: usize,
    /// The records that were left out because the filter could not decode or compare them.
    undecided_records: u64,
    /// The fields and headers that the filter names, but that no record has.
    absent_fields: Vec<String>,
}

impl Change for ResendRecords {
    type Plan = RecordSend;
    type Output = Resent;

    fn examples() -> Vec<Value> {
        let range = |partition, end| json!({"partition": partition, "start": "5", "end": end});
        vec![
            json!({"topic": "orders", "ranges": [range(0, "6")], "to": "orders", "keep_partitions": true}),
            json!({
                "topic": "orders-dlq", "ranges": [range(0, "90"), range(1, "70")], "filter": "header.attempt < 3",
                "ignore_case": true, "key_format": "int64", "value_format": "json", "header_formats": "attempt=int32",
                "read_uncommitted": true, "to": "orders", "keep_timestamps": true,
            }),
        ]
    }

    fn command(&self) -> Command {
        self.pipelines(&self.selection.filter)
    }

    fn audited(&self) -> Command {
        // A filter quotes the contents of records.
        self.pipelines(if self.selection.filter.is_empty() { "" } else { "..." })
    }

    fn confirmation(&self) -> Option<&str> {
        let is_single = matches!(&self.ranges[..], [only] if only.start.0.checked_add(1) == Some(only.end.0));
        (!is_single).then_some(&self.to)
    }

    fn permission(&self) -> String {
        format!("WRITE on topic {}", self.to)
    }

    fn held_bytes(plan: &RecordSend) -> usize {
        plan.size_bytes()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let target = topics::find(user, &self.to).await?;
        let (records, doubts) = user.api.scans.spawn(user, self.query()?, collect).await?.join().await?;
        if self.keep_partitions
            && let Some(unknown) =
                records.iter().map(|it| it.partition.partition).find(|id| target.partition(*id).is_none())
        {
            return Err(ApiError::invalid(format!("topic {} has no partition {unknown}", self.to)));
        }

        let Doubts { undecided_records, absent_fields } = doubts;
        let tombstones = records.iter().filter(|it| it.value.is_none()).count();
        let preview = Resent { records: records.len(), tombstones, undecided_records, absent_fields };

        let copies = records.into_iter().map(|stored| self.copy(stored)).collect();
        Ok((RecordSend::plan(user.admin(), target, copies).await, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        // The target topic's own limit decides whether a record is too large.
        let builder = user.producer().set("max.request.size", MATCHES_BYTES_MAX.to_string());
        let outcomes = plan.apply(&builder.set("allow.auto.create.topics", "false").build()?).await;

        let sent = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
        let Some(error) = outcomes.into_iter().find_map(Result::err) else { return Ok(preview) };
        Err(ApiError::from(error).hint(format!("{sent} of {} records are known to have been sent", preview.records)))
    }
}

impl ResendRecords {
    fn query(&self) -> Result<Query> {
        if self.ranges.is_empty() {
            return Err(ApiError::invalid("there are no offsets to send"));
        }
        let origin = Origin::Ranges(self.ranges.iter().map(|it| (it.partition, it.start.0..it.end.0)).collect());
        // Sending the oldest first preserves the order of each key's records.
        self.selection.query(self.topic.clone(), origin, Order::OldestFirst, self.formats.clone())
    }

    fn copy(&self, stored: ConsumerRecord) -> NewRecord {
        NewRecord {
            partition: self.keep_partitions.then_some(stored.partition.partition),
            timestamp: (self.keep_timestamps && stored.timestamp.get() >= 0).then_some(stored.timestamp),
            key: stored.key,
            value: stored.value,
            headers: stored.headers,
        }
    }

    /// Returns one pipeline per partition, because each has its own offsets.
    fn pipelines(&self, filter: &str) -> Command {
        let explicit = |format: &DataFormat| (*format != DataFormat::Auto).then(|| format.to_string());
        let flag_if = |command: Command, is_set, name| if is_set { command.flag(name) } else { command };

        let produce = Command::new("produce").arg(&self.to).flag("--json");
        let produce = flag_if(produce, !self.keep_partitions, "--repartition")
            .options("--timestamp", (!self.keep_timestamps).then_some("now"));
        let pipelines = self.ranges.iter().map(|range| {
            let header_formats = self.formats.headers.to_string();
            let consume = Command::new("consume")
                .arg(&self.topic)
                .option("--partition", range.partition)
                .option("--from", range.start.0)
                .option("--to", range.end.0)
                .flag("--exit-at-end")
                .options("--isolation", self.selection.read_uncommitted.then_some("read-uncommitted"))
                .options("--filter", (!filter.is_empty()).then_some(filter))
                .options("--key-format", explicit(&self.formats.key))
                .options("--value-format", explicit(&self.formats.value))
                .options("--header-format", (!header_formats.is_empty()).then_some(header_formats));

            let consume = flag_if(consume, self.selection.ignore_case && !filter.is_empty(), "--ignore-case");
            consume.option("--output", "json").pipe(produce.clone())
        });
        pipelines.reduce(Command::then).unwrap_or(produce)
    }
}

/// Returns all matches. Fails unless the scan covers all its offsets within the limits.
async fn collect(mut scan: Scan) -> Result<(Vec<ConsumerRecord>, Doubts)> {
    let mut records = Vec::new();
    let mut size_bytes = 0;
    let search = async {
        while !scan.is_finished() {
            let Step::Match(found) = scan.step().await? else { continue };
            size_bytes += found.size_bytes();
            records.push(found.record);

            if records.len() > LIMIT_MAX as usize || size_bytes > MATCHES_BYTES_MAX {
                let limits = format!("{LIMIT_MAX} records or {} MiB", MATCHES_BYTES_MAX >> 20);
                return Err(ApiError::invalid(format!("the matches exceed {limits}")).hint(TOO_MANY_HINT));
            }
        }

        Ok(())
    };

    let too_slow = |_| ApiError::invalid("the search takes too long").hint(TOO_MANY_HINT);
    timeout(SEARCH_TIMEOUT, search).await.map_err(too_slow)??;

    match scan.coverage().into_iter().find_map(|it| Some((it.partition, it.error?))) {
        Some((partition, error)) => {
            Err(ApiError::new(Code::Unavailable, format!("cannot read partition {partition}: {error}")))
        }
        None => Ok((records, scan.doubts())),
    }
}
