//! Black-box tests of the `ottla` process: lifecycle, clustering, hostile clients and crash recovery.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a test failure")]

#[path = "../testkit/mod.rs"]
mod testkit;

mod activity;
mod api_versions;
mod backup_commands;
mod browsers;
mod cluster;
mod config_costs;
mod console;
mod crash;
mod docs;
mod explorer;
mod faults;
mod groups;
mod growth;
mod health;
mod hostile;
mod http;
mod join_defaults;
mod join_identity;
mod lag;
mod lifecycle;
mod listeners;
mod live;
mod log_dirs;
mod loggers;
mod logging;
mod members;
mod metrics;
mod monitoring;
mod names;
mod neighbours;
#[cfg(target_os = "linux")]
mod open_files;
mod operations;
mod outage;
mod permissions;
mod producer;
mod quorum;
mod reference;
mod registry;
mod remote_storage;
mod request_counts;
mod resets;
mod secure;
mod security;
mod signals;
mod sim;
mod startup;
mod stored;
mod test_cluster;
mod test_mode;
mod topic_restore;
mod transactions;
