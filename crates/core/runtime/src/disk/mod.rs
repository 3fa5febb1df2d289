//! The order of disk jobs. The jobs of one log run one after another, in its [`LogQueue`]. A flush takes its turn in
//! that queue, but then completes in the background, together with others ([`Flushes`]).

mod flushes;
mod log_queue;

use ottla_storage_api::log::{DiskJob, Verification};
use parking_lot::Mutex;

pub use flushes::{FlushGroup, FlushRequest, Flushes};
pub use log_queue::{LogQueue, LogQueues, Queued};

/// Makes a read verify its batches although they were recent when it was issued. Call this for a job that has waited
/// for its disk, because they may have left the page cache since.
pub fn require_verification(job: &mut DiskJob) {
    if let DiskJob::Read(_, reads, _) | DiskJob::Load(_, reads, _) = job {
        reads.iter_mut().for_each(|read| read.verification = Verification::Required);
    }
}
