//! Tests on a real full file system: a small tmpfs, mounted in a user namespace so that root is not required.

use std::io::IoSlice;
use std::path::PathBuf;
use std::process::Command;

use ottla_protocol::ids::Timestamp;
use ottla_storage::FileMode;
use ottla_storage_api::log::{LogConfig, StorageErrorKind};

use crate::support::*;

/// The environment variable that passes the mount point to the child process.
const MOUNTED_AT: &str = "OTTLA_TEST_SMALL_FILE_SYSTEM";

fn in_namespace(script: &str, root: &std::path::Path) -> Command {
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-euc", script]).arg("sh").arg(root);
    command
}

#[test]
fn full_file_system_rejects_only_writes() {
    on_tmpfs("full_file_system_rejects_only_writes", "256k", fill_and_free);
}

#[test]
#[cfg_attr(ottla_portable, ignore = "the fallback cannot preallocate, so it has no reserve")]
fn reserve_works_on_a_real_file_system() {
    on_tmpfs("reserve_works_on_a_real_file_system", "2m", crate::reserve::restart_and_delete_on_a_full_disk);
}

/// Runs the test called `name` again in a child process, which calls `test` on a tmpfs.
fn on_tmpfs(name: &str, size: &str, test: fn(&Harness)) {
    if let Some(root) = std::env::var_os(MOUNTED_AT) {
        return test(&Harness::real_at(PathBuf::from(root)));
    }
    let harness = Harness::real("small");
    let mount = format!("mount -t tmpfs -o size={size} none \"$1\"");
    let tried = in_namespace(&mount, &harness.root).output();
    if !tried.as_ref().is_ok_and(|tried| tried.status.success()) {
        // Skipping is acceptable, because the tests on the in-memory disk also cover full disks.
        eprintln!("SKIPPED: this system does not allow mounting a tmpfs in a user namespace ({tried:?})");
        return;
    }
    let again = std::env::current_exe().unwrap();
    let script = format!("{mount}; exec \"$2\" --exact real_full_disk::{name} --nocapture");
    let mut inner = in_namespace(&script, &harness.root);
    let done = inner.arg(again).env(MOUNTED_AT, &harness.root).output().unwrap();
    let out = String::from_utf8_lossy(&done.stdout);
    let err = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success() && out.contains("1 passed"), "{out}\n{err}");
}

fn fill_and_free(harness: &Harness) {
    let settings = LogConfig { segment_bytes: 20_000, retention_bytes: Some(60_000), ..config() };
    // An unrelated file takes some of the space.
    let other = harness.root.join("other");
    harness.disk.open(&other, FileMode::CreateEmpty).unwrap().write_at(0, &[IoSlice::new(&[7; 60_000])]).unwrap();
    let node = harness.start();
    open(&node, settings.clone());
    let mut end = 0;
    let mut fill_up = || loop {
        match append(&node, vec![batch(end, &[1; 20]), batch(end + 20, &[2; 20])]) {
            Ok(_) => end += 40,
            Err(error) => {
                assert_eq!(error.kind, StorageErrorKind::Full, "{error}");
                assert!(error.detail.contains("No space left on device"), "{error}");
                // An append that was in flight behind the failed one must be rejected, because it would leave a hole.
                // Reopening the log returns its end offset and resumes appends.
                assert_eq!(append(&node, vec![batch(end + 40, &[1])]).unwrap_err().kind, StorageErrorKind::Full);
                assert_eq!(open(&node, settings.clone()).log_end_offset, at(end));
                return end;
            }
        }
    };
    let bases = |from: i64, end: i64| (from..end).step_by(20).collect::<Vec<_>>();
    // Reads and flushes still work, other writes fail, and the log directory stays online.
    let first = fill_up();
    assert!(first > 1000, "{first}");
    assert_eq!(all(&node, 0), bases(0, first));
    assert_eq!(node.flush(LOG, at(first)).unwrap().up_to, at(first));
    for error in node.run_housekeeping(Timestamp::new(0)) {
        assert_eq!(error.kind, StorageErrorKind::Full, "{error}");
    }
    assert!(node.describe_log_dirs()[0].is_online);
    // Removing the unrelated file frees space for more appends.
    harness.disk.remove_file(&other).unwrap();
    assert_eq!(node.run_housekeeping(Timestamp::new(0)), []);
    let second = fill_up();
    assert!(second > first, "{second}");
    // Retention frees space.
    node.update_high_watermark(LOG, at(second));
    let removed = node.apply_retention(LOG, Timestamp::new(0)).unwrap();
    let start = removed.last().unwrap().log_start_offset.get();
    // The files are deleted after their delay, and the pending checkpoint writes then succeed.
    let _ = node.run_housekeeping(Timestamp::new(0));
    let _ = node.run_housekeeping(Timestamp::new(120_000));
    assert_eq!(node.run_housekeeping(Timestamp::new(120_001)), []);
    let third = fill_up();
    assert!(third > second && start > 0, "{start} {third}");
    assert_eq!(all(&node, start), bases(start, third));
    // The log is intact after a process crash.
    drop(node);
    let node = harness.start();
    let state = open(&node, settings);
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(start), at(third)));
    assert_eq!(all(&node, start), bases(start, third));
}
