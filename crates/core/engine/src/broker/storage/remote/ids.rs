//! Issues the ids of remote objects, which prove that they belong to this cluster (ADR 0026).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Uuid;
use ottla_storage_api::remote::{HistoryId, REMOTE_LOG_METADATA_TOPIC, RemoteJob, RemoteSegment, SegmentDeletion};

use crate::context::Context;
use crate::metadata::Image;
use crate::primitives::random::Random;

const HAS_HISTORY: &str = "nothing is uploaded or listed before __remote_log_metadata exists";

#[derive(Debug)]
pub(super) struct Ids {
    history: Option<HistoryId>,
    random: Random,
}

impl Ids {
    pub(super) fn new(seed: u128) -> Self {
        Self { history: None, random: Random::stream(seed, "remote segments") }
    }

    /// Keeps the last history if the topic is gone, which an Apache Kafka controller allows.
    pub(super) fn follow(&mut self, image: &Image) {
        if let Some(topic) = image.topics.by_name(REMOTE_LOG_METADATA_TOPIC) {
            self.history = Some(HistoryId(topic.id));
        }
    }

    pub(super) const fn history(&self) -> Option<HistoryId> {
        self.history
    }

    pub(super) fn next(&mut self) -> Uuid {
        let random = Uuid::random(|| u128::from(self.random.next_u64()) << 64 | u128::from(self.random.next_u64()));
        self.history.expect(HAS_HISTORY).issue(random)
    }

    /// Returns the job with which this history gives up segments.
    pub(super) fn deletion(
        &self,
        segments: Vec<Arc<RemoteSegment>>,
        is_topic_deleted: bool,
        cx: &Context<'_>,
    ) -> RemoteJob {
        let history = self.history.expect(HAS_HISTORY);
        let has_backups = cx.config.remote_storage.backup_interval_ms.is_some();
        RemoteJob::Delete(SegmentDeletion { segments, is_topic_deleted, history, has_backups })
    }
}
