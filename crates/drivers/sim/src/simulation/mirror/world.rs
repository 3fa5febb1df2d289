//! What the tasks of a simulated move see: a clock, and requests that the [`Testbed`](super::testbed::Testbed) delivers.

use std::cell::RefCell;

use ottla_admin::Admin;
use ottla_client_core::Now;
use ottla_collections::OrdSet;
use ottla_mirror::{Endpoint, Environment, Event};
use ottla_protocol::ids::Timestamp;

use super::super::EPOCH_MS;
use super::super::transport::Transport;
use crate::random::Random;

/// The indexes of the clusters.
pub(super) const SOURCE: usize = 0;
pub(super) const DESTINATION: usize = 1;

pub(super) struct World {
    pub(super) transport: Transport,
    pub(super) random: RefCell<Random>,
    pub(super) notes: RefCell<Vec<String>>,
    /// The offsets up to which an application has tried to trim its topic, each with the index of the partition.
    pub(super) trims: RefCell<OrdSet<(i32, i64)>>,
}

impl World {
    pub(super) fn new(random: Random) -> Self {
        Self {
            transport: Transport::default(),
            random: RefCell::new(random),
            notes: RefCell::default(),
            trims: RefCell::default(),
        }
    }

    pub(super) fn below(&self, bound: u64) -> u64 {
        self.random.borrow_mut().below(bound)
    }

    /// Returns the client of an application or of an operator.
    pub(super) fn admin(&self, cluster: usize) -> Admin {
        self.transport.admin(cluster, None)
    }
}

impl Environment for World {
    fn connect(&self, to: &Endpoint) -> Admin {
        match to {
            Endpoint::Source => self.admin(SOURCE),
            Endpoint::Destination { client_id } => self.transport.admin(DESTINATION, client_id.clone()),
        }
    }

    fn now(&self) -> Now {
        let mono_us = self.transport.waiting().now;
        Now { mono_us, wall: Timestamp::new(EPOCH_MS + (mono_us / 1_000).cast_signed()) }
    }

    fn random(&self) -> u32 {
        u32::try_from(self.below(1 << 32)).expect("the number is below the bound")
    }

    fn notify(&self, event: Event<'_>) {
        let note = match event {
            Event::Progress(status) => format!("saved {:?}, lag {:?}, {:?}", status.phase, status.lag, status.problems),
            Event::Interrupted(error) => format!("interrupted: {error}"),
            Event::Compared { .. } => return,
        };
        self.notes.borrow_mut().push(note);
    }
}
