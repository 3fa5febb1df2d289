//! Scripted tests of the `client-core` clients against real nodes.
#![cfg(test)]

mod cluster;
mod groups;
mod positions;
