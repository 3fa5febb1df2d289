//! A topic's most frequent keys and its record sizes.

use ottla_operations::now_ms;
use ottla_operations::offsets::Position;
use ottla_operations::records::analysis::{self, SAMPLE_RECORDS, TopicAnalysis};
use ottla_operations::records::{DataFormat, Formats, RecordDecoder};
use schemars::JsonSchema;
use serde::Deserialize;

use super::pool::schema_decoder;
use crate::api::{Result, User, topics};

#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct KeysQuery {
    topic: String,
    /// Samples the records of the last so many minutes, or all records if it is 0. The default is the last hour or, if
    /// that has no records, the whole topic.
    minutes: Option<u32>,
    #[serde(default)]
    key_format: DataFormat,
}

pub(super) async fn analyze(user: User, query: KeysQuery) -> Result<TopicAnalysis> {
    let permission = format!("READ on topic {}", query.topic);
    let from = query.minutes.map(|minutes| match minutes {
        0 => Position::Earliest,
        1.. => Position::Time((now_ms() - i64::from(minutes) * 60_000).max(0)),
    });

    let work = async move |user: User| {
        let topic = topics::find(&user, &query.topic).await?;
        let formats = Formats { key: query.key_format, ..Formats::default() };
        let decoder = RecordDecoder::new(formats, schema_decoder(&user));
        Ok(Box::pin(analysis::analyze(user.admin(), &topic, from, SAMPLE_RECORDS, decoder)).await?)
    };
    user.api.scans.run(&user, permission, work).await?.join().await
}
