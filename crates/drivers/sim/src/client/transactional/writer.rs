//! An application that writes small transactions. It usually commits them, but sometimes aborts, crashes, or stalls for
//! about as long as the transaction timeout. After a crash or a fatal error, a new process starts.

use ottla_client_core::TransactionState;

use super::session::{Session, SessionSetup};
use crate::client::{Client, ClientEvent, ClientIo, PROCESS_ID_STEP};
use crate::history::Outcome;

/// The role of a writer among the writers that share a transactional id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It restarts promptly, and must commit a transaction in the drain phase.
    Owner,
    /// It starts occasionally while the owner is running, so that the two writers fence each other.
    Rival,
}

#[derive(Debug)]
pub(crate) struct Writer {
    process: u32,
    role: Role,
    setup: SessionSetup,
    session: Option<Session>,
    next_action_at: u64,
    /// Whether the current transaction began in the drain phase.
    is_last_transaction: bool,
    is_done: bool,
}

impl Writer {
    pub(crate) const fn new(process: u32, role: Role, setup: SessionSetup) -> Self {
        Self { process, role, setup, session: None, next_action_at: 0, is_last_transaction: false, is_done: false }
    }

    /// Takes the application's next step, unless it is waiting for the producer.
    fn act(&mut self, io: &mut ClientIo<'_>) {
        let session = self.session.get_or_insert_with(|| Session::start(self.process, &self.setup, io));
        let mut pause_us = if io.random.chance(1, 3) { 1 } else { io.random.between(1_000, 350_000) };
        match session.state() {
            TransactionState::Ready => {
                self.is_last_transaction = io.is_draining;
                session.begin(None, io);
            }
            TransactionState::InTransaction if io.is_draining => session.commit(io),
            TransactionState::InTransaction => match io.random.below(40) {
                0 => return self.end(io),
                1 => pause_us = session.random_stall_us(io),
                2..8 => session.abort(io),
                8..22 => session.write(io),
                _ => session.commit(io),
            },
            TransactionState::AbortRequired(_) => session.abort(io),
            TransactionState::Fatal(_) => return self.end(io),
            _ => return,
        }

        self.next_action_at = io.now + pause_us;
    }
}

impl Client for Writer {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let outcome = self.session.as_mut().and_then(|session| session.step(&event, io));
        self.is_done |= io.is_draining && self.role == Role::Rival;
        self.is_done |= self.is_last_transaction && outcome == Some(Outcome::Ok);

        if self.is_done {
            return self.end(io);
        }

        if io.now >= self.next_action_at || (io.is_draining && !self.is_last_transaction) {
            self.act(io);
        }

        let deadline = self.session.as_mut().and_then(|session| {
            session.process_output(&ClientEvent::Wake, io);
            session.next_deadline()
        });

        let next_action_at = (self.next_action_at > io.now).then_some(self.next_action_at);
        io.wake_at = deadline.into_iter().chain(next_action_at).min();
    }

    fn opens_connections(&self) -> bool {
        true
    }

    fn is_writing(&self) -> bool {
        !self.is_done
    }

    fn is_done(&self) -> bool {
        self.is_done
    }

    fn end(&mut self, io: &mut ClientIo<'_>) {
        let Some(session) = self.session.take() else { return };
        session.exit(io);
        self.process += PROCESS_ID_STEP;
        let downtime_max_us = if self.role == Role::Rival { 8_000_000 } else { 1_200_000 };
        self.next_action_at = io.now + io.random.between(1_000, downtime_max_us);
    }
}
