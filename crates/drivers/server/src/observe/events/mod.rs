//! The node's event history, which `ottla cluster events` reads (ADR 0035).
//!
//! Under the core lock, an event is only copied to a bounded queue. Two tasks follow the history independently, so that
//! a hung disk cannot keep the other nodes from learning about it: one writes its file, and one sends this node's
//! events to other brokers. Neither runs while nothing happens.

mod convert;
mod copies;
mod file;
mod log;

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};
use tracing::Instrument as _;

use crate::driver::Driver;
use crate::peers::Endpoints;
use copies::Copies;
use file::Writer;
pub(crate) use log::EventLog;

/// The minimum time between two rounds of a task, and before its first.
const PAUSE: Duration = Duration::from_millis(100);
/// The delay before a failed round is repeated. It grows with the duration of the failures, up to the maximum.
const RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// How long a shutdown waits for the last rounds.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// The tasks that write and copy a history.
#[derive(Debug)]
pub(crate) struct EventTasks {
    tasks: JoinSet<()>,
    /// Dropped to stop the tasks.
    running: watch::Sender<()>,
}

impl EventTasks {
    pub(crate) fn start(log: &Arc<EventLog>, driver: &Arc<Driver>, endpoints: &Endpoints) -> Self {
        let running = watch::Sender::new(());
        let rounds = || Rounds { changed: log.subscribe(), running: running.subscribe(), state: State::Starting };
        let mut tasks = JoinSet::new();
        if log.is_enabled() {
            tasks.spawn(write(Arc::clone(log), rounds()).in_current_span());
            let copies = Copies::new(Arc::clone(log), Arc::clone(driver), endpoints.clone());
            tasks.spawn(copy(copies, rounds()).in_current_span());
        }

        Self { tasks, running }
    }

    /// Lets each task run once more, for the events of the shutdown.
    pub(crate) async fn stop(self) {
        drop(self.running);
        if timeout(STOP_TIMEOUT, self.tasks.join_all()).await.is_err() {
            tracing::debug!("the last events were not stored in time");
        }
    }
}

async fn write(log: Arc<EventLog>, mut rounds: Rounds) {
    let mut writer = Writer::default();
    while rounds.next().await {
        let log = Arc::clone(&log);
        let written =
            spawn_blocking(move || (writer.write(log.path(), log.max_bytes(), |from| log.lines(from, None)), writer));
        let Ok((result, returned)) = written.await else { return };
        writer = returned;
        rounds.finish(result.map_err(|error| format!("cannot write the event history: {error}")));
    }
}

async fn copy(mut copies: Copies, mut rounds: Rounds) {
    while rounds.next().await {
        rounds.finish(copies.send().await);
    }
}

/// Decides when a task runs.
struct Rounds {
    changed: watch::Receiver<()>,
    running: watch::Receiver<()>,
    state: State,
}

#[derive(Clone, Copy)]
enum State {
    Starting,
    UpToDate,
    /// The last round has failed, and is repeated even without a change.
    Failing {
        since: Instant,
        has_warned: bool,
    },
    Stopping,
}

impl Rounds {
    /// Waits until a round is due. Returns false after the last one.
    async fn next(&mut self) -> bool {
        let limit = match self.state {
            State::Starting => Duration::ZERO,
            State::UpToDate => Duration::MAX,
            State::Failing { since, .. } => since.elapsed().clamp(RETRY_DELAY, MAX_RETRY_DELAY),
            State::Stopping => return false,
        };

        let due = async {
            sleep(PAUSE).await;
            let _ = timeout(limit, self.changed.changed()).await;
        };
        tokio::select! {
            () = due => {}
            _ = self.running.changed() => self.state = State::Stopping,
        }

        true
    }

    /// Warns once if the failures persist. A broker that has just stopped is no reason for a warning.
    fn finish(&mut self, result: Result<(), String>) {
        self.state = match (self.state, result) {
            (State::Stopping, _) => State::Stopping,
            (_, Ok(())) => State::UpToDate,
            (State::Starting | State::UpToDate, Err(_)) => State::Failing { since: Instant::now(), has_warned: false },
            (State::Failing { since, has_warned }, Err(message)) => {
                let is_lasting = since.elapsed() >= MAX_RETRY_DELAY;
                if is_lasting && !has_warned {
                    tracing::warn!("{message}; `ottla cluster events` may lack this node's events");
                }
                State::Failing { since, has_warned: is_lasting }
            }
        };
    }
}
