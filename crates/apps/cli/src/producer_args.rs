//! The producer flags that `produce` and `bench` share, and the hints for delivery errors.

use clap::Args;
use ottla_client::{ErrorCode, ProduceError, Producer, ProducerBuilder};

use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Result};

#[derive(Debug, Args)]
pub(crate) struct ProducerArgs {
    /// The replicas that must have a record before it counts as delivered [default: all].
    #[arg(long, value_name = "ACKS", value_parser = ["all", "1", "0"])]
    acks: Option<String>,
    /// The codec that compresses batches [default: none].
    #[arg(short = 'z', long, value_name = "CODEC", value_parser = ["none", "gzip", "snappy", "lz4", "zstd"])]
    compression: Option<String>,
}

impl ProducerArgs {
    /// Applies `defaults`, then the user's properties, then these flags.
    pub(crate) fn builder(&self, cx: &Context, defaults: &[(&str, &str)]) -> Result<ProducerBuilder> {
        let flags = [("acks", &self.acks), ("compression.type", &self.compression)];
        Ok(Producer::builder("")
            .set_all(defaults.iter().copied())
            .set_all(cx.properties(ClientKind::Producer)?)
            .set_all(flags.into_iter().filter_map(|(key, value)| Some((key, value.as_ref()?)))))
    }
}

/// Converts a record's delivery error and adds hints. `is_small` is true if the record is small enough to have shared a
/// batch with other records.
pub(crate) fn delivery_error(error: ottla_client::Error, is_small: bool) -> Error {
    const RAISE_TOPIC_LIMIT: &str = "raise the topic's max.message.bytes, or add --compression zstd";

    let cause = error.produce_error();
    let error = Error::from(error);
    match cause {
        Some(ProduceError::RecordTooLarge) => error
            .hint("raise the limit with -X max.request.size=BYTES; the topic's max.message.bytes must allow it too"),
        Some(ProduceError::Request(ErrorCode::MessageTooLarge)) if is_small => error
            .context("its batch was too large")
            .hint("send smaller batches with -X batch.size=BYTES, at most the topic's max.message.bytes")
            .hint(RAISE_TOPIC_LIMIT),
        Some(ProduceError::Request(ErrorCode::MessageTooLarge)) => error.hint(RAISE_TOPIC_LIMIT),
        Some(ProduceError::Request(ErrorCode::InvalidRecord)) => error
            .hint("if the topic is compacted (cleanup.policy=compact), give every record a key")
            .hint("if the topic validates schemas, encode the records with `ottla produce --schema`"),
        _ => error,
    }
}
