//! `ottla mirror status`: reads the mirrors of a cluster, without disturbing their processes.

use ottla_extension::mirror::MirrorId;

use crate::client::Client;
use crate::environment::Environment;
use crate::error::Result;
use crate::state_topic::Reader;
use crate::status::Status;

/// Reads the status of a mirror from the destination.
///
/// # Errors
/// The mirror does not exist, or its state cannot be read.
pub async fn status(env: &dyn Environment, name: &str) -> Result<Status> {
    Ok(Status::of(name, &Reader::new(env, name).state().await?, env.now().wall))
}

/// Returns the names of the destination's mirrors.
///
/// # Errors
/// The metadata cannot be read.
pub async fn list(env: &dyn Environment) -> Result<Vec<String>> {
    let metadata = Client::destination(env).metadata_with_hidden_topics().await?;
    let mirrors = metadata.topics.iter().filter_map(|topic| MirrorId::of_state_topic(&topic.name));
    Ok(mirrors.map(|mirror| mirror.name.to_owned()).collect())
}
