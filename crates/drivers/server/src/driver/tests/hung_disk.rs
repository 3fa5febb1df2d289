//! A log directory that hangs, next to one that works.

use std::io;
use std::path::Path;

use ottla_storage::{DiskFile, DiskLock, DiskSpace, Entry, FileMode};
use parking_lot::RwLock;

use super::*;

const HUNG_DIR: &str = "/hung";
const WORKING_DIR: &str = "/data";
/// More logs than any pool has threads.
const HUNG_LOGS: i32 = 40;

/// Opening a file in [`HUNG_DIR`] waits while `gate` is locked for writing.
#[derive(Debug)]
struct HangingDisk {
    inner: MemDisk,
    gate: RwLock<()>,
}

impl Disk for HangingDisk {
    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>> {
        if path.starts_with(HUNG_DIR) {
            drop(self.gate.read());
        }
        self.inner.open(path, mode)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.inner.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        self.inner.list(path)
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.inner.file_len(path)
    }

    fn modified(&self, path: &Path) -> io::Result<Timestamp> {
        self.inner.modified(path)
    }

    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        self.inner.set_modified(path, time)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.inner.rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.inner.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.inner.remove_dir_all(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.inner.sync_dir(path)
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.inner.lock(path)
    }

    fn space(&self, path: &Path) -> io::Result<DiskSpace> {
        self.inner.space(path)
    }
}

/// Opens a log whose every append starts a new segment.
fn open_in(dir: &str, log: LogId, driver: &Driver) -> Effect {
    let mut ids = (100..110).map(Uuid::from_u128);
    let log_dir = ids.find(|id| driver.storage.log_dir_path(*id).is_some_and(|path| path == Path::new(dir)));
    let config = Arc::new(LogConfig { segment_bytes: 100, ..LogConfig::default() });
    Effect::Disk(DiskJob::Open(LogOpen { log, topic: Arc::from("t"), config, log_dir, has_remote_leader: false }))
}

/// Returns the logs of the next `count` appends that complete.
fn appended(count: usize, inputs: &Receiver<Input>) -> Vec<LogId> {
    let mut logs = Vec::new();
    while logs.len() < count {
        if let Input::Disk(DiskReport::Appended(log, result)) = inputs.recv_timeout(TIMEOUT).unwrap() {
            result.unwrap();
            logs.push(log);
        }
    }
    logs
}

#[test]
fn a_hung_log_dir_blocks_neither_the_network_threads_nor_another_log_dir() {
    let runtime = workers::start(workers::count(1), 2).unwrap();
    let _context = runtime.enter();
    let disk = Arc::new(HangingDisk { inner: MemDisk::new(1), gate: RwLock::default() });
    let (script, scripted) = channel();
    let handler = move |_: &Input, effects: &mut Effects, _: &mut Option<Mono>| effects.extend(scripted.try_iter());
    let (driver, inputs) = drive_on(disk.clone(), &[HUNG_DIR, WORKING_DIR], handler);
    // A network thread steps the core, and must come back.
    let execute = |effect: Effect| {
        script.send(effect).unwrap();
        let driver = Arc::clone(&driver);
        let (done, returned) = channel();
        runtime.spawn(async move {
            driver.step([Input::Tick]);
            done.send(()).unwrap();
        });
        returned.recv_timeout(TIMEOUT).unwrap();
    };
    let hung: Vec<_> = (1..=HUNG_LOGS).map(|index| LogId { partition: PartitionId::new(index), ..LOG }).collect();
    for (dir, log) in hung.iter().map(|log| (HUNG_DIR, *log)).chain([(WORKING_DIR, LOG)]) {
        execute(open_in(dir, log, &driver));
        execute(append_to(log, 0));
        assert_eq!(appended(1, &inputs), [log]);
    }

    let gate = disk.gate.write();
    for log in &hung {
        execute(append_to(*log, 1));
    }
    for offset in 1..10 {
        execute(append(offset));
        assert_eq!(appended(1, &inputs), [LOG]);
    }
    drop(gate);
    assert_eq!(appended(hung.len(), &inputs).len(), hung.len());
}
