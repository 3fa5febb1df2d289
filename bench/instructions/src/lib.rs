//! Runs common requests through the runtime, the engine and the storage, for `bench/run instructions`.
//!
//! The nodes share one thread and a virtual clock, so a workload executes the same instructions every time. Their logs
//! are real files. Sockets, TLS and thread pools are left out, and Callgrind does not count the kernel's work.

mod cluster;
mod machine;
mod requests;
mod workload;

pub use workload::Workload;
