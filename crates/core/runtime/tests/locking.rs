//! Checks every interleaving of threads that share an [`Inbox`] and its log queues, with loom.
//!
//! The two modules are compiled again here, where they find a `Mutex` that loom controls.
#![allow(dead_code, unreachable_pub, reason = "the models use only part of the modules")]
#![allow(clippy::unwrap_used, reason = "this is test code")]

#[path = "../src/inbox.rs"]
mod inbox;
#[path = "../src/disk/log_queue.rs"]
mod log_queue;

use std::sync::Arc;

use loom::sync::MutexGuard;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::DiskJob;

use self::inbox::Inbox;
use self::log_queue::{LogQueues, Queued};

/// Gives loom's lock the interface of parking_lot's.
#[derive(Debug, Default)]
struct Mutex<T>(loom::sync::Mutex<T>);

impl<T> Mutex<T> {
    fn new(value: T) -> Self {
        Self(loom::sync::Mutex::new(value))
    }

    fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap()
    }

    fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        self.0.try_lock().ok()
    }
}

/// An engine that numbers its requests, and emits one disk job for each.
#[derive(Default)]
struct Engine {
    queues: LogQueues,
    requests: i64,
    reports: Vec<i64>,
}

enum Input {
    Request,
    Report(i64),
}

/// Does what a driver's thread must do: steps the engine, and runs the queues that it comes to own.
fn run(inbox: &Inbox<Engine, Input>) {
    let mut reports = Vec::new();
    let mut owned = Vec::new();
    loop {
        let is_drained = inbox.process(&mut reports, |engine, inputs| {
            for input in inputs.drain(..) {
                if let Input::Report(number) = input {
                    engine.reports.push(number);
                    continue;
                }
                engine.requests += 1;
                let job = DiskJob::UpdateHighWatermark(LogId::METADATA, Offset::new(engine.requests));
                if let Queued::Owned(queue) = engine.queues.push(job) {
                    owned.push(queue);
                }
            }
        });
        let report = |job| {
            let DiskJob::UpdateHighWatermark(_, number) = job else { unreachable!() };
            Input::Report(number.get())
        };
        owned.retain(|queue| queue.take().map(|jobs| reports.extend(jobs.into_iter().map(report))).is_some());
        if is_drained && reports.is_empty() {
            return;
        }
    }
}

/// Runs each function on a thread, and then checks that all `requests` have had their jobs reported in order.
fn check(requests: i64, threads: &'static [fn(&Inbox<Engine, Input>)]) {
    let mut model = loom::model::Builder::new();
    model.preemption_bound = Some(3);
    model.check(move || {
        let inbox = Arc::new(Inbox::new(Engine::default()));
        let spawn = |thread: &'static fn(&Inbox<Engine, Input>)| {
            let inbox = Arc::clone(&inbox);
            loom::thread::spawn(move || thread(&inbox))
        };
        threads.iter().map(spawn).collect::<Vec<_>>().into_iter().for_each(|thread| thread.join().unwrap());
        assert_eq!(inbox.inspect(|engine| engine.reports.clone()), Vec::from_iter(1..=requests));
    });
}

fn submit(inbox: &Inbox<Engine, Input>) {
    inbox.push([Input::Request]);
    run(inbox);
}

fn inspect(inbox: &Inbox<Engine, Input>) {
    inbox.inspect(|_| loom::thread::yield_now());
    run(inbox);
}

#[test]
fn no_input_is_stranded_and_reports_stay_in_order() {
    check(2, &[submit, submit]);
    check(3, &[submit, |inbox| (0..2).for_each(|_| submit(inbox))]);
}

#[test]
fn inputs_that_arrive_during_an_inspection_are_processed() {
    check(1, &[submit, inspect]);
}
