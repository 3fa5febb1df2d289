//! Reads the source's metadata, and corrects what would make a broker that lags look like a re-created topic.

use std::sync::Arc;

use futures_util::future::join_all;
use ottla_client_core::Target;

use crate::client::Client;
use crate::error::Result;
use crate::metadata::{Metadata, Topic};
use crate::state::{State, TopicState};

/// Returns metadata in which a topic without an id is older than its copy only if all brokers say so.
pub(crate) async fn read_source_view(source: &Client<'_>, state: &State) -> Result<Arc<Metadata>> {
    let mut metadata = source.metadata().await?;
    state.check_source(&metadata)?;

    let mut suspects = Vec::new();
    for (index, topic) in metadata.topics.iter().enumerate() {
        if let Some(copy) = state.topics.get(&topic.name)
            && copy.failure.is_none()
            && looks_recreated(topic, copy)
        {
            suspects.push((index, Arc::clone(&topic.name), copy));
        }
    }
    if suspects.is_empty() {
        return Ok(metadata);
    }

    let views = metadata.brokers.iter().map(|broker| source.admin.metadata_of(Target::Broker(broker.id), None));
    let views = join_all(views).await;
    for (index, name, copy) in suspects {
        let mut listed = views.iter().flatten().filter_map(|view| view.topic(&name));
        if let Some(newer) = listed.find(|topic| !looks_recreated(topic, copy)) {
            Arc::make_mut(&mut metadata).topics[index] = newer.clone();
        } else if let Some(Err(error)) = views.iter().find(|view| view.is_err()) {
            // That broker may be the only one that knows better.
            return source.side.own(Err(error.clone()));
        }
    }

    Ok(metadata)
}

/// Returns whether a topic has no id to tell, and fewer partitions or a lower leader epoch than were copied.
fn looks_recreated(topic: &Topic, copy: &TopicState) -> bool {
    if topic.id.is_some() && !copy.source_id.is_zero() {
        return false;
    }

    let has_lower_epoch = topic.partitions.iter().zip(&copy.partitions).any(|(listed, partition)| {
        let current = listed.leader.and(listed.leader_epoch);
        current.is_some() && partition.epochs.iter().any(|(_, copied)| current < *copied)
    });
    has_lower_epoch || topic.partitions.len() < copy.partitions.len()
}
