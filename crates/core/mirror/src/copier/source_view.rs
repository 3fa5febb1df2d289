//! Reads the source's metadata, and corrects what would make a broker that lags look like a re-created topic.

use futures_util::future::join_all;
use ottla_client_core::Target;

use crate::client::Client;
use crate::error::Result;
use crate::metadata::{Metadata, Topic};
use crate::state::{State, TopicState};

/// Returns metadata in which a topic without an id is older than its copy only if all brokers say so.
pub(super) async fn read_source_view(source: &Client<'_>, state: &State) -> Result<Metadata> {
    let mut metadata = source.metadata().await?;
    state.check_source(&metadata)?;

    let mut suspects = Vec::new();
    for (name, copy) in &state.topics {
        if copy.failure.is_none() && metadata.topics.get(name).is_some_and(|topic| looks_recreated(topic, copy)) {
            suspects.push((name, copy));
        }
    }
    if suspects.is_empty() {
        return Ok(metadata);
    }

    let views = join_all(metadata.brokers.iter().map(|broker| source.metadata_of(Target::Broker(*broker)))).await;
    for (name, copy) in suspects {
        let mut listed = views.iter().flatten().filter_map(|view| view.topics.get(name));
        if let Some(newer) = listed.find(|topic| !looks_recreated(topic, copy)) {
            metadata.topics.insert(name.clone(), newer.clone());
        } else if let Some(Err(error)) = views.iter().find(|view| view.is_err()) {
            // That broker may be the only one that knows better.
            return Err(error.clone());
        }
    }

    Ok(metadata)
}

/// Returns whether a topic has no id to tell, and fewer partitions or a lower leader epoch than were copied.
fn looks_recreated(topic: &Topic, copy: &TopicState) -> bool {
    if !topic.id.is_zero() && !copy.source_id.is_zero() {
        return false;
    }

    let has_lower_epoch = topic.leaders.iter().zip(&copy.partitions).any(|(leader, partition)| {
        let current = leader.and_then(|leader| leader.epoch);
        current.is_some() && partition.epochs.iter().any(|(_, copied)| current < *copied)
    });
    has_lower_epoch || topic.leaders.len() < copy.partitions.len()
}
