//! The quota on the rate at which a client creates and deletes partitions (KIP-599).

use ottla_access::quota::{Limit, QuotaKey, TokenBucket};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::RequestBody;

use super::Controller;
use crate::api::ApiError;
use crate::interface::controller::ControllerRequest;
use crate::metadata::{CoordinatorTopic, MetadataCause};
use crate::primitives::time::Mono;

/// The mutation quota as it applies to one request.
#[derive(Debug)]
pub(super) struct MutationQuota {
    limit: Limit,
    /// Whether the client understands `THROTTLING_QUOTA_EXCEEDED`. Other clients only get a throttle time.
    is_strict: bool,
    now: Mono,
    throttle_time_ms: u32,
}

/// Returns the throttle time for the response.
pub(super) fn throttle_time_ms(quota: Option<&MutationQuota>) -> i32 {
    quota.map_or(0, |quota| i32::try_from(quota.throttle_time_ms).unwrap_or(i32::MAX))
}

impl Controller {
    /// Returns the quota that applies to a request, if any. As in Kafka, `validate_only` requests also count against
    /// the quota.
    #[expect(clippy::wildcard_enum_match_arm, reason = "other requests do not create or delete partitions")]
    pub(super) fn mutation_quota(&self, request: &ControllerRequest, now: Mono) -> Option<MutationQuota> {
        let first_strict_version = match &request.body {
            RequestBody::CreateTopics(_) => 6,
            RequestBody::CreatePartitions(_) => 3,
            RequestBody::DeleteTopics(_) => 5,
            _ => return None,
        };

        let MetadataCause::Request(caller) = &request.cause else { return None };
        let user = caller.principal.name();
        let client_id = caller.client_id.as_deref().unwrap_or_default();
        let limit = self.image.security.quotas().for_client(QuotaKey::ControllerMutationRate, user, client_id)?;
        Some(MutationQuota { limit, is_strict: request.version >= first_strict_version, now, throttle_time_ms: 0 })
    }

    /// Charges the creation or deletion of a topic's partitions. If the client is still within its quota, the charge
    /// succeeds however large it is, so that a topic of any size can be created.
    pub(super) fn charge(
        &mut self,
        quota: Option<&mut MutationQuota>,
        topic: &str,
        partitions: usize,
    ) -> Result<(), ApiError> {
        // Do not charge for a coordinator's topic. It is created on behalf of whichever client happens to need it
        // first.
        if CoordinatorTopic::by_name(topic).is_some() {
            return Ok(());
        }
        let Some(quota) = quota else { return Ok(()) };

        let mut record = |amount| {
            let tokens = self.mutations.record(&quota.limit, amount, quota.now.as_micros());
            TokenBucket::delay_ms(tokens, quota.limit.rate)
        };
        if !quota.is_strict {
            quota.throttle_time_ms = record(partitions as f64);
            return Ok(());
        }

        quota.throttle_time_ms = record(0.0);
        if quota.throttle_time_ms > 0 {
            let message = "The client has exceeded its controller_mutation_rate quota: retry after the throttle time.";
            return Err(ApiError::new(ErrorCode::ThrottlingQuotaExceeded, message));
        }

        record(partitions as f64);
        Ok(())
    }
}
