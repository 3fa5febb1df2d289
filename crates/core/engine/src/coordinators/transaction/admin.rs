//! DescribeTransactions and ListTransactions (KIP-664). Both show only committed state.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::describe_transactions_response::{self, TopicData};
use ottla_protocol::messages::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, ListTransactionsRequest, ListTransactionsResponse,
    list_transactions_response,
};
use ottla_protocol::transaction::TransactionState;

use super::TransactionCoordinator;
use super::shard::is_open;
use super::state::Transaction;
use crate::metadata::Image;
use crate::primitives::regex::Regex;

/// The transaction states that Apache Kafka keeps only in memory. Ottla accepts them as filters, but they match
/// nothing.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];

impl TransactionCoordinator {
    pub(crate) fn describe(&self, request: DescribeTransactionsRequest, image: &Image) -> DescribeTransactionsResponse {
        let states = request.transactional_ids.into_iter().map(|transactional_id| {
            let state = match self.committed(&transactional_id, image) {
                Ok(transaction) => describe(transaction),
                Err(code) => {
                    describe_transactions_response::TransactionState { error_code: code.code(), ..Default::default() }
                }
            };
            describe_transactions_response::TransactionState { transactional_id, ..state }
        });
        DescribeTransactionsResponse { transaction_states: states.collect(), ..Default::default() }
    }

    fn committed(&self, id: &str, image: &Image) -> Result<&Transaction, ErrorCode> {
        if id.is_empty() {
            return Err(ErrorCode::InvalidRequest);
        }
        let entry = self.find(id, image)?.1.entries.get(id);
        entry.and_then(|entry| entry.committed.as_ref()).ok_or(ErrorCode::TransactionalIdNotFound)
    }

    /// Lists the transactional ids on this node that pass all filters.
    ///
    /// # Errors
    ///
    /// Fails if a shard is loading, or if the pattern is invalid or too expensive (KIP-1152).
    pub(crate) fn list(
        &self,
        request: &ListTransactionsRequest,
        now: Timestamp,
    ) -> Result<ListTransactionsResponse, ErrorCode> {
        self.check_all_loaded()?;

        let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
        let mut regex = pattern.map(Regex::new).transpose().map_err(|_| ErrorCode::InvalidRegularExpression)?;

        let states: OrdSet<&str> = request.state_filters.iter().map(String::as_str).collect();
        let producers: OrdSet<i64> = request.producer_id_filters.iter().copied().collect();
        let is_selected = |transaction: &Transaction| {
            let duration_ms = now.get().saturating_sub(transaction.started_at.map_or(-1, Timestamp::get));
            (states.is_empty() || states.contains(transaction.state.name()))
                && (producers.is_empty() || producers.contains(&transaction.producer.id.get()))
                && (request.duration_filter < 0 || duration_ms > request.duration_filter)
        };

        // Skip the ids without an open transaction if the state filter excludes them. There can be millions of such
        // ids, and the lag monitor regularly lists only the open transactions.
        let needs_idle =
            states.is_empty() || TransactionState::ALL.iter().any(|it| !is_open(*it) && states.contains(it.name()));
        let entries: &mut dyn Iterator<Item = _> = if needs_idle {
            &mut self.shards().flat_map(|(_, shard)| &shard.entries)
        } else {
            &mut self.shards().flat_map(|(_, shard)| shard.open_entries())
        };

        let mut transaction_states = Vec::new();
        for (id, entry) in entries {
            let Some(transaction) = entry.committed.as_ref().filter(|it| is_selected(it)) else { continue };
            let is_match = match &mut regex {
                Some(regex) => regex.is_match(id).ok_or(ErrorCode::InvalidRegularExpression)?,
                None => true,
            };

            if is_match {
                transaction_states.push(list_transactions_response::TransactionState {
                    transactional_id: id.to_string(),
                    producer_id: transaction.producer.id.get(),
                    transaction_state: transaction.state.name().into(),
                    ..Default::default()
                });
            }
        }

        let is_known = |name: &str| TransactionState::ALL.map(TransactionState::name).contains(&name);
        let unknown = states.iter().filter(|name| !is_known(name) && !TRANSIENT_STATES.contains(name));
        let unknown_state_filters = unknown.map(|name| name.to_string()).collect();
        Ok(ListTransactionsResponse { transaction_states, unknown_state_filters, ..Default::default() })
    }
}

fn describe(transaction: &Transaction) -> describe_transactions_response::TransactionState {
    let topics = transaction.partitions.iter().map(|(topic, ids)| TopicData {
        topic: topic.to_string(),
        partitions: ids.iter().map(|id| id.get()).collect(),
        ..Default::default()
    });
    describe_transactions_response::TransactionState {
        transaction_state: transaction.state.name().into(),
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_start_time_ms: transaction.started_at.map_or(-1, Timestamp::get),
        producer_id: transaction.producer.id.get(),
        producer_epoch: transaction.producer.epoch.get(),
        topics: topics.collect(),
        ..Default::default()
    }
}
