//! Runs the logic of a mirror on tokio, with admin clients.

use std::cell::{Cell, RefCell};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_client::admin::AdminCalls;
use ottla_client::{Admin, ErrorCode};
use ottla_collections::OrdSet;
use ottla_mirror::{Endpoint, Environment, Event, Now, Phase, Problem, Side, Status};
use ottla_protocol::ids::Timestamp;

use super::describe::{describe_lag, explain, overtaking_warning};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::progress::Progress;

/// Without a progress bar, the lag is printed at most this often.
const NOTE_INTERVAL: Duration = Duration::from_secs(30);

pub(super) struct Driver<'a> {
    cx: &'a Context,
    source: Option<Admin>,
    destination: Admin,
    started_at: Instant,
    progress: RefCell<Option<Progress>>,
    compared: Cell<u64>,
    /// The last note about the lag, and when it was printed.
    last_note: RefCell<Option<(String, Instant)>>,
    problems: RefCell<Vec<Problem>>,
    /// The topics about whose retention the user has been warned.
    overtaken: RefCell<OrdSet<Arc<str>>>,
    pub(super) schema_problem: RefCell<Option<String>>,
}

impl<'a> Driver<'a> {
    pub(super) async fn connect(cx: &'a Context, source: Option<Admin>) -> Result<Self> {
        let destination = cx.admin().await?;
        // The mirror limits its own waits, and a copy has no end.
        cx.end_wait();

        Ok(Self {
            cx,
            source,
            destination,
            started_at: Instant::now(),
            progress: RefCell::default(),
            compared: Cell::new(0),
            last_note: RefCell::default(),
            problems: RefCell::default(),
            overtaken: RefCell::default(),
            schema_problem: RefCell::default(),
        })
    }

    /// Shows the progress of what follows.
    pub(super) fn show_progress(&self, label: &str) {
        self.progress.replace(Some(self.cx.progress(label, None)));
    }

    pub(super) fn hide_progress(&self) {
        self.progress.take();
    }

    fn report_problems(&self, status: &Status) {
        let known = self.problems.replace(status.problems.clone());
        for problem in status.problems.iter().filter(|problem| !known.contains(problem)) {
            self.cx.warn(explain(problem, status.phase));
        }
        if status.problems.is_empty() && !known.is_empty() {
            self.cx.note("The mirror has no problems any more.");
        }

        for topic in &status.topics {
            if let Some(warning) = overtaking_warning(topic)
                && self.overtaken.borrow_mut().insert(Arc::clone(&topic.name))
            {
                self.cx.warn(warning);
            }
        }
    }

    fn report_progress(&self, status: &Status) {
        let (Some(progress), Some(lag), Phase::Copying) = (&*self.progress.borrow(), status.lag, status.phase) else {
            return;
        };
        let copied: u64 = status.topics.iter().map(|topic| topic.copied).sum();
        progress.set_total(copied + lag);
        progress.set_position(copied);

        let note = describe_lag(status);
        let mut last_note = self.last_note.borrow_mut();
        let is_due = |(text, at): &(String, Instant)| {
            *text != note && (at.elapsed() >= NOTE_INTERVAL || (lag == 0 && self.is_young()))
        };
        if last_note.as_ref().is_none_or(is_due) {
            self.cx.note(format!("The mirror {} {note}.", status.name));
            *last_note = Some((note, Instant::now()));
        }
    }

    /// A short copy should say at once that it is done.
    fn is_young(&self) -> bool {
        self.started_at.elapsed() < NOTE_INTERVAL
    }
}

impl Environment for Driver<'_> {
    fn connect(&self, to: &Endpoint) -> AdminCalls {
        match to {
            Endpoint::Source => self.source.as_deref().expect("a command that reads the source has its client").clone(),
            Endpoint::Destination { client_id: None } => AdminCalls::clone(&self.destination),
            Endpoint::Destination { client_id: Some(client_id) } => {
                let servers = self.cx.connection().expect("the command has connected").bootstrap();
                let admin = self.destination.rebuild(servers).client_id(client_id).build();
                AdminCalls::clone(&admin.expect("the same settings have built a client before"))
            }
        }
    }

    fn now(&self) -> Now {
        let mono_us = self.started_at.elapsed().as_micros().try_into().unwrap_or(u64::MAX);
        Now { mono_us, wall: Timestamp::new(jiff::Timestamp::now().as_millisecond()) }
    }

    fn random(&self) -> u32 {
        u32::try_from(RandomState::new().hash_one(std::process::id()) >> 32).expect("32 bits remain")
    }

    fn notify(&self, event: Event<'_>) {
        match event {
            Event::Progress(status) => {
                self.report_problems(status);
                self.report_progress(status);
            }
            Event::Interrupted(error @ ottla_mirror::Error::Fenced) => {
                self.cx.note(format!("Waiting, because {error}."));
            }
            Event::Interrupted(error) => {
                let remedy = remedy(error).map(|remedy| format!("; {remedy}")).unwrap_or_default();
                self.cx.warn(format!("the copy is interrupted, and will continue: {error}{remedy}"));
            }
            Event::Compared { offsets, total } => {
                self.compared.set(self.compared.get() + offsets);
                if let Some(progress) = &*self.progress.borrow() {
                    progress.set_total(total.max(self.compared.get()));
                    progress.set_position(self.compared.get());
                }
            }
        }
    }

    fn schema_problem(&self) -> Option<String> {
        self.schema_problem.borrow().clone()
    }
}

/// Returns what the operator can do about a rejected request.
const fn remedy(error: &ottla_mirror::Error) -> Option<&'static str> {
    let ottla_mirror::Error::Request { side, code, .. } = error else { return None };
    match (side, code) {
        (Side::Destination, ErrorCode::ClusterAuthorizationFailed) => Some("a mirror needs ALTER on the cluster"),
        (Side::Destination, ErrorCode::InvalidReplicationFactor) => {
            Some("add brokers, or start `ottla mirror run` with a lower --replication-factor")
        }
        _ => None,
    }
}

pub(super) fn parse_name(name: &str) -> Result<String, String> {
    ottla_mirror::check_name(name).map(|()| name.to_owned())
}

impl From<ottla_mirror::Error> for Error {
    fn from(error: ottla_mirror::Error) -> Self {
        let remedy = remedy(&error);
        match error {
            ottla_mirror::Error::Request { side, code, message } => {
                let failed = Self::from(ottla_client::Error::Broker { code, message })
                    .context(format!("a request to {side} has failed"));
                if let Some(remedy) = remedy { failed.hint(remedy) } else { failed }
            }
            ottla_mirror::Error::NotFound(_) => {
                Self::new(Exit::NotFound, error.to_string()).hint("list the mirrors with `ottla mirror status`")
            }
            ottla_mirror::Error::Fenced => Self::new(Exit::Conflict, error.to_string()).hint("run the command again"),
            ottla_mirror::Error::UnknownStateVersion { .. } | ottla_mirror::Error::DamagedState(_) => {
                Self::new(Exit::Failure, error.to_string())
            }
            ottla_mirror::Error::Blocked(_) => Self::new(Exit::CheckFailed, error.to_string()),
        }
    }
}
