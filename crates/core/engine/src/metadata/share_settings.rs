//! The effective settings of a share group, and the name of its dead-letter topic (ADR 0023).

use alloc::format;
use alloc::string::{String, ToString as _};

use ottla_protocol::records::crc32c;
use ottla_protocol::topic_name;

use super::image::{ConfigResource, Image, ResourceType};
use super::names;
use crate::config::share_partition::{
    DEAD_LETTER_COPIES, DEAD_LETTER_TOPIC, DEAD_LETTERS_ALLOWED, DeadLetterTopic, Settings,
};
use crate::config::{ConfigMap, NodeConfig};

/// Starts the default names if the broker requires no prefix.
const FALLBACK_PREFIX: &str = "dlq.";

/// Returns a group's effective settings.
pub(crate) fn of<'a>(group: &str, config: &NodeConfig, image: &'a Image) -> Settings<'a> {
    resolve(overrides(group, image), config, image)
}

fn overrides<'a>(group: &str, image: &'a Image) -> &'a ConfigMap {
    image.configs.get(&ConfigResource { kind: ResourceType::Group, name: group.into() })
}

fn resolve<'a>(overrides: &'a ConfigMap, config: &NodeConfig, image: &Image) -> Settings<'a> {
    let mut settings = config.share_partitions.settings(overrides);
    if !image.has_dead_letter_topics() {
        settings.dead_letter_topic = None;
    }
    settings
}

/// Returns whether the dead letters of a group with these `settings` get a copy of their record. This may visit all ACLs.
///
/// A copy lets a job outlive its source, so the default topic gets one, unless that could show it to a stranger.
pub(crate) fn copies_dead_letters(settings: &Settings<'_>, group: &str, config: &NodeConfig, image: &Image) -> bool {
    let is_private = || {
        let topic = default_topic(group, config, image);
        let authorizer = config.security.authorizer.as_ref();
        authorizer.is_none_or(|authorizer| authorizer.has_only_intended_readers(image.security.acls(), &topic))
    };
    let by_default = || settings.dead_letter_topic == Some(DeadLetterTopic::Default) && is_private();
    settings.copies_dead_letters.unwrap_or_else(by_default)
}

/// Returns the value that a group config has while the group does not set it, if that depends on the cluster.
pub(crate) fn derived_default(name: &str, group: &str, config: &NodeConfig, image: &Image) -> Option<String> {
    if name != DEAD_LETTER_TOPIC && name != DEAD_LETTER_COPIES {
        return None;
    }

    let mut others = overrides(group, image).clone();
    others.remove(name);
    let settings = resolve(&others, config, image);
    if settings.dead_letter_topic != Some(DeadLetterTopic::Default) {
        return None;
    }

    Some(match name {
        DEAD_LETTER_TOPIC => default_topic(group, config, image),
        _ => copies_dead_letters(&settings, group, config, image).to_string(),
    })
}

/// Returns the name of a group's dead-letter topic, which may not exist yet.
pub(crate) fn dead_letter_topic(
    choice: DeadLetterTopic<'_>,
    group: &str,
    config: &NodeConfig,
    image: &Image,
) -> String {
    match choice {
        DeadLetterTopic::Named(name) => name.into(),
        DeadLetterTopic::Default => default_topic(group, config, image),
    }
}

/// Returns whether the topic with this name has opted in to dead letters.
pub(crate) fn accepts_dead_letters(topic: &str, image: &Image) -> bool {
    let value = image.configs.get(&ConfigResource::topic(topic)).get(DEAD_LETTERS_ALLOWED);
    value.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
}

/// Returns the prefix followed by the group id. If that name is invalid or taken, returns one with a checksum of the id.
fn default_topic(group: &str, config: &NodeConfig, image: &Image) -> String {
    let prefix = match config.share_partitions.dead_letter_prefix.as_str() {
        "" => FALLBACK_PREFIX,
        prefix => prefix,
    };

    // Once the substitute exists, the group keeps it, even if the plain name becomes free.
    let substitute = substitute_name(prefix, group);
    if image.topics.by_name(&substitute).is_some() {
        return substitute;
    }

    let plain = format!("{prefix}{group}");
    let is_usable = match image.topics.by_name(&plain) {
        Some(_) => accepts_dead_letters(&plain, image),
        None => names::check_new(&plain).is_ok() && image.topics.colliding(&plain).is_none(),
    };
    if is_usable { plain } else { substitute }
}

fn substitute_name(prefix: &str, group: &str) -> String {
    let suffix = format!("-{:08x}", crc32c(group.as_bytes()));
    let max_chars = topic_name::MAX_BYTES.saturating_sub(prefix.len() + suffix.len());

    let legal = group.chars().map(|char| if char.is_ascii_alphanumeric() { char } else { '-' });
    format!("{prefix}{}{suffix}", String::from_iter(legal.take(max_chars)))
}
