//! Reads a record in the same way whether it is in a batch or has been delivered by a consumer.

use ottla_client::ConsumerRecord;
use ottla_protocol::records::{Record, RecordHeader};

use crate::registry::Field;

/// The key, value and headers of a record.
pub trait Parts: Sync {
    /// Returns the key or the value, unless it is null.
    fn field(&self, field: Field) -> Option<&[u8]>;

    /// Returns the headers, in order.
    fn headers(&self) -> impl Iterator<Item = RecordHeader<'_>>;
}

impl Parts for Record<'_> {
    fn field(&self, field: Field) -> Option<&[u8]> {
        if field == Field::Key { self.key } else { self.value }
    }

    fn headers(&self) -> impl Iterator<Item = RecordHeader<'_>> {
        Record::headers(self).map(|RecordHeader { key, value }| RecordHeader { key, value })
    }
}

impl Parts for ConsumerRecord {
    fn field(&self, field: Field) -> Option<&[u8]> {
        if field == Field::Key { &self.key } else { &self.value }.as_deref()
    }

    fn headers(&self) -> impl Iterator<Item = RecordHeader<'_>> {
        self.headers.iter().map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() })
    }
}
