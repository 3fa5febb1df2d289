//! Follows each record from the producer's buffer to its acknowledgement.

use std::collections::VecDeque;
use std::fmt;

use ottla_client::{Delivery, ErrorCode, Producer, Record, RecordMetadata};
use serde::Serialize;

use super::input::Location;
use crate::error::{Error, Result};
use crate::producer_args::delivery_error;
use crate::units::{format_bytes, plural};

/// The maximum length of `Deliveries::pending`. The queue needs its own limit, because acknowledged records stay in it
/// while an earlier one is still in flight, and `buffer.memory` does not count them.
const PENDING_MAX: usize = 1 << 20;

/// What has been delivered.
#[derive(Debug, Default, Serialize)]
pub(super) struct Totals {
    pub(super) records: u64,
    /// The size of the keys and values.
    pub(super) bytes: u64,
    /// Records that were handed to the producer and failed.
    pub(super) failed: u64,
    pub(super) last_partition: Option<i32>,
    pub(super) last_offset: Option<i64>,
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", plural(self.records, "record"), format_bytes(self.bytes))
    }
}

#[derive(Debug)]
struct Pending {
    delivery: Delivery,
    location: Location,
    bytes: u64,
}

/// The records in flight, in input order, so that an error names the first one that failed.
#[derive(Debug)]
pub(super) struct Deliveries {
    batch_size_bytes: u64,
    pending: VecDeque<Pending>,
    totals: Totals,
    first_error: Option<Error>,
}

impl Deliveries {
    pub(super) fn new(producer: &Producer) -> Self {
        let batch_size_bytes = producer.config().batch_size.into();
        Self { batch_size_bytes, pending: VecDeque::new(), totals: Totals::default(), first_error: None }
    }

    pub(super) const fn totals(&self) -> &Totals {
        &self.totals
    }

    /// Sends a record, unless an earlier one is known to have failed. Cancel safe.
    pub(super) async fn send(&mut self, producer: &Producer, record: Record<'_>, location: &Location) -> Result<()> {
        while self.pending.len() >= PENDING_MAX
            || self.pending.front().is_some_and(|oldest| oldest.delivery.is_complete())
        {
            self.complete_oldest().await;
        }

        self.first_error.clone().map_or(Ok(()), Err)?;
        let bytes = [record.key, record.value].into_iter().flatten().map(|field| field.len() as u64).sum();
        match producer.send(record).await {
            Ok(delivery) => self.pending.push_back(Pending { delivery, location: location.clone(), bytes }),
            Err(error) => {
                self.totals.failed += 1;
                return Err(self.explain(error, location, bytes));
            }
        }

        Ok(())
    }

    /// Waits until a record has failed. Never returns if no record fails. Cancel safe.
    pub(super) async fn failure(&mut self) -> Error {
        loop {
            match &self.first_error {
                Some(error) => return error.clone(),
                None if self.pending.is_empty() => std::future::pending().await,
                None => self.complete_oldest().await,
            }
        }
    }

    /// Waits for the outcome of every record.
    pub(super) async fn finish(mut self, producer: &Producer) -> (Result<()>, Totals) {
        let flushed = producer.flush().await;
        while !self.pending.is_empty() {
            self.complete_oldest().await;
        }
        (self.first_error.map_or(flushed.map_err(Error::from), Err), self.totals)
    }

    async fn complete_oldest(&mut self) {
        let Some(oldest) = self.pending.front_mut() else { return };
        match (&mut oldest.delivery).await {
            Ok(RecordMetadata { partition, offset, .. }) => {
                self.totals.records += 1;
                self.totals.bytes += oldest.bytes;
                self.totals.last_partition = Some(partition.get());
                self.totals.last_offset = offset.map(|offset| offset.get());
            }
            Err(error) => {
                self.totals.failed += 1;
                if self.first_error.is_none() {
                    let location = oldest.location.clone();
                    let bytes = oldest.bytes;
                    self.first_error = Some(self.explain(error, &location, bytes));
                }
            }
        }

        self.pending.pop_front();
    }

    fn explain(&self, error: ottla_client::Error, location: &Location, bytes: u64) -> Error {
        // After a timeout, the broker may have stored the record although no acknowledgement arrived.
        let outcome = if error.is_retriable() { "was not acknowledged" } else { "was not delivered" };
        let is_invalid = error.code() == Some(ErrorCode::InvalidRecord);
        let mut error = delivery_error(error, bytes < self.batch_size_bytes);

        // Find the record that caused the rejection. A broker rejects a whole batch, so the invalid record may come
        // after the first failed one.
        let mut rejections = self.pending.iter().filter_map(|it| Some((&it.location, it.delivery.rejection()?)));
        if is_invalid && let Some((invalid, reason)) = rejections.next() {
            error = error.context(format!("the broker rejected {invalid}: {}", reason.trim_end_matches('.')));
        }
        error.context(format!("{location} ({}) {outcome}", format_bytes(bytes)))
    }
}
