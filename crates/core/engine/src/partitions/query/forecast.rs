//! Adds the forecasts of retention to a ListOffsets response, where the request has their tagged field (ADR 0050).
//!
//! One disk job serves all partitions of a step. A partition whose forecast fails just lacks the field.

use alloc::vec::Vec;

use ottla_extension::forecast::{Forecast, WaitsFor};
use ottla_extension::forecast_request::{ForecastRequest, MAX_POSITIONS};
use ottla_extension::tags::FORECASTS_TAG;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::wire::UnknownTags;
use ottla_storage_api::log::{DiskJob, ForecastQuery, StorageError, Ticket};

use super::{Queries, ResponseIndex};
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::input::RequestId;
use crate::primitives::time::Now;
use crate::replica::Replica;

/// The forecasts that one request needs.
#[derive(Debug, Default)]
pub(super) struct Forecasts {
    queries: Vec<ForecastQuery>,
    /// One for each query.
    partitions: Vec<PendingForecast>,
    /// The number of offsets in all queries, which bounds the work.
    positions: usize,
}

/// A partition whose forecasts the storage computes.
#[derive(Debug)]
pub(super) struct PendingForecast {
    index: ResponseIndex,
    /// One for each position.
    waits_for: Vec<WaitsFor>,
    max_idle_ms: Option<u64>,
}

impl Forecasts {
    /// Adds what the tagged `fields` of a partition request, if anything.
    pub(super) fn add(&mut self, index: ResponseIndex, fields: &UnknownTags, replica: &Replica, now: Now) {
        let Some(request) = ForecastRequest::read(fields, MAX_POSITIONS - self.positions) else { return };
        // A follower does not decide what is deleted.
        if request.positions.is_empty() || !replica.is_leader() {
            return;
        }
        self.positions += request.positions.len();

        let offsets = request.positions.iter().map(|position| position.offset).collect();
        let Some(query) = replica.forecast_query(offsets, request.counts_bytes, now) else { return };
        let waits_for = request.positions.iter().map(|position| replica.retention_waits_for(position.group)).collect();
        self.queries.push(query);
        let max_idle_ms = replica.active_hold().and_then(|hold| hold.max_idle_ms);
        self.partitions.push(PendingForecast { index, waits_for, max_idle_ms });
    }
}

impl Queries {
    /// Starts the disk job for a request's forecasts. Returns whether there are any.
    pub(super) fn start_forecasts(&mut self, id: RequestId, forecasts: Forecasts, cx: &mut Context<'_>) -> bool {
        if forecasts.queries.is_empty() {
            return false;
        }

        let ticket = cx.tickets.next();
        self.forecasts.insert(ticket, (id, forecasts.partitions));
        cx.effects.push(Effect::Disk(DiskJob::Forecast(ticket, forecasts.queries)));
        true
    }

    /// Handles the results of that job.
    pub(crate) fn on_forecast(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<Vec<Forecast>, StorageError>>,
        cx: &mut Context<'_>,
    ) {
        let Some((id, partitions)) = self.forecasts.remove(&ticket) else { return };
        self.complete_partition(id, cx, |body| {
            let ResponseBody::ListOffsets(response) = body else { unreachable!("only ListOffsets has forecasts") };
            for (pending, result) in partitions.into_iter().zip(results) {
                let Ok(mut forecasts) = result else { continue };
                for (forecast, waits_for) in forecasts.iter_mut().zip(pending.waits_for) {
                    forecast.waits_for = waits_for;
                    forecast.max_idle_ms = pending.max_idle_ms;
                }

                let (topic, partition) = pending.index;
                FORECASTS_TAG
                    .write(&forecasts, &mut response.topics[topic].partitions[partition].unknown_tagged_fields);
            }
        });
    }
}
