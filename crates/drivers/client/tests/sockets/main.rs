//! Tests of the client against scripted brokers on real sockets.
#![cfg(test)]

mod connections;
mod producer;
mod security;
