//! A transaction index that is not known to be intact is never used, and is rebuilt.

use std::io::IoSlice;

use ottla_storage::FileMode;
use ottla_storage_api::log::LogScrub;

use super::*;

const ENTRY_BYTES: u64 = 34;

#[derive(Debug, Clone, Copy)]
enum Harm {
    Flip(u64),
    Truncate(u64),
    Delete,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Moment {
    /// After the index has been verified and used.
    Running,
    Stopped,
    Crashed,
    /// While the log has no checksums, as after Apache Kafka.
    WithoutBounds,
}

const MOMENTS: [Moment; 4] = [Moment::Running, Moment::Stopped, Moment::Crashed, Moment::WithoutBounds];

impl Harm {
    fn apply(self, disk: &MemDisk, path: &Path) {
        match self {
            Self::Flip(position) => disk.flip_bit(path, position, 0).unwrap(),
            Self::Truncate(len) => disk.open(path, FileMode::Write).unwrap().set_len(len).unwrap(),
            Self::Delete => disk.remove_file(path).unwrap(),
        }
    }
}

impl Fixture {
    /// Returns a log with two aborted transactions in a sealed segment, and two in the active one. All their entries
    /// are on disk. The first of each pair has more than 1 MiB between its first record and its marker.
    fn with_aborts() -> Self {
        let mut log = Self::new();
        for key in ["sealed", "active"] {
            log.roll();
            log.set_segment_bytes(4 << 20);
            log.transactional(0, &format!("{key}=aborted"));
            log.transactional(1, &format!("{key}=committed"));
            log.commit(1);
            log.transactional(0, &format!("padding={}", "x".repeat(1_100_000)));
            log.transactional(1, &format!("{key}=aborted"));
            log.abort(0);
            log.abort(1);
        }

        log.replicate();
        log.node.stop(1).unwrap();
        log.restart(CrashKind::Process, |_| {});
        log
    }

    fn harm(&mut self, moment: Moment, tamper: impl FnOnce(&MemDisk)) {
        match moment {
            Moment::Running => {
                self.committed();
                return tamper(&self.disk);
            }
            Moment::Stopped => self.node.stop(1).unwrap(),
            Moment::Crashed => {}
            Moment::WithoutBounds => {
                self.node.stop(1).unwrap();
                remove_files(&self.disk, "ottla.bounds", 0);
            }
        }

        self.restart(CrashKind::Process, tamper);
        self.replicate();
    }

    /// Runs the urgent steps of the scrubber, and a whole pass if `max_bytes` is not 0. Returns the number of rebuilds.
    pub(super) fn scrub(&self, max_bytes: u64) -> usize {
        let job = LogScrub { now: Timestamp::new(0), max_bytes, interval_ms: 1000 };
        let mut rebuilds = 0;
        loop {
            let report = self.node.scrub(&job).unwrap();
            rebuilds += usize::from(report.rebuilt.is_some());
            if !report.is_urgent && (max_bytes == 0 || report.next_pass_in_ms.is_some()) {
                return rebuilds;
            }
        }
    }

    fn index_contents(&self) -> Vec<Vec<u8>> {
        let content = |path: &PathBuf| {
            let file = self.disk.open(path, FileMode::Read).unwrap();
            let mut content = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
            file.read_exact_at(0, &mut content).unwrap();
            content
        };
        files(&self.disk, ".txnindex").iter().map(content).collect()
    }

    /// Returns whether a read of the first transaction asks for a rebuild.
    fn needs_rebuild(&self) -> bool {
        let read = LogRead {
            log: LOG,
            from: at(0),
            upper: at(self.end()),
            max_bytes: u32::MAX,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Skipped,
        };
        self.node.read(&read).unwrap().needs_examination
    }
}

const COMMITTED: [&str; 2] = ["sealed=committed", "active=committed"];

#[test]
fn a_damaged_index_shows_no_aborted_record_withholds_no_other_and_is_rebuilt() {
    // The lowest byte of each field.
    let flips = [1, 9, 17, 25, 33].map(Harm::Flip);
    let losses = [Harm::Truncate(ENTRY_BYTES + 1), Harm::Truncate(ENTRY_BYTES), Harm::Truncate(0), Harm::Delete];

    for moment in MOMENTS {
        for (number, harm) in [0, 1].into_iter().flat_map(|it| flips.into_iter().chain(losses).map(move |h| (it, h))) {
            let context = format!("{moment:?}, {harm:?} in index {number}");
            let mut log = Fixture::with_aborts();
            let intact = log.index_contents();

            log.harm(moment, |disk| harm.apply(disk, &files(disk, ".txnindex")[number]));
            assert_eq!(log.committed(), COMMITTED, "{context}");

            assert_eq!(log.scrub(1 << 20), 1, "{context}");
            assert_eq!(log.index_contents(), intact, "{context}");

            log.restart(CrashKind::Power { reorders_dir_entries: true }, |_| {});
            log.replicate();
            assert_eq!(log.committed(), COMMITTED, "{context}");
            assert!(!log.state().needs_examination, "{context}");
        }
    }
}

#[test]
fn an_index_without_a_checksum_is_rebuilt_once_and_only_when_it_is_needed() {
    let mut log = Fixture::with_aborts();
    log.harm(Moment::WithoutBounds, |_| {});
    assert!(!log.state().needs_examination);

    assert!(log.needs_rebuild());
    assert_eq!(log.scrub(0), 0, "the file was right");
    assert!(!log.needs_rebuild());

    log.harm(Moment::Crashed, |_| {});
    assert!(!log.needs_rebuild());
}

#[test]
fn compaction_does_not_use_a_damaged_index() {
    for moment in MOMENTS {
        let mut log = Fixture::with_aborts();
        log.harm(moment, |disk| Harm::Flip(9).apply(disk, &files(disk, ".txnindex")[0]));
        log.compact(0);
        assert_eq!(log.committed(), COMMITTED, "{moment:?}");
    }
}

#[test]
fn a_checksum_follows_appends_truncations_and_compaction() {
    let mut log = Fixture::new();
    log.set_segment_bytes(1 << 20);
    for _ in 0..250 {
        log.transactional(0, "a=aborted");
        log.abort(0);
    }

    let steps: [&dyn Fn(&Fixture); 4] = [
        &|log| log.node.stop(1).unwrap(),
        &|log| drop(log.node.truncate(LOG, at(240)).unwrap()),
        &|log| {
            log.transactional(1, "b=aborted");
            log.abort(1);
            log.node.flush(LOG, at(log.end())).unwrap();
        },
        &|log| drop(log.compact(0)),
    ];
    for (number, step) in steps.into_iter().enumerate() {
        step(&log);
        log.restart(CrashKind::Power { reorders_dir_entries: true }, |_| {});
        log.replicate();
        assert!(!log.needs_rebuild() && log.committed().is_empty(), "step {number}");
    }
}

#[test]
fn damage_before_a_marker_withholds_only_the_records_whose_outcome_it_hides() {
    let mut log = Fixture::new();
    log.plain("a=1");
    log.transactional(0, "b=aborted");
    log.roll();
    log.abort(0);
    log.roll();
    log.replicate();
    log.harm(Moment::WithoutBounds, |disk| {
        let file = disk.open(&files(disk, ".log")[1], FileMode::Write).unwrap();
        file.write_at(65, &[IoSlice::new(b"damage")]).unwrap();
    });

    let read = |from| {
        let read = LogRead {
            log: LOG,
            from: at(from),
            upper: at(log.end()),
            max_bytes: u32::MAX,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Required,
        };
        log.node.read(&read).ok().map(|slice| bases(&bytes(&slice.records)))
    };
    assert_eq!([read(0), read(1)], [Some(vec![0]), None]);
}
