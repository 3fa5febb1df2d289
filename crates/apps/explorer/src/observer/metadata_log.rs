//! Turns committed metadata log records into events.

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_engine::metadata::Image;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::MetadataRecord;
use ottla_storage_api::log::PendingBatch;

use super::batches::records_of;
use super::metadata::is_internal;
use crate::contract::{Detail, Id, Part};

#[derive(Debug, Default)]
pub(super) struct MetadataLog {
    /// The highest metadata end offset that any node has applied.
    end: Offset,
    /// The values of the records from `end` onward, keyed by offset and node. Nodes may have different records at an
    /// offset that is not committed yet. Control records map to `None`.
    uncommitted: OrdMap<(i64, i32), Option<Bytes>>,
}

impl MetadataLog {
    pub(super) const fn end(&self) -> Offset {
        self.end
    }

    /// Handles a batch that a node appended to the metadata log.
    pub(super) fn on_append(&mut self, node: i32, batch: &PendingBatch) {
        if batch.base_offset >= self.end {
            self.uncommitted.extend(records_of(batch, |offset, record| {
                let value = if batch.summary.is_control { None } else { record.value.map(Bytes::copy_from_slice) };
                ((offset, node), value)
            }));
        }
    }

    /// Handles a new metadata image, which `node` is the first to apply. Returns events for the newly applied records.
    pub(super) fn on_image_applied(&mut self, node: i32, image: &Image) -> Vec<Detail> {
        self.end = image.end_offset;
        let later = self.uncommitted.split_off(&(self.end.get(), i32::MIN));
        let own = std::mem::replace(&mut self.uncommitted, later).into_iter().filter(|((_, of), _)| *of == node);
        own.filter_map(|((offset, _), value)| describe(offset, value?, image)).collect()
    }
}

/// Returns the event for a record, or `None` for no-op records and records about internal topics.
fn describe(offset: i64, value: Bytes, image: &Image) -> Option<Detail> {
    let (record, _) = MetadataRecord::from_value(value).expect("the record decodes, because a node has applied it");
    let partition = |topic, number| Some(Id::Partition(Part::of(&image.topics.by_id(topic)?.name, number)));
    let topic = |name: &str| Some(Id::Topic(image.topics.by_name(name)?.name.clone()));
    let about = match &record {
        MetadataRecord::NoOpRecord(_) => return None,
        MetadataRecord::RegisterBrokerRecord(it) => Some(Id::Broker(it.broker_id)),
        MetadataRecord::BrokerRegistrationChangeRecord(it) => Some(Id::Broker(it.broker_id)),
        MetadataRecord::ProducerIdsRecord(it) => Some(Id::Broker(it.broker_id)),
        MetadataRecord::RegisterControllerRecord(it) => Some(Id::Controller(it.controller_id)),
        MetadataRecord::TopicRecord(it) => topic(&it.name),
        MetadataRecord::ConfigRecord(it) => topic(&it.resource_name),
        MetadataRecord::PartitionRecord(it) => partition(it.topic_id, it.partition_id),
        MetadataRecord::PartitionChangeRecord(it) => partition(it.topic_id, it.partition_id),
        _ => None,
    };

    let is_hidden = matches!(&about, Some(Id::Topic(topic) | Id::Partition(Part { topic, .. })) if is_internal(topic));
    (!is_hidden).then(|| Detail::MetadataAppended { offset, name: record.type_name(), about })
}
