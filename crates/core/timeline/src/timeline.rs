//! Combines the records of all brokers.

use ottla_collections::{OrdMap, Order as _};
use ottla_extension::event::{Category, DROPPED, Id, OMITTED, Query, Record};
use schemars::JsonSchema;
use serde::Serialize;

use crate::causes::add_implied_events;
use crate::incident::{Incident, fold};
use crate::index::Index;
use crate::planned::Work;

/// What has happened in a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Timeline {
    /// False if no broker keeps a history, as with Apache Kafka.
    pub is_available: bool,
    /// The incidents that overlap the requested range, newest first.
    pub incidents: Vec<Incident>,
    /// The categories that are incomplete in that range.
    pub gaps: Vec<Gap>,
    /// Names the brokers whose histories are missing.
    pub warnings: Vec<String>,
}

/// Events that may be missing, because they were dropped or displaced, or because a response cannot hold them all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Gap {
    /// Their category.
    pub category: Category,
    /// They occurred up to this time, in milliseconds since the Unix epoch.
    pub before_ms: i64,
}

impl Timeline {
    /// Builds the timeline from what the brokers have [selected](crate::History::select) for `query`. The records may
    /// be in any order, and may include duplicates.
    #[must_use]
    pub fn build(mut records: Vec<Record>, query: &Query) -> Self {
        let since_ms = query.since_ms.unwrap_or(i64::MIN);
        let until_ms = query.until_ms.unwrap_or(i64::MAX);
        records.order_by_key(|it| it.key);

        let mut gaps = OrdMap::new();
        for record in &records {
            if [OMITTED, DROPPED].contains(&&*record.kind) && record.key.time_ms >= since_ms {
                gaps.insert(record.category(), record.key.time_ms);
            }
        }

        records.retain(|it| it.kind != OMITTED);
        records.dedup_by_key(|it| it.key);

        let records = add_implied_events(records);
        let mut incidents =
            fold(&Index::new(&records), |record| query.about.as_ref().is_none_or(|id| involves(record, id)));
        incidents.retain(|it| (it.is_ongoing || it.ended_at_ms >= since_ms) && it.started_at_ms <= until_ms);
        incidents.order_by_key(|it| it.started_at_ms);
        incidents.reverse();

        let gaps = gaps.into_iter().map(|(category, before_ms)| Gap { category, before_ms }).collect();
        Self { is_available: true, incidents, gaps, warnings: Vec::new() }
    }
}

fn involves(record: &Record, entity: &Id) -> bool {
    if let Id::Broker(node) = *entity {
        let is_named = |name: &str| record.node(name) == Some(node) || record.lists(name, node);
        let is_replica = matches!(record.on, Id::Partition(_)) && ["broker", "from", "to"].into_iter().any(is_named);
        let is_worked_on = Work::of(record).is_some_and(|work| work.involves(node));
        if is_replica || is_worked_on || is_named("follower") || record.on == Id::Controller(node) {
            return true;
        }
    }
    entity.contains(&record.on) || (matches!(record.on, Id::Topic(_)) && record.on.contains(entity))
}
