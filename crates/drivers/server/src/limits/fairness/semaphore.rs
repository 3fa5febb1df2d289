//! A semaphore that owners take in turns.

use std::collections::HashMap;
use std::future::poll_fn;
use std::mem;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::Poll;

use ottla_access::Owner;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A semaphore with a lower limit for each owner. Requests first queue per owner, so however many one owner makes, only
/// that limit of them is ahead of another owner's.
#[derive(Debug)]
pub struct FairSemaphore {
    shared: Arc<Semaphore>,
    permits_per_owner: usize,
    owners: Mutex<HashMap<Owner, Weak<Semaphore>>>,
}

/// A permit, which is returned when it is dropped.
#[derive(Debug)]
pub struct FairPermit {
    _shared: OwnedSemaphorePermit,
    _own: Option<OwnedSemaphorePermit>,
}

impl FairSemaphore {
    /// Creates a semaphore with `permits` in total, of which one owner may hold `permits_per_owner`.
    #[must_use]
    pub fn new(permits: usize, permits_per_owner: usize) -> Self {
        Self { shared: Arc::new(Semaphore::new(permits)), permits_per_owner, owners: Mutex::default() }
    }

    /// Waits for a permit. `None` stands for the node itself, which has no limit of its own. Cancelling the future
    /// removes it from the queues.
    pub async fn acquire(&self, owner: Option<&Owner>) -> FairPermit {
        let acquire = async |it: Arc<Semaphore>| it.acquire_owned().await.expect("the semaphores are never closed");
        let own = match owner {
            Some(owner) => Some(acquire(self.semaphore_of(owner)).await),
            None => None,
        };
        FairPermit { _shared: acquire(Arc::clone(&self.shared)).await, _own: own }
    }

    /// Returns a permit if one is available to `owner` now.
    #[must_use]
    pub fn try_acquire(&self, owner: &Owner) -> Option<FairPermit> {
        let own = self.semaphore_of(owner).try_acquire_owned().ok()?;
        Some(FairPermit { _shared: Arc::clone(&self.shared).try_acquire_owned().ok()?, _own: Some(own) })
    }

    /// Runs `future`, and holds a permit for one round of the scheduler before each poll. However many tasks an owner
    /// has, each round then runs only as many of them as it has permits.
    pub(crate) async fn run_in_turns<F: Future>(&self, owner: &Owner, future: F) -> F::Output {
        let mut future = pin!(future);
        loop {
            let permit = self.acquire(Some(owner)).await;
            tokio::task::yield_now().await;

            if let Poll::Ready(output) = poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx))).await {
                return output;
            }

            drop(permit);

            // Wait until `future` wakes this task.
            let mut is_woken = false;
            poll_fn(|_| if mem::replace(&mut is_woken, true) { Poll::Ready(()) } else { Poll::Pending }).await;
        }
    }

    fn semaphore_of(&self, owner: &Owner) -> Arc<Semaphore> {
        let mut owners = self.owners.lock();
        owners.get(owner).and_then(Weak::upgrade).unwrap_or_else(|| {
            if owners.len() == owners.capacity() {
                owners.retain(|_, semaphore| semaphore.strong_count() > 0);
            }

            let semaphore = Arc::new(Semaphore::new(self.permits_per_owner));
            owners.insert(owner.clone(), Arc::downgrade(&semaphore));
            semaphore
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn owner(host: u8) -> Owner {
        Owner::at([10, 0, 0, host].into())
    }

    #[tokio::test]
    async fn a_flood_from_one_owner_does_not_starve_the_others() {
        let semaphore = FairSemaphore::new(1, 1);
        let flooder = owner(1);
        let other = owner(2);
        let running = semaphore.acquire(Some(&flooder)).await;
        let [mut flood, mut other] = [&flooder, &other].map(|owner| Box::pin(semaphore.acquire(Some(owner))));
        assert!(flood.as_mut().now_or_never().is_none() && other.as_mut().now_or_never().is_none());
        drop(running);
        assert!(flood.as_mut().now_or_never().is_none());
        drop(other.now_or_never().unwrap());
        drop(flood.now_or_never().unwrap());
    }

    #[tokio::test]
    async fn an_owner_with_many_busy_tasks_does_not_delay_another_one() {
        let semaphore = Arc::new(FairSemaphore::new(100, 2));
        let finished = Arc::new(Mutex::new(Vec::new()));
        let mut tasks = tokio::task::JoinSet::new();
        for host in [1; 50].into_iter().chain([2]) {
            let semaphore = Arc::clone(&semaphore);
            let finished = Arc::clone(&finished);
            tasks
                .spawn(async move { semaphore.run_in_turns(&owner(host), async { finished.lock().push(host) }).await });
        }
        tasks.join_all().await;
        assert!(finished.lock()[..5].contains(&2), "{finished:?}");
    }

    #[test]
    fn an_owner_gets_only_its_share_and_is_forgotten_once_idle() {
        let semaphore = FairSemaphore::new(3, 2);
        let take_all = |host| Vec::from_iter(std::iter::from_fn(|| semaphore.try_acquire(&owner(host))));
        assert_eq!([1, 2, 3].map(take_all).map(|permits| permits.len()), [2, 1, 0]);
        assert!((0..=u8::MAX).all(|host| take_all(host).len() == 2));
        assert!(semaphore.owners.lock().len() < 32);
    }
}
