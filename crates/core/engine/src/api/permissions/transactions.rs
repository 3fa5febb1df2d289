//! Permissions of the APIs for idempotent and transactional producers.

use ottla_access::acl::Operation::{ClusterAction, Describe, IdempotentWrite, Read, Write};
use ottla_access::acl::ResourceType::TransactionalId;
use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest,
    InitProducerIdRequest, ListTransactionsRequest,
};

use super::lists::remove_denied;
use super::{Authorize, Check, Rejection, Verdict, amend};
use crate::api::{FIRST_BATCHED_ADD_PARTITIONS, add_partitions_results};
use crate::metadata::{TopicRef, locate};

impl Authorize for InitProducerIdRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        match &self.transactional_id {
            Some(id) => check.guard.on_transactional_id(Write, id)?,
            None if check.guard.access.may_on_any_topic(Write) => {}
            None => check.guard.on_cluster(IdempotentWrite)?,
        }
        Ok(None)
    }
}

impl Authorize for AddPartitionsToTxnRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let guard = &mut check.guard;
        if check.version >= FIRST_BATCHED_ADD_PARTITIONS {
            guard.on_cluster(ClusterAction)?;
            return Ok(None);
        }

        guard.on_transactional_id(Write, &self.v3_and_below_transactional_id)?;
        let names = self.v3_and_below_topics.iter().map(|topic| topic.name.as_str());
        let denied: OrdSet<&str> = names.filter(|name| guard.on_topic(Write, name).is_err()).collect();
        if denied.is_empty() {
            return Ok(None);
        }

        // If one partition is denied, none is added.
        let results_by_topic_v3_and_below = add_partitions_results(&self.v3_and_below_topics, |name, partition| {
            if denied.contains(name) {
                return ErrorCode::TopicAuthorizationFailed;
            }

            locate(guard.access.image, TopicRef::Name(name), partition)
                .err()
                .unwrap_or(ErrorCode::OperationNotAttempted)
        });
        Err(Rejection::Response(Self::Response { results_by_topic_v3_and_below, ..Default::default() }))
    }
}

impl Authorize for AddOffsetsToTxnRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_transactional_id(Write, &self.transactional_id)?;
        check.guard.on_group(Read, &self.group_id)?;
        Ok(None)
    }
}

impl Authorize for EndTxnRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_transactional_id(Write, &self.transactional_id)?;
        Ok(None)
    }
}

impl Authorize for DescribeTransactionsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = remove_denied(
            self,
            check,
            (|it| &mut it.transactional_ids, |it| &mut it.transaction_states),
            |guard, id| guard.on_transactional_id(Describe, id),
        )?;
        amend(|response: &mut Self::Response, access| {
            for state in &mut response.transaction_states {
                state.topics.retain(|topic| access.may_describe_topic(&topic.topic));
            }
            denied.merge_into(&mut response.transaction_states);
        })
    }
}

impl Authorize for ListTransactionsRequest {
    fn authorize(&mut self, _check: &mut Check<'_>) -> Verdict<Self> {
        amend(|response: &mut Self::Response, access| {
            response.transaction_states.retain(|it| access.may(Describe, TransactionalId, &it.transactional_id));
        })
    }
}
