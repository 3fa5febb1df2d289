//! The process-wide pool of simulations. When it is full, a new simulation evicts the least recently used one of the
//! user who has the most.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_access::Owner;
use ottla_collections::Order as _;
use ottla_explorer::Session;
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::thread::{Panicked, SimulationThread};
use super::throttle::Throttle;

const MAX_SIMULATIONS: u16 = 16;
/// How long a new simulation waits for the evicted simulation's thread to exit.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct SimulationPool {
    /// Each simulation thread holds a permit until it has freed its memory.
    permits: Arc<Semaphore>,
    /// The owner and eviction signal of each open simulation, least recently used first.
    open: Mutex<VecDeque<(Option<Owner>, Arc<Notify>)>>,
    throttle: Arc<Throttle>,
}

impl Default for SimulationPool {
    fn default() -> Self {
        // Use half of the cores, up to two.
        let cores = ottla_server::cores().min(4) as f64 / 2.0;
        Self {
            permits: Arc::new(Semaphore::new(MAX_SIMULATIONS.into())),
            open: Mutex::default(),
            throttle: Arc::new(Throttle::new(cores, MAX_SIMULATIONS.into(), Instant::now())),
        }
    }
}

impl SimulationPool {
    /// Starts a simulation, which has no owner if the explorer needs no login. Returns `None` if no slot can be freed
    /// or the thread cannot be started.
    pub(super) async fn open(&self, owner: Option<Owner>) -> Option<PooledSimulation<'_>> {
        let thread =
            SimulationThread::spawn(Session::handle, self.acquire_or_evict().await?, Arc::clone(&self.throttle));
        let thread = thread.inspect_err(|error| tracing::warn!(%error, "cannot start a simulation thread")).ok()?;
        let eviction = Arc::default();
        self.open.lock().push_back((owner, Arc::clone(&eviction)));
        Some(PooledSimulation { pool: self, thread, eviction })
    }

    async fn acquire_or_evict(&self) -> Option<OwnedSemaphorePermit> {
        if let Ok(permit) = Arc::clone(&self.permits).try_acquire_owned() {
            return Some(permit);
        }
        self.take_victim()?.notify_one();
        timeout(EVICTION_TIMEOUT, Arc::clone(&self.permits).acquire_owned()).await.ok()?.ok()
    }

    fn take_victim(&self) -> Option<Arc<Notify>> {
        let mut open = self.open.lock();
        let count = |index: &usize| open.iter().filter(|(owner, _)| *owner == open[*index].0).count();
        let victim = (0..open.len()).rev().max_by_key(count)?;
        open.remove(victim).map(|(_, eviction)| eviction)
    }
}

/// An open simulation. Dropping it removes it from the pool.
#[derive(Debug)]
pub(super) struct PooledSimulation<'a> {
    pool: &'a SimulationPool,
    thread: SimulationThread,
    eviction: Arc<Notify>,
}

impl PooledSimulation<'_> {
    /// Executes a request and marks this simulation as the most recently used.
    pub(super) async fn request(&self, request: String) -> Result<String, Panicked> {
        self.pool.open.lock().make_contiguous().order_by_key(|(_, sim)| Arc::ptr_eq(sim, &self.eviction));
        self.thread.request(request).await
    }

    /// Completes when this simulation is evicted. The caller must then drop it to free its slot.
    pub(super) async fn evicted(&self) {
        self.eviction.notified().await;
    }
}

impl Drop for PooledSimulation<'_> {
    fn drop(&mut self) {
        self.pool.open.lock().retain(|(_, sim)| !Arc::ptr_eq(sim, &self.eviction));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_owner_with_the_most_simulations_loses_its_least_recently_used_one() {
        let pool = SimulationPool::default();
        let signals = [(); 4].map(|()| Arc::new(Notify::new()));
        let owners = [1, 2, 2, 2].map(|host| Some(Owner::at([10, 0, 0, host].into())));
        pool.open.lock().extend(owners.into_iter().zip(signals.clone()));
        let victims = std::iter::from_fn(|| pool.take_victim());
        assert!(victims.filter_map(|it| signals.iter().position(|signal| Arc::ptr_eq(signal, &it))).eq([1, 2, 0, 3]));
    }
}
