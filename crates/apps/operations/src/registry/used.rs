//! Collects the schema ids that records carry.
//!
//! Any data that starts with a zero byte looks as if it had an id, so a binary topic can yield millions of them. Real
//! ids are few and repeat. The counts are therefore a Misra-Gries summary, which is exact up to its size, and beyond
//! that keeps the frequent ids.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use ottla_collections::{OrdMap, Order as _};
use ottla_schema::wire::{Framed, SchemaKey};

use super::Field;

/// The number of ids that are counted per topic, separately for keys and values.
const MAX_IDS: usize = 4096;

/// The schemas that records seem to use.
#[derive(Debug, Default)]
pub struct UsedSchemas {
    counts: OrdMap<(Arc<str>, Field), HashMap<SchemaKey, u64>>,
}

impl UsedSchemas {
    /// Notes the schema of a record's key or value, if `data` or one of the record's `headers` names one.
    pub fn add(&mut self, topic: &Arc<str>, field: Field, data: Option<&[u8]>, headers: &[(Bytes, Option<Bytes>)]) {
        let header = headers.iter().rfind(|(key, _)| key == field.header_key()).and_then(|(_, value)| value.as_deref());
        let Some(Framed { key, .. }) = data.and_then(|data| Framed::parse(header, data)) else { return };
        // No registry issues these.
        if matches!(key, SchemaKey::Id(..=0)) {
            return;
        }

        let counts = self.counts.entry((Arc::clone(topic), field)).or_default();
        *counts.entry(key).or_default() += 1;
        if counts.len() > MAX_IDS {
            counts.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
        }
    }

    /// Returns the ids of each topic's keys and values, the most frequent first.
    pub(super) fn by_field(&self) -> impl Iterator<Item = (&Arc<str>, Field, Vec<SchemaKey>)> {
        self.counts.iter().map(|((topic, field), counts)| {
            let mut keys = Vec::from_iter(counts.keys().copied());
            keys.order_by_key(|key| (Reverse(counts[key]), *key));
            (topic, *field, keys)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn framed(id: i32) -> Vec<u8> {
        [&[0][..], &id.to_be_bytes()].concat()
    }

    #[test]
    fn an_id_in_a_header_takes_precedence() {
        let mut used = UsedSchemas::default();
        let headers = [(Bytes::from_static(Field::Value.header_key()), Some(framed(2).into()))];
        for field in Field::ALL {
            used.add(&"orders".into(), field, Some(&framed(1)), &headers);
        }

        let ids = Vec::from_iter(used.by_field().map(|(_, _, ids)| ids));
        assert_eq!(ids, [[SchemaKey::Id(1)], [SchemaKey::Id(2)]]);
    }

    #[test]
    fn a_real_id_comes_first_among_any_number_of_binary_records() {
        let mut used = UsedSchemas::default();
        let topic = "mixed".into();
        for number in 0..20_000 {
            let id = if number % 1000 == 0 { i32::MAX } else { number };
            used.add(&topic, Field::Value, Some(&framed(id)), &[]);
        }

        let (_, _, ids) = used.by_field().next().unwrap();
        assert!(ids.len() <= MAX_IDS);
        assert_eq!(ids[0], SchemaKey::Id(i32::MAX));
    }
}
