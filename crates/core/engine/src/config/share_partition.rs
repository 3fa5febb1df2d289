//! The settings with which a partition leader delivers records to share groups (KIP-932, KIP-1191, KIP-1395).

use alloc::string::String;
use core::ops::RangeInclusive;

use super::layers::ConfigMap;
use super::offset_reset::OffsetReset;
use super::reader::Reader;
use super::{Defaults, Key, broker, group, topic};

/// The group config that names the dead-letter topic.
pub(crate) const DEAD_LETTER_TOPIC: &str = group::ERRORS_DEADLETTERQUEUE_TOPIC_NAME.name;
/// The group config that copies a record's key and value into its dead letter.
pub(crate) const DEAD_LETTER_COPIES: &str = group::ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE.name;
/// The topic config that lets share groups use a topic as their dead-letter topic.
pub(crate) const DEAD_LETTERS_ALLOWED: &str = topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE.name;
/// The broker property with the prefix that the name of a dead-letter topic must have.
pub(crate) const DEAD_LETTER_PREFIX: &str = broker::ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX.name;
/// The broker property that lets the broker create a missing dead-letter topic, and gives each group a default one.
pub(crate) const DEAD_LETTER_AUTO_CREATE: &str = broker::ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE.name;

/// The broker's defaults and limits for share-partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharePartitionConfig {
    defaults: Defaults,
    lock_duration_ms: Bounded,
    delivery_count_limit: Bounded,
    max_record_locks: Bounded,
    backoff_ms: Bounded,
    /// `group.share.max.share.sessions`.
    pub(crate) max_sessions: usize,
    /// [`DEAD_LETTER_PREFIX`].
    pub(crate) dead_letter_prefix: String,
    /// [`DEAD_LETTER_AUTO_CREATE`].
    pub(crate) creates_dead_letter_topics: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Bounded {
    default: i32,
    bounds: RangeInclusive<i32>,
}

/// The effective settings of one share group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Settings<'a> {
    /// `share.record.lock.duration.ms`.
    pub(crate) lock_duration_ms: i32,
    /// `share.delivery.count.limit`.
    pub(crate) delivery_count_limit: i16,
    /// `share.partition.max.record.locks`: the size of the window, in offsets.
    pub(crate) max_record_locks: u64,
    /// `share.isolation.level`.
    pub(crate) is_read_committed: bool,
    /// `share.renew.acknowledge.enable`.
    pub(crate) allows_renewal: bool,
    /// `share.auto.offset.reset`.
    pub(crate) offset_reset: OffsetReset,
    /// The backoff after a record's first delivery and the longest backoff, in ms. Each delivery doubles the backoff.
    pub(crate) backoff_ms: (i32, i32),
    /// `None` if the group drops the records that it gives up.
    pub(crate) dead_letter_topic: Option<DeadLetterTopic<'a>>,
    /// [`DEAD_LETTER_COPIES`]. `None` unless the group sets it.
    pub(crate) copies_dead_letters: Option<bool>,
}

/// Where the dead letters of a group go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeadLetterTopic<'a> {
    /// To the topic in [`DEAD_LETTER_TOPIC`].
    Named(&'a str),
    /// To a topic that is named after the group.
    Default,
}

impl Reader<'_> {
    pub(super) fn share_partitions(&self) -> SharePartitionConfig {
        let bounded = |[default, min, max]: [Key<i32>; 3]| Bounded {
            default: self.get(default),
            bounds: self.get(min)..=self.get(max),
        };
        SharePartitionConfig {
            defaults: self.layers.defaults(),
            lock_duration_ms: bounded([
                broker::GROUP_SHARE_RECORD_LOCK_DURATION_MS,
                broker::GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS,
                broker::GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS,
            ]),
            delivery_count_limit: bounded([
                broker::GROUP_SHARE_DELIVERY_COUNT_LIMIT,
                broker::GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT,
                broker::GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT,
            ]),
            max_record_locks: bounded([
                broker::GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS,
                broker::GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS,
                broker::GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS,
            ]),
            backoff_ms: Bounded { default: 2000, bounds: 0..=self.get(broker::GROUP_SHARE_MAX_RELEASE_BACKOFF_MS) },
            max_sessions: self.unsigned(broker::GROUP_SHARE_MAX_SHARE_SESSIONS) as usize,
            dead_letter_prefix: self.get(broker::ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX).unwrap_or_default(),
            creates_dead_letter_topics: self.get(broker::ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE),
        }
    }
}

impl SharePartitionConfig {
    /// Returns the range that the broker allows for a group config, if it is one of a share-partition's.
    pub(crate) fn bounds(&self, name: &str) -> Option<&RangeInclusive<i32>> {
        let bounded = [
            (group::SHARE_RECORD_LOCK_DURATION_MS, &self.lock_duration_ms),
            (group::SHARE_DELIVERY_COUNT_LIMIT, &self.delivery_count_limit),
            (group::SHARE_PARTITION_MAX_RECORD_LOCKS, &self.max_record_locks),
            (group::SHARE_RELEASE_BACKOFF_MS, &self.backoff_ms),
            (group::SHARE_RELEASE_BACKOFF_MAX_MS, &self.backoff_ms),
        ];
        bounded.into_iter().find(|(key, _)| key.name == name).map(|(_, setting)| &setting.bounds)
    }

    /// Applies a group's overrides, clamped to the broker's current bounds.
    pub(crate) fn settings<'a>(&self, overrides: &'a ConfigMap) -> Settings<'a> {
        let text = |name: &str| overrides.get(name).map(|text| text.trim());
        let choice = |key: Key<Option<String>>| text(key.name).or_else(|| self.defaults.of(key.definition));
        let flag = |key: Key<bool>, default| text(key.name).map_or(default, |text| text.eq_ignore_ascii_case("true"));
        let own = |key: Key<i32>, Bounded { bounds, .. }: &Bounded| {
            Some(text(key.name)?.parse::<i32>().ok()?.min(*bounds.end()).max(*bounds.start()))
        };
        let number = |key, setting: &Bounded| own(key, setting).unwrap_or(setting.default);

        let max_ms =
            own(group::SHARE_RELEASE_BACKOFF_MAX_MS, &self.backoff_ms).unwrap_or(*self.backoff_ms.bounds.end());
        let first_ms = number(group::SHARE_RELEASE_BACKOFF_MS, &self.backoff_ms).min(max_ms);
        let limit = number(group::SHARE_DELIVERY_COUNT_LIMIT, &self.delivery_count_limit);
        Settings {
            lock_duration_ms: number(group::SHARE_RECORD_LOCK_DURATION_MS, &self.lock_duration_ms),
            delivery_count_limit: i16::try_from(limit).unwrap_or(i16::MAX),
            max_record_locks: number(group::SHARE_PARTITION_MAX_RECORD_LOCKS, &self.max_record_locks)
                .unsigned_abs()
                .into(),
            is_read_committed: choice(group::SHARE_ISOLATION_LEVEL) == Some("read_committed"),
            allows_renewal: flag(group::SHARE_RENEW_ACKNOWLEDGE_ENABLE, true),
            offset_reset: choice(group::SHARE_AUTO_OFFSET_RESET).and_then(OffsetReset::parse).unwrap_or_default(),
            backoff_ms: match choice(group::SHARE_RELEASE_BACKOFF_MODE) {
                Some("fixed") => (first_ms, first_ms),
                Some("exponential") => (first_ms, max_ms),
                Some(_) | None => (0, 0),
            },
            dead_letter_topic: match text(DEAD_LETTER_TOPIC) {
                Some("") => None,
                Some(name) => Some(DeadLetterTopic::Named(name)),
                None => self.creates_dead_letter_topics.then_some(DeadLetterTopic::Default),
            },
            copies_dead_letters: text(DEAD_LETTER_COPIES).map(|text| text.eq_ignore_ascii_case("true")),
        }
    }
}
