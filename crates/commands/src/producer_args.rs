//! The producer settings that `produce` and `bench` have flags for.

use clap::Args;
use ottla_client::{Producer, ProducerBuilder};

use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::Result;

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
