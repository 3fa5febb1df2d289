//! The network threads and their watchdog.
//!
//! These threads also run cheap disk jobs inline, and block if the disk stalls. One tokio worker polls the sockets on
//! behalf of all workers while the others sleep, and it stops polling while it runs a task. A single stalled write
//! could therefore freeze every connection. If a worker stays busy and no other worker wakes up, the watchdog wakes a
//! sleeping worker to take over polling.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle, Thread};
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};

/// The maximum number of blocking threads is this constant plus `BLOCKING_THREADS_PER_WORKER` for each worker, and as
/// many again for each log directory. Blocking threads are created on demand. The maximum exceeds the sum of the limits
/// of the driver's pools, so no pool waits for another.
const BASE_BLOCKING_THREADS: usize = 64;
const BLOCKING_THREADS_PER_WORKER: usize = 4;
/// How long an idle blocking thread is kept alive.
const BLOCKING_THREAD_IDLE: Duration = Duration::from_secs(2);
/// How long a worker may be busy before another one is woken.
const STALL_THRESHOLD: Duration = Duration::from_millis(10);

/// Returns the number of workers for a machine with this many cores. One must remain if a disk blocks another.
pub(crate) fn count(cores: usize) -> usize {
    cores.max(2)
}

/// Starts a runtime with `count` workers, for a node with `log_dirs` data directories. The watchdog ends when the
/// runtime shuts down.
///
/// # Errors
/// The system cannot create threads.
pub(crate) fn start(count: usize, log_dirs: usize) -> io::Result<Runtime> {
    let watchdog = Arc::new(Watchdog::default());
    let parking = Arc::clone(&watchdog);
    let woken = Arc::clone(&watchdog);
    let runtime = Builder::new_multi_thread()
        .worker_threads(count)
        .max_blocking_threads((BASE_BLOCKING_THREADS + BLOCKING_THREADS_PER_WORKER * count) * (1 + log_dirs))
        .thread_keep_alive(BLOCKING_THREAD_IDLE)
        .thread_name("ottla")
        .on_thread_park(move || parking.on_park())
        .on_thread_unpark(move || woken.on_unpark())
        .enable_all()
        .build()?;

    let workers = runtime.handle().clone();
    let watching = Arc::clone(&watchdog);
    let thread = thread::Builder::new().name("ottla-watch".to_owned()).spawn(move || watching.run(count, &workers))?;
    let guard = WatchdogGuard { watchdog, thread: Some(thread) };
    runtime.spawn(async move {
        let _guard = guard;
        std::future::pending::<()>().await;
    });

    Ok(runtime)
}

/// Ends the watchdog's thread when dropped.
struct WatchdogGuard {
    watchdog: Arc<Watchdog>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for WatchdogGuard {
    fn drop(&mut self) {
        self.watchdog.is_stopped.store(true, Ordering::SeqCst);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // The thread has already printed its panic, if any.
            let _ = thread.join();
        }
    }
}

/// The state that the workers share with the watchdog.
#[derive(Debug, Default)]
struct Watchdog {
    parked: AtomicUsize,
    /// The number of times any worker has been unparked.
    wakes: AtomicU64,
    /// Whether the watchdog is parked because all workers are parked. This avoids wakeups on an idle node.
    is_idle: AtomicBool,
    is_stopped: AtomicBool,
    thread: OnceLock<Thread>,
}

impl Watchdog {
    fn on_park(&self) {
        self.parked.fetch_add(1, Ordering::SeqCst);
    }

    fn on_unpark(&self) {
        self.parked.fetch_sub(1, Ordering::SeqCst);
        self.wakes.fetch_add(1, Ordering::Relaxed);

        if self.is_idle.load(Ordering::SeqCst)
            && self.is_idle.swap(false, Ordering::SeqCst)
            && let Some(thread) = self.thread.get()
        {
            thread.unpark();
        }
    }

    /// Runs the watchdog until it is stopped.
    fn run(&self, workers: usize, runtime: &Handle) {
        self.thread.get_or_init(thread::current);

        let are_parked = || self.parked.load(Ordering::SeqCst) == workers;
        let is_stopped = || self.is_stopped.load(Ordering::SeqCst);
        while !is_stopped() {
            self.is_idle.store(true, Ordering::SeqCst);
            while are_parked() && self.is_idle.load(Ordering::SeqCst) && !is_stopped() {
                thread::park();
            }
            self.is_idle.store(false, Ordering::SeqCst);

            let before = self.wakes.load(Ordering::Relaxed);
            thread::sleep(STALL_THRESHOLD);

            if !are_parked() && self.wakes.load(Ordering::Relaxed) == before {
                // Spawning any task wakes a worker, which polls the sockets once it runs out of work.
                runtime.spawn(async {});
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::net::{TcpListener, TcpStream};
    use std::sync::mpsc::channel;

    use tokio::io::AsyncReadExt as _;

    use super::*;

    #[test]
    fn blocked_worker_does_not_stall_other_connections() {
        let runtime = start(2, 1).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (sender, receiver) = channel();
        let mut clients = Vec::new();
        let mut releases = Vec::new();
        for name in ["first", "second"] {
            clients.push(TcpStream::connect(listener.local_addr().unwrap()).unwrap());
            let (server, _) = listener.accept().unwrap();
            server.set_nonblocking(true).unwrap();
            let (release, released) = channel::<()>();
            releases.push(release);
            let sender = sender.clone();
            runtime.spawn(async move {
                let mut server = tokio::net::TcpStream::from_std(server).unwrap();
                while server.read_u8().await.unwrap() == b'+' {
                    sender.send(name).unwrap();
                }
                sender.send(name).unwrap();
                // Block the worker, like a write to a stalled disk.
                let _ = released.recv();
            });
        }
        let mut send = |client: usize, byte: &[u8]| {
            clients[client].write_all(byte).unwrap();
            receiver.recv_timeout(Duration::from_secs(30)).expect("a worker reads the byte")
        };
        assert_eq!([send(0, b"+"), send(1, b"+")], ["first", "second"]);
        assert_eq!(send(0, b"."), "first");
        assert_eq!(send(1, b"+"), "second", "while the first worker is blocked");
        drop(releases);
    }
}
