//! An in-memory disk with deterministic, seeded fault injection.

mod faults;
mod inode;
mod tree;

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_protocol::ids::Timestamp;
use parking_lot::Mutex;

use self::faults::FaultInjector;
pub use self::faults::{CrashKind, FaultPlan, Operation};
use self::inode::Inode;
use self::tree::{Node, Tree};
use super::{Descriptor, Disk, DiskFile, DiskLock, DiskSpace, Entry, FileMode};

/// The size reported by a disk without a capacity limit.
const NOMINAL_BYTES: u64 = 1 << 40;

/// An in-memory disk. Clones share the same state.
///
/// The disk tracks written and synced data separately, so that [`MemDisk::crash`] can simulate a power loss. Any sector
/// of an unsynced write may be lost, and so may any unsynced change to a directory.
#[derive(Debug, Clone)]
pub struct MemDisk {
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    tree: Tree,
    inodes: Vec<Inode>,
    injector: FaultInjector,
    now: Timestamp,
    locked: Vec<PathBuf>,
    read_bytes: u64,
}

#[derive(Debug)]
struct MemFile {
    state: Arc<Mutex<State>>,
    inode: usize,
    path: PathBuf,
    writable: bool,
}

#[derive(Debug)]
struct MemLock {
    state: Arc<Mutex<State>>,
    path: PathBuf,
}

impl DiskLock for MemLock {}

impl Drop for MemLock {
    fn drop(&mut self) {
        self.state.lock().locked.retain(|held| *held != self.path);
    }
}

impl MemDisk {
    /// Creates an empty disk without faults. The seed determines what a crash loses.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::from_parts(Tree::new(), Vec::new(), FaultInjector::new(seed), Timestamp::new(0))
    }

    fn from_parts(tree: Tree, inodes: Vec<Inode>, injector: FaultInjector, now: Timestamp) -> Self {
        Self { state: Arc::new(Mutex::new(State { tree, inodes, injector, now, locked: Vec::new(), read_bytes: 0 })) }
    }

    /// Replaces the fault plan.
    pub fn set_faults(&self, plan: FaultPlan) {
        self.state.lock().injector.plan = plan;
    }

    /// Sets the clock that is used for file modification times.
    pub fn set_now(&self, now: Timestamp) {
        self.state.lock().now = now;
    }

    /// Returns the number of mutating operations so far. [`FaultPlan::stop_after`] counts in the same unit.
    #[must_use]
    pub fn mutation_count(&self) -> u64 {
        self.state.lock().injector.mutations
    }

    /// Returns the number of bytes that have been read so far.
    #[must_use]
    pub fn read_bytes(&self) -> u64 {
        self.state.lock().read_bytes
    }

    /// Returns an independent disk with the same written and synced content, and no faults.
    #[must_use]
    pub fn copy(&self) -> Self {
        let state = self.state.lock();
        let inodes = state.inodes.iter().map(Inode::after_process_crash).collect();
        Self::from_parts(state.tree.after_process_crash(), inodes, FaultInjector::new(state.copy_seed()), state.now)
    }

    /// Simulates a crash and returns the surviving content as a new disk without faults. All later operations on `self`
    /// fail.
    #[must_use]
    pub fn crash(&self, kind: CrashKind) -> Self {
        let mut state = self.state.lock();
        state.injector.plan.stop_after = Some(0);

        let seed = state.injector.rng.next();
        let mut injector = FaultInjector::new(seed);
        let (tree, mut inodes): (Tree, Vec<Inode>) = match kind {
            CrashKind::Process => {
                (state.tree.after_process_crash(), state.inodes.iter().map(Inode::after_process_crash).collect())
            }
            CrashKind::Power { reorders_dir_entries: reorders_names } => (
                state.tree.after_power_loss(&mut injector.rng, reorders_names),
                state.inodes.iter().map(|inode| inode.after_power_loss(&mut injector.rng)).collect(),
            ),
        };

        let now = state.now;
        drop(state);

        // Recount the links: a power loss can restore a removed entry, or keep both the old and the new entry of a
        // rename.
        inodes.iter_mut().for_each(|inode| inode.links = 0);

        for file in tree.files_below(0) {
            if let Some(inode) = inodes.get_mut(file) {
                inode.links += 1;
            }
        }

        Self::from_parts(tree, inodes, injector, now)
    }

    /// Returns the byte ranges of a file that were reported as synced, but were lost in the power loss that produced
    /// this disk. The ranges do not overlap.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist.
    pub fn lost_by_lying_syncs(&self, path: &Path) -> io::Result<Vec<Range<u64>>> {
        let mut state = self.state.lock();
        let Node::File(inode) = state.tree.find(path)? else { return Err(is_a_directory()) };
        let lost = state.inode(inode).lost_by_lying_syncs().iter();
        Ok(lost.map(|range| range.start as u64..range.end as u64).collect())
    }

    /// Simulates bit rot by flipping one bit of a file.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist or `position` is beyond its end.
    pub fn flip_bit(&self, path: &Path, position: u64, bit: u8) -> io::Result<()> {
        let mut state = self.state.lock();
        let Node::File(inode) = state.tree.find(path)? else { return Err(is_a_directory()) };
        if state.inode(inode).flip(position, bit) { Ok(()) } else { Err(io::ErrorKind::NotFound.into()) }
    }

    /// Simulates bad sectors: reads of a file that touch the range `bytes` fail until the file is replaced.
    ///
    /// # Errors
    /// `NotFound` if the file does not exist.
    pub fn make_unreadable(&self, path: &Path, bytes: Range<u64>) -> io::Result<()> {
        let mut state = self.state.lock();
        let Node::File(inode) = state.tree.find(path)? else { return Err(is_a_directory()) };
        state.inode(inode).bad_sectors.push(bytes);
        Ok(())
    }
}

impl State {
    fn inode(&mut self, index: usize) -> &mut Inode {
        self.inodes.get_mut(index).expect("inodes are never removed")
    }

    /// Returns a seed for a copy without advancing this disk's random generator.
    const fn copy_seed(&self) -> u64 {
        self.injector.mutations
    }

    fn used_bytes(&self) -> u64 {
        self.inodes.iter().filter(|inode| inode.links > 0).map(Inode::allocated_bytes).sum()
    }

    fn free_bytes(&self) -> u64 {
        self.injector.plan.capacity_bytes.map_or(u64::MAX, |capacity| capacity.saturating_sub(self.used_bytes()))
    }

    fn unlink(&mut self, node: Option<Node>) {
        match node {
            Some(Node::File(inode)) => self.inode(inode).links -= 1,
            Some(Node::Dir(dir)) => {
                for inode in self.tree.files_below(dir) {
                    self.inode(inode).links -= 1;
                }
            }
            None => {}
        }
    }
}

impl Disk for MemDisk {
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Create, path)?;
        state.tree.create_dir_all(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, path)?;
        state.tree.list(path)
    }

    fn open(&self, path: &Path, mode: FileMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        state.injector.check(Operation::Open, path)?;

        let inode = match state.tree.find(path) {
            Ok(Node::File(inode)) => {
                if mode == FileMode::CreateEmpty && state.inode(inode).len() > 0 {
                    state.injector.check(Operation::Write, path)?;
                    let now = state.now;
                    state.inode(inode).set_len(0, now);
                }
                inode
            }
            Ok(Node::Dir(_)) => return Err(is_a_directory()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                if matches!(mode, FileMode::Read | FileMode::Uncached | FileMode::Write) {
                    return Err(error);
                }

                state.injector.check(Operation::Create, path)?;
                let inode = state.inodes.len();
                state.tree.put(path, Node::File(inode))?;
                state.inodes.push(Inode::new(state.now));
                inode
            }
            Err(error) => return Err(error),
        };

        Ok(Arc::new(MemFile {
            state: Arc::clone(&self.state),
            inode,
            path: path.to_owned(),
            writable: !matches!(mode, FileMode::Read | FileMode::Uncached),
        }))
    }

    fn file_len(&self, path: &Path) -> io::Result<u64> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, path)?;

        match state.tree.find(path)? {
            Node::File(inode) => Ok(state.inode(inode).len()),
            Node::Dir(_) => Err(is_a_directory()),
        }
    }

    fn modified(&self, path: &Path) -> io::Result<Timestamp> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, path)?;

        match state.tree.find(path)? {
            Node::File(inode) => Ok(state.inode(inode).modified),
            Node::Dir(_) => Err(is_a_directory()),
        }
    }

    fn set_modified(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Open, path)?;

        let Node::File(inode) = state.tree.find(path)? else { return Err(is_a_directory()) };
        state.inode(inode).modified = time;
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Rename, from)?;
        let replaced = state.tree.rename(from, to)?;
        state.unlink(replaced);
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Remove, path)?;

        if matches!(state.tree.find(path)?, Node::Dir(_)) {
            return Err(is_a_directory());
        }

        let removed = state.tree.remove(path)?;
        state.unlink(Some(removed));
        Ok(())
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Remove, path)?;
        let removed = state.tree.remove(path)?;
        state.unlink(Some(removed));
        Ok(())
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.injector.check(Operation::SyncDir, path)?;

        if !state.injector.lies(Operation::SyncDir, path) {
            state.tree.sync(path)?;
        }
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.open(path, FileMode::Create)?;
        let mut state = self.state.lock();
        if state.locked.iter().any(|held| held == path) {
            return Err(io::ErrorKind::WouldBlock.into());
        }

        state.locked.push(path.to_owned());
        Ok(Box::new(MemLock { state: Arc::clone(&self.state), path: path.to_owned() }))
    }

    fn space(&self, path: &Path) -> io::Result<DiskSpace> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, path)?;
        let total_bytes = state.injector.plan.capacity_bytes.unwrap_or(NOMINAL_BYTES);
        Ok(DiskSpace { total_bytes, usable_bytes: total_bytes.saturating_sub(state.used_bytes()) })
    }
}

impl DiskFile for MemFile {
    fn len(&self) -> io::Result<u64> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, &self.path)?;
        Ok(state.inode(self.inode).len())
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut state = self.state.lock();
        state.injector.check(Operation::Read, &self.path)?;

        let inode = state.inode(self.inode);
        let end = position.saturating_add(buffer.len() as u64);
        if inode.bad_sectors.iter().any(|bad| bad.start < end && position < bad.end) {
            return Err(io::Error::other("input/output error"));
        }

        let len = inode.read(position, buffer);
        state.read_bytes += len as u64;
        Ok(len)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.check_writable()?;
        let mut bytes = Vec::with_capacity(bufs.iter().map(|buf| buf.len()).sum());
        bufs.iter().for_each(|buf| bytes.extend_from_slice(buf));

        let mut state = self.state.lock();
        let result = state.injector.check_write(&self.path, bytes.len());
        let free = state.free_bytes();

        let now = state.now;
        let allocated = state.inode(self.inode).allocated_bytes();
        let growth = (position + bytes.len() as u64).saturating_sub(allocated);
        let fits = bytes.len().saturating_sub(usize::try_from(growth.saturating_sub(free)).unwrap_or(usize::MAX));
        let allowed = result.as_ref().map_or_else(|torn| torn.written, |()| bytes.len()).min(fits);
        state.inode(self.inode).write(position, bytes.get(..allowed).unwrap_or_default(), now);

        match result {
            Err(torn) => Err(torn.error),
            Ok(()) if allowed < bytes.len() => Err(io::ErrorKind::StorageFull.into()),
            Ok(()) => Ok(()),
        }
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.check_writable()?;
        let mut state = self.state.lock();
        state.injector.check(Operation::Write, &self.path)?;

        let now = state.now;
        state.inode(self.inode).set_len(len_bytes, now);
        Ok(())
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.check_writable()?;
        let mut state = self.state.lock();
        state.injector.check(Operation::Write, &self.path)?;

        let growth = len_bytes.saturating_sub(state.inode(self.inode).allocated_bytes());
        if growth > state.free_bytes() {
            return Err(io::ErrorKind::StorageFull.into());
        }

        state.inode(self.inode).reserve(len_bytes);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        let mut state = self.state.lock();
        if let Err(error) = state.injector.check(Operation::Sync, &self.path) {
            // Do not record a failed sync if the error comes from a simulated crash. In that case the sync was never
            // issued, so the kernel can still write the dirty pages.
            if !state.injector.is_stopped() {
                state.inode(self.inode).fail_sync();
            }
            return Err(error);
        }

        if state.injector.lies(Operation::Sync, &self.path) {
            state.inode(self.inode).fake_sync();
        } else {
            state.inode(self.inode).sync();
        }

        Ok(())
    }

    fn descriptor(&self, _range: Range<u64>) -> Option<Descriptor<'_>> {
        None
    }
}

impl MemFile {
    fn check_writable(&self) -> io::Result<()> {
        if self.writable { Ok(()) } else { Err(io::ErrorKind::PermissionDenied.into()) }
    }
}

fn is_a_directory() -> io::Error {
    io::ErrorKind::IsADirectory.into()
}
