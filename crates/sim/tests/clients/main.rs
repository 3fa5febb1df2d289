//! The clients of `client-core` against real nodes, step by step.
#![cfg(test)]

mod cluster;
mod groups;
mod positions;
