//! The names of the source's topics, which the destination does not create automatically while the mirror exists.

use ottla_collections::OrdMap;
use ottla_config::topic::restore::{ANY_TOPIC, MIRROR_SOURCE_TOPICS};

use crate::client::only;
use crate::error::Result;
use crate::state::State;
use crate::state_topic::Writer;

/// The value of a config must be shorter than 32 KiB.
const MAX_BYTES: usize = 32_000;

pub(crate) fn to_config<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let list = Vec::from_iter(names).join(",");
    if list.len() > MAX_BYTES { ANY_TOPIC.to_owned() } else { list }
}

pub(crate) async fn write(writer: &Writer<'_>, names: String) -> Result<()> {
    let change = vec![(MIRROR_SOURCE_TOPICS.to_owned(), Some(names).filter(|names| !names.is_empty()))];
    only(writer.client().alter_configs(OrdMap::from([(writer.reader.topic(), change)])).await)
}

/// Frees the names of the promoted topics. The source's other topics have not moved.
pub(crate) async fn release_promoted(writer: &Writer<'_>, state: &State) -> Result<()> {
    let configs = only(writer.client().describe_configs(vec![writer.reader.topic()]).await)?;
    let Some(names) = configs.overrides.get(MIRROR_SOURCE_TOPICS) else { return Ok(()) };
    write(writer, to_config(names.split(',').filter(|name| !state.topics.contains_key(*name)))).await
}
