//! `ottla mirror delete`: removes a mirror with its hidden topics. Promoted topics stay.

use std::sync::Arc;

use ottla_text::abbreviate;
use ottla_text::shell::Command;

use crate::client::Client;
use crate::environment::Environment;
use crate::error::{Error, Result};
use crate::homes::find_residents;
use crate::metadata::id_of;
use crate::seal::seal_and_publish;
use crate::state::{Phase, State};
use crate::state_topic::{Reader, Writer};

/// Returns the topics that [`delete`] would delete.
///
/// # Errors
/// The mirror does not exist, groups read its copies, or the metadata cannot be read.
pub async fn hidden_topics(env: &dyn Environment, name: &str) -> Result<Vec<Arc<str>>> {
    let reader = Reader::new(env, name);
    let state = reader.state().await?;
    match state.phase {
        Phase::Promoted => return Ok(Vec::new()),
        Phase::Copying => check_is_unread(env, name, &state).await?,
        Phase::Promoting | Phase::Deleting => {}
    }

    let copies = reader.client.retry(async || reader.copies().await).await?;
    Ok(copies.topics.iter().map(|copy| Arc::clone(&copy.name)).collect())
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

    let metadata = writer.retry(async || writer.reader.own_metadata().await).await?;
    let state_topic = metadata.topic_id(&writer.reader.topic());
    let mut copies = Vec::from_iter(metadata.topics.iter().map(id_of).filter(|id| *id != state_topic));
    // A broker that lags may still list topics that a promotion has published.
    if state.phase == Phase::Promoted {
        copies.clear();
    }

    let client = writer.client();
    for ids in [copies, vec![state_topic]] {
        client.retry(async || client.side.own(client.admin.delete_topics_by_id(&ids).await)).await?;
    }
    Ok(())
}

/// The groups that have moved would lose their offsets with the copies.
async fn check_is_unread(env: &dyn Environment, name: &str, state: &State) -> Result<()> {
    let destination = Client::destination(env);
    let residents = destination.retry(async || find_residents(&destination, state).await).await?;
    let Some(first) = residents.keys().next() else { return Ok(()) };

    Err(Error::blocked(format!(
        "these groups read the copies: {}. Stop each, and move it back with `{} --back` and the source's flags, or \
         give up its offsets in the copies with `ottla group delete-offsets`",
        abbreviate(&Vec::from_iter(residents.keys())),
        Command::new("mirror move").arg(name).arg(first)
    )))
}
