//! Keeps a running consumer from committing a position that it had before its partition lost records (ADR 0044).
//!
//! A consumer without KIP-320 does not notice the loss, and skips the new records below its position. A rebalance makes
//! it fetch the group's offsets again. Only the classic protocol has such consumers.

use alloc::sync::Arc;

use ottla_extension::loss::{KnownLoss, Loss};
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::PartitionId;
use ottla_protocol::messages::OffsetCommitRequest;

use super::Groups;
use crate::context::Context;
use crate::coordinators::group::classic::Outcome;
use crate::interface::event::Cause;

impl Groups<'_> {
    /// Checks the `records` of a commit whose sender is valid.
    ///
    /// # Errors
    /// ILLEGAL_GENERATION if the member must rejoin, or COORDINATOR_LOAD_IN_PROGRESS while that is not known yet.
    pub(super) fn check_losses(
        &mut self,
        body: &OffsetCommitRequest,
        records: &[GroupRecord],
        cause: Cause,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let is_member = body.generation_id_or_member_epoch >= 0;
        if !is_member || !records.iter().any(follows_loss) {
            return Ok(());
        }

        let Some(group) = self.state.groups.get_mut(body.group_id.as_str()) else { return Ok(()) };
        let Some(group) = group.members.classic_mut() else { return Ok(()) };

        // A loss with a future date would reject the next generations too.
        let since_generation = group.state_since()..=cx.now.wall;
        let mut is_outdated = false;
        for record in records {
            let GroupRecord::OffsetCommit(key, Some(value)) = record else { continue };
            let topic = cx.image.topics.by_name(&key.topic);
            let Some(partition) = topic.and_then(|it| it.partition(PartitionId::new(key.partition))) else { continue };
            if cx.image.awaits_loss_report(partition) {
                return Err(ErrorCode::CoordinatorLoadInProgress);
            }

            let may_skip = |loss: &Loss| {
                since_generation.contains(&loss.detected_at)
                    && value.offset > loss.offset.get()
                    && value.leader_epoch < loss.leader_epoch.get()
            };
            is_outdated = is_outdated || partition.losses.reported().iter().any(may_skip);
        }

        if !is_outdated {
            return Ok(());
        }

        let mut out = Outcome::default();
        group.on_records_lost(cx.now, &mut out);
        self.apply_outcome(&Arc::from(body.group_id.as_str()), out, cause, cx);
        Err(ErrorCode::IllegalGeneration)
    }
}

fn follows_loss(record: &GroupRecord) -> bool {
    let GroupRecord::OffsetCommit(_, Some(value)) = record else { return false };
    KnownLoss::read(&value.unknown_tagged_fields) != KnownLoss::default()
}
