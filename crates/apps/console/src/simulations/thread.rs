//! The thread that runs one simulation.
//!
//! Panics abort the process, which is right for the broker. But a simulation runs the same engine on untrusted input
//! and must not take the broker down. So on a simulation thread the panic hook never returns: it reports the panic to
//! the page and parks the thread forever. The parked thread keeps its memory and its slot in the simulation pool, so
//! the limit on simulations holds no matter how many of them fail.
//!
//! In builds that unwind on panic, the thread exits instead. A parked thread would hold the panic hook's lock, which
//! the test harness needs when it finishes.

use std::cell::Cell;
use std::sync::{Arc, Once};
use std::time::Instant;
use std::{io, panic, thread};

use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

use super::throttle::Throttle;

/// The stack size of a simulation thread. It matches that of a main thread, because `ottla sim` runs the same
/// simulations on its main thread.
const STACK_BYTES: usize = 8 << 20;

/// The panic message of a failed simulation.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Panicked(pub(super) String);

type ReplyTo = oneshot::Sender<Result<String, Panicked>>;

thread_local! {
    static IS_SIMULATION_THREAD: Cell<bool> = const { Cell::new(false) };
    /// The reply channel for the request being processed, shared with the panic hook.
    static REPLY_TO: Cell<Option<ReplyTo>> = const { Cell::new(None) };
}

/// A handle to a simulation thread. When it is dropped, the thread finishes its current request and exits.
#[derive(Debug)]
pub(super) struct SimulationThread {
    requests: mpsc::Sender<(String, ReplyTo)>,
}

impl SimulationThread {
    /// Starts a thread that owns a `W` and calls `handle` on it for each request.
    pub(super) fn spawn<W: Default + 'static>(
        handle: fn(&mut W, &str) -> String,
        permit: OwnedSemaphorePermit,
        throttle: Arc<Throttle>,
    ) -> io::Result<Self> {
        static HOOK: Once = Once::new();

        HOOK.call_once(install_panic_hook);
        let (requests, mut inbox) = mpsc::channel::<(String, ReplyTo)>(1);
        thread::Builder::new().name("ottla-sim".to_owned()).stack_size(STACK_BYTES).spawn(move || {
            let _permit = permit;
            IS_SIMULATION_THREAD.set(true);
            crate::platform::lower_thread_priority();

            let mut sim = W::default();
            while let Some((request, reply_to)) = inbox.blocking_recv() {
                let started_at = Instant::now();
                REPLY_TO.set(Some(reply_to));
                reply(Ok(handle(&mut sim, &request)));
                thread::sleep(throttle.charge(started_at.elapsed(), Instant::now()));
            }
        })?;

        Ok(Self { requests })
    }

    /// Sends a request and waits for the reply. After an error, the simulation is unusable.
    pub(super) async fn request(&self, request: String) -> Result<String, Panicked> {
        let (reply_to, reply) = oneshot::channel();
        // A failed send drops `reply_to`, which the next line reports as an error.
        let _ = self.requests.send((request, reply_to)).await;
        reply.await.unwrap_or_else(|_| Err(Panicked("the simulation thread has exited".to_owned())))
    }
}

fn reply(reply: Result<String, Panicked>) {
    if let Some(reply_to) = REPLY_TO.take() {
        // The client may have disconnected.
        let _ = reply_to.send(reply);
    }
}

fn install_panic_hook() {
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if !IS_SIMULATION_THREAD.get() {
            return previous_hook(info);
        }

        let message = info.to_string().replace('\n', " ");
        tracing::warn!(
            panic = message,
            "a simulation panicked; the node is not affected. Please report this with the run's link"
        );
        reply(Err(Panicked(message)));

        #[cfg(panic = "abort")]
        loop {
            thread::park();
        }
    }));
}

#[cfg(test)]
mod tests {
    use tokio::sync::Semaphore;

    use super::*;

    fn add(sum: &mut u32, request: &str) -> String {
        *sum += request.parse::<u32>().expect("a number");
        sum.to_string()
    }

    #[tokio::test]
    async fn panic_ends_only_its_simulation_and_reports_the_message() {
        let permits = Arc::new(Semaphore::new(2));
        let throttle = Arc::new(Throttle::new(1.0, 2, Instant::now()));
        let permit = || Arc::clone(&permits).try_acquire_owned().unwrap();
        let [failing, healthy] =
            [(); 2].map(|()| SimulationThread::spawn(add, permit(), Arc::clone(&throttle)).unwrap());
        assert_eq!(healthy.request("1".to_owned()).await.unwrap(), "1");
        let Panicked(message) = failing.request("one".to_owned()).await.unwrap_err();
        assert!(message.contains("a number") && message.contains("thread.rs"), "{message}");
        assert_eq!(healthy.request("2".to_owned()).await.unwrap(), "3");

        drop((failing, healthy));
        let _both_threads_have_ended = permits.acquire_many(2).await.unwrap();
        assert!(thread::spawn(|| add(&mut 0, "one")).join().is_err(), "other threads must still panic normally");
    }
}
