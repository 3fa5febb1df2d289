//! Lists the dead letters of a group and sends them back, as `ottla group dead-letters` does.

use std::sync::Arc;
use std::time::Duration;

use ottla_operations::dead_letters::{DeadLetter, DeadLetters, Preview, Selection, Status, progress_group};
use ottla_operations::plan::Approved;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::api::{ApiError, Change, Code, Command, Int64, Result, User};

const LIMIT_MAX: usize = 1_000;
const LISTED_LETTERS_MAX: usize = 10;
const READ_TIMEOUT: Duration = Duration::from_secs(40);

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct DeadLetterQuery {
    /// The group that has failed to process the records.
    id: String,
    /// The dead-letter topic. The default is the one in a share group's configs. For any other group, it is the only
    /// one that has the name of a consumed topic followed by `-dlt` or `.DLT`.
    topic: Option<String>,
    /// Includes the dead letters that an earlier redrive has handled.
    #[serde(default)]
    all: bool,
}

/// The oldest dead letters of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct DeadLetterList {
    /// The dead-letter topic.
    topic: String,
    items: Vec<DeadLetterRow>,
    has_more: bool,
    warnings: Vec<String>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
struct DeadLetterRow {
    /// The position in the dead-letter topic.
    partition: i32,
    offset: Int64,
    timestamp_ms: i64,
    /// The record that failed. Null if the headers are missing or malformed.
    source: Option<DeadLetterSource>,
    delivery_count: Option<i16>,
    message: Option<String>,
    status: Status,
    /// Whether an earlier redrive has handled it.
    is_handled: bool,
    /// The start of the key and of the value.
    key_text: Option<String>,
    value_text: Option<String>,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
struct DeadLetterSource {
    topic: Arc<str>,
    partition: i32,
    /// Null if the application leaves out that header.
    offset: Option<Int64>,
}

/// Sends the records of the oldest dead letters back to their partitions.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Redrive {
    group: String,
    /// The dead-letter topic, with the same default as in the list of dead letters.
    topic: Option<String>,
    /// Starts at the oldest dead letter, even if an earlier redrive has handled it.
    #[serde(default)]
    all: bool,
    /// The maximum number of dead letters, up to the default of 1,000.
    limit: Option<usize>,
    /// The only dead letter to send, as `TOPIC-PARTITION@OFFSET`.
    letter: Option<String>,
}

/// The dead letters that were handled or, in a dry run, would be.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(super) struct RedriveResult {
    dead_letters: usize,
    /// How many of them have a record that is sent.
    records: usize,
    /// The first ten of them.
    oldest: Vec<DeadLetterRow>,
    preview: Preview,
}

pub(super) async fn list(user: User, DeadLetterQuery { id, topic, all }: DeadLetterQuery) -> Result<DeadLetterList> {
    let selection = Selection { group: id, topic, all, limit: LIMIT_MAX };
    let DeadLetters { topic, items, has_more, warnings, omissions, .. } = read(&user, selection).await?;

    let items = items.into_iter().map(DeadLetterRow::from).collect();
    Ok(DeadLetterList { topic, items, has_more, warnings: warnings.into_iter().chain(omissions).collect() })
}

impl Change for Redrive {
    type Plan = DeadLetters;
    type Output = RedriveResult;

    fn examples() -> Vec<Value> {
        vec![
            json!({ "group": "workers" }),
            json!({ "group": "billing", "topic": "orders-dlt", "all": true, "limit": 10, "letter": "orders-dlt-0@7" }),
        ]
    }

    fn command(&self) -> Command {
        let command = Command::new("group dead-letters redrive").arg(&self.group);
        let command = command.options("--topic", self.topic.as_ref()).options("--limit", self.limit);
        let command = command.options("--letter", self.letter.as_ref());
        if self.all { command.flag("--all") } else { command }
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.group)
    }

    fn permission(&self) -> String {
        format!("READ on group {}, and WRITE on the topics of group {}", progress_group(&self.group), self.group)
    }

    fn held_bytes(letters: &DeadLetters) -> usize {
        letters.size_bytes()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let limit = self.limit.unwrap_or(LIMIT_MAX);
        if limit > LIMIT_MAX {
            return Err(ApiError::invalid(format!("the limit is at most {LIMIT_MAX}")).hint("use the command line"));
        }

        let selection = Selection { group: self.group.clone(), topic: self.topic.clone(), all: self.all, limit };
        let mut letters = read(user, selection).await?;
        if let Some(position) = &self.letter {
            letters.choose(position)?;
        }

        let preview = Box::pin(letters.preview(user.admin())).await?;
        let result = RedriveResult {
            dead_letters: letters.items.len(),
            records: letters.items.iter().filter(|it| it.status.is_sent()).count(),
            oldest: letters.items.iter().take(LISTED_LETTERS_MAX).cloned().map(DeadLetterRow::from).collect(),
            preview,
        };
        Ok((letters, result))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        Box::pin(plan.apply(user.admin(), user.producer())).await?;
        Ok(preview)
    }
}

async fn read(user: &User, selection: Selection) -> Result<DeadLetters> {
    let group = &selection.group;
    let permission = format!(
        "DESCRIBE and DESCRIBE_CONFIGS on group {group}, DESCRIBE on group {}, and READ on the dead-letter topic",
        progress_group(group)
    );

    let work = async move |user: User| {
        let read = Box::pin(DeadLetters::read(user.admin(), selection));
        let too_slow = |_| ApiError::new(Code::TimedOut, "reading the dead letters takes too long");
        Ok(timeout(READ_TIMEOUT, read).await.map_err(too_slow)??)
    };
    user.api.scans.run(user, permission, work).await?.join().await
}

impl From<DeadLetter> for DeadLetterRow {
    fn from(letter: DeadLetter) -> Self {
        let key_text = letter.key_text();
        let value_text = letter.value_text();

        let DeadLetter { partition, offset, timestamp_ms, source, delivery_count, message, status, is_handled, .. } =
            letter;
        let source = source.map(|source| DeadLetterSource {
            topic: source.partition.topic,
            partition: source.partition.partition.get(),
            offset: source.offset.map(Int64),
        });

        let offset = Int64(offset);
        Self {
            partition,
            offset,
            timestamp_ms,
            source,
            delivery_count,
            message,
            status,
            is_handled,
            key_text,
            value_text,
        }
    }
}
