//! Integration tests for `LogManager`: scenarios on the real and the in-memory disk, exhaustive crash tests, and
//! model-based tests.

#![allow(clippy::unwrap_used, reason = "test helpers may panic")]

mod arrival;
mod backup;
mod case_insensitive;
mod clean;
mod concurrency;
mod copy_lag;
mod corruption;
mod crash;
mod crash_script;
mod damage;
mod derived;
mod erase;
mod faults;
mod forecast;
mod full_disk;
mod gaps;
mod hints;
mod idle_logs;
mod journal;
mod kafka_log_dir;
mod kept;
mod log_dirs;
mod logs;
mod lookup_cost;
mod metadata_damage;
mod model;
mod model_records;
mod moves;
#[cfg(target_os = "linux")]
mod open_files;
#[cfg(target_os = "linux")]
mod page_cache;
mod postponed_rolls;
mod real_full_disk;
mod reserve;
mod shared_verification;
mod shared_writes;
mod stopped;
mod support;
mod takeover;
mod time_index;
mod transactions;
mod truncation;
