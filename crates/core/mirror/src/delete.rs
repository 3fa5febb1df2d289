//! `ottla mirror delete`: removes a mirror with its hidden topics. Promoted topics stay.

use std::sync::Arc;

use crate::environment::Environment;
use crate::error::Result;
use crate::promote::seal_and_publish;
use crate::state::Phase;
use crate::state_topic::{Reader, Writer};

/// Returns the topics that [`delete`] would delete.
///
/// # Errors
/// The mirror does not exist, or the metadata cannot be read.
pub async fn hidden_topics(env: &dyn Environment, name: &str) -> Result<Vec<Arc<str>>> {
    let reader = Reader::new(env, name);
    if reader.state().await?.phase == Phase::Promoted {
        return Ok(Vec::new());
    }

    let metadata = reader.client.retry(async || reader.own_metadata().await).await?;
    Ok(metadata.topics.into_keys().filter(|topic| *topic != reader.topic()).collect())
}

/// Fences the mirror's process, and deletes the hidden topics. The state goes last, so that the command can be repeated.
///
/// # Errors
/// The mirror does not exist, a promotion has published only some of its topics, or a request has failed.
pub async fn delete(env: &dyn Environment, name: &str) -> Result<()> {
    let (mut writer, mut state) = Writer::take_over(env, name).await?;
    match state.phase {
        Phase::Promoting => return state.check_is_copying(name),
        Phase::Copying => {
            state.phase = Phase::Deleting;
            writer.save(&mut state).await?;
        }
        Phase::Promoted => _ = seal_and_publish(&writer, &state).await?,
        Phase::Deleting => {}
    }

    let mut topics = writer.retry(async || writer.reader.own_metadata().await).await?.topics;
    let state_topic = topics.remove(&writer.reader.topic()).map(|topic| topic.id);
    // A broker that lags may still list topics that a promotion has published.
    if state.phase == Phase::Promoted {
        topics.clear();
    }
    let copies = topics.values().map(|topic| topic.id);

    let client = writer.client();
    for ids in [Vec::from_iter(copies), Vec::from_iter(state_topic)] {
        client.retry(async || client.delete_topics(&ids).await).await?;
    }
    Ok(())
}
