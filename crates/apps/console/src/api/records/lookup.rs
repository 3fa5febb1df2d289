//! One record, by its offset.

use std::time::Duration;

use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use ottla_client::IsolationLevel;
use ottla_operations::records::{Filter, Formats, Match, Order, Origin, Query, Scan, Step, Versions};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use super::view::{Detail, RecordView};
use crate::api::{ApiError, Code, Int64, Result, User};

pub(super) const MEDIA_TYPE: &str = "application/octet-stream";
const TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct RecordQuery {
    topic: String,
    partition: i32,
    offset: Int64,
    #[serde(flatten)]
    formats: Formats,
}

/// Returns the first record at or after the offset, because a committed offset often points to a transaction marker or
/// to a record that compaction has removed.
pub(super) async fn describe(user: User, query: RecordQuery) -> Result<RecordView> {
    let work = async |mut scan| Ok(RecordView::new(&first(&mut scan).await?, &mut scan, Detail::Full).await);
    user.api.scans.spawn(&user, query.up_to(i64::MAX), work).await?.join().await
}

pub(super) async fn download(user: User, query: RecordQuery) -> Result<Response> {
    let end = query.offset.0.saturating_add(1);
    let work = async |mut scan| first(&mut scan).await;
    let found = user.api.scans.spawn(&user, query.up_to(end), work).await?.join().await?;
    let value = found.record.value.ok_or_else(|| ApiError::new(Code::NotFound, "the record is a tombstone"))?;
    // Serve the value as a download, so that a browser never renders it as a page of this origin.
    Ok(([(CONTENT_TYPE, MEDIA_TYPE), (CONTENT_DISPOSITION, "attachment")], value).into_response())
}

impl RecordQuery {
    fn up_to(self, end: i64) -> Query {
        Query {
            topic: self.topic,
            origin: Origin::Ranges([(self.partition, self.offset.0..end)].into()),
            order: Order::OldestFirst,
            isolation: IsolationLevel::ReadUncommitted,
            filter: Filter::default(),
            formats: self.formats,
            until_ms: None,
            versions: Versions::All,
        }
    }
}

async fn first(scan: &mut Scan) -> Result<Match> {
    let deadline = Instant::now() + TIMEOUT;
    while !scan.is_finished() {
        let step = timeout_at(deadline, scan.step()).await;
        if let Step::Match(found) =
            step.map_err(|_| ApiError::new(Code::TimedOut, "reading the record timed out"))??
        {
            return Ok(found);
        }
    }

    Err(match scan.coverage().pop().and_then(|it| it.error) {
        Some(error) => ApiError::new(Code::Unavailable, format!("cannot read the partition: {error}")),
        None => ApiError::new(Code::NotFound, "there is no record at this offset"),
    })
}
