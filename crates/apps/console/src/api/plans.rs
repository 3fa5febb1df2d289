//! The plans that have been previewed, and that wait for their confirmation (ADR 0051).

use std::any::Any;
use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use ottla_access::Owner;
use ottla_operations::plan::OutOfDate;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use super::{ApiError, Code, Result};

const MAX_AGE: Duration = Duration::from_secs(30 * 60);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);
/// A dialog makes a plan whenever its user pauses while typing, but needs only the last.
const MAX_PLANS_PER_OWNER: usize = 32;
const MAX_TOTAL_BYTES: usize = 64 << 20;
/// What a plan counts as without the records or the schema that it holds.
const PLAN_BYTES: usize = 64 << 10;

#[derive(Default)]
pub(super) struct Plans {
    /// The oldest first.
    waiting: Mutex<VecDeque<Waiting>>,
    turns: Mutex<HashMap<u64, Weak<tokio::sync::Mutex<()>>>>,
    hasher: RandomState,
}

struct Waiting {
    id: String,
    /// A keyed hash, because the request may contain a password.
    request: u64,
    owner: Owner,
    size_bytes: usize,
    previewed_at: Instant,
    plan: Box<dyn Any + Send>,
}

impl Plans {
    /// Starts the task that drops the expired plans.
    pub(super) fn start() -> Arc<Self> {
        let plans = Arc::<Self>::default();
        let weak = Arc::downgrade(&plans);
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(EXPIRY_INTERVAL).await;
                let Some(plans) = weak.upgrade() else { return };
                plans.waiting.lock().retain(|waiting| waiting.previewed_at.elapsed() < MAX_AGE);
            }
        });
        plans
    }

    /// Keeps the plan of a request, and returns its id. Whoever holds the most makes room for it.
    pub(super) fn keep(
        &self,
        owner: Owner,
        request: impl Hash,
        held_bytes: usize,
        plan: Box<dyn Any + Send>,
    ) -> Result<String> {
        let id = crate::token::secret().map_err(|error| ApiError::new(Code::Failed, error.to_string()))?;
        let request = self.hasher.hash_one(request);
        let size_bytes = PLAN_BYTES + held_bytes;

        let mut waiting = self.waiting.lock();
        if waiting.iter().filter(|it| it.owner == owner).count() >= MAX_PLANS_PER_OWNER {
            drop_oldest(&mut waiting, &owner);
        }
        while waiting.iter().map(|it| it.size_bytes).sum::<usize>() + size_bytes > MAX_TOTAL_BYTES
            && let Some(largest) = largest_owner(&waiting)
        {
            drop_oldest(&mut waiting, &largest);
        }

        waiting.push_back(Waiting { id: id.clone(), request, owner, size_bytes, previewed_at: Instant::now(), plan });
        Ok(id)
    }

    /// Removes a plan, so that only one confirmation gets it.
    pub(super) fn take(&self, id: &str, request: impl Hash) -> Result<Box<dyn Any + Send>> {
        let request = self.hasher.hash_one(request);
        let mut waiting = self.waiting.lock();
        let Some(index) = waiting.iter().position(|it| it.id == id) else {
            return Err(OutOfDate("it has been confirmed before, or has expired".to_owned()).into());
        };

        if waiting[index].request != request {
            return Err(ApiError::invalid("the plan belongs to another request").hint("repeat its dry run exactly"));
        }
        Ok(waiting.remove(index).expect("the index was just found").plan)
    }

    /// Waits for the earlier changes of `subject`. Otherwise two plans could both find their facts unchanged.
    pub(super) async fn take_turn(&self, subject: impl Hash) -> OwnedMutexGuard<()> {
        let turn = {
            let mut turns = self.turns.lock();
            turns.retain(|_, turn| turn.strong_count() > 0);

            let entry = turns.entry(self.hasher.hash_one(subject)).or_default();
            let turn = entry.upgrade().unwrap_or_default();
            *entry = Arc::downgrade(&turn);
            turn
        };
        turn.lock_owned().await
    }
}

fn largest_owner(waiting: &VecDeque<Waiting>) -> Option<Owner> {
    let mut totals = HashMap::<_, usize>::new();
    for plan in waiting {
        *totals.entry(&plan.owner).or_default() += plan.size_bytes;
    }
    totals.into_iter().max_by_key(|(_, size_bytes)| *size_bytes).map(|(owner, _)| owner.clone())
}

fn drop_oldest(waiting: &mut VecDeque<Waiting>, owner: &Owner) {
    if let Some(index) = waiting.iter().position(|it| it.owner == *owner) {
        waiting.remove(index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_with_many_or_large_plans_displaces_only_their_own() {
        for held_bytes in [0, MAX_TOTAL_BYTES / 3] {
            let plans = Plans::default();
            let keep =
                |host: u8, bytes| plans.keep(Owner::at([10, 0, 0, host].into()), (), bytes, Box::new(())).unwrap();
            let modest = keep(1, 0);
            let greedy = Vec::from_iter((0..=MAX_PLANS_PER_OWNER).map(|_| keep(2, held_bytes)));

            let is_kept = [&modest, &greedy[0], &greedy[MAX_PLANS_PER_OWNER]].map(|id| plans.take(id, ()).is_ok());
            assert_eq!(is_kept, [true, false, true]);
        }
    }
}
