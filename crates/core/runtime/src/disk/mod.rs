//! The order of disk jobs. The jobs of one log run one after another, in its [`LogQueue`]. A flush takes its turn in
//! that queue, but then completes in the background, together with others ([`Flushes`]).

mod flushes;
mod log_queue;

use parking_lot::Mutex;

pub use flushes::{FlushGroup, FlushRequest, Flushes};
pub use log_queue::{LogQueue, LogQueues, Queued};
