//! Runs simulations inside the broker's process and limits their effect on the broker.
//!
//! Each simulation limits its own size and the work per request. This module limits the number of simulations
//! ([`pool`]) and their CPU usage ([`throttle`]), and isolates their panics ([`thread`]).

mod pool;
mod socket;
mod thread;
mod throttle;

pub(crate) use pool::SimulationPool;
pub(crate) use socket::upgrade;
