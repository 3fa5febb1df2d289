//! Uploads segments. The manifest is written last, so it shows that a segment is complete.

use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use ottla_protocol::records::crc32c_append;
use ottla_storage_api::remote::RemoteSegment;
use parking_lot::Mutex;

use super::RemoteStorage;
use super::bucket::{Outcome, damaged};
use super::manifest::{INDEXES, LOG, MANIFEST, Manifest, key, partition_dir};
use crate::log::Export;

/// An upload's source, and the checksums of the chunks that have been read from it.
struct Source {
    export: Export,
    checksums: Vec<u32>,
    /// The bytes that the last chunk lacks.
    missing_bytes: usize,
}

impl Source {
    fn add_checksums(&mut self, mut bytes: &[u8], chunk_bytes: u32) {
        while !bytes.is_empty() {
            if self.missing_bytes == 0 {
                self.checksums.push(0);
                self.missing_bytes = chunk_bytes as usize;
            }

            let (own, rest) = bytes.split_at(bytes.len().min(self.missing_bytes));
            let checksum = self.checksums.last_mut().expect("a chunk has been started");
            *checksum = crc32c_append(*checksum, own);
            bytes = rest;
            self.missing_bytes -= own.len();
        }
    }
}

impl RemoteStorage {
    pub(super) async fn upload(&self, segment: Arc<RemoteSegment>, earlier: Option<Arc<RemoteSegment>>) -> Outcome<()> {
        if let Some(earlier) = earlier {
            self.check_history(&earlier).await?;
        }

        let id = segment.log;
        let chunk_bytes = self.config.chunk_bytes;

        let remote = Arc::clone(&segment);
        let export = self.with_log(id, move |log| log.begin_export(Arc::clone(&remote))).await?;
        let source = Arc::new(Mutex::new(Source { export, checksums: Vec::new(), missing_bytes: 0 }));
        let content = stream::try_unfold(Arc::clone(&source), move |source| async move {
            let shared = Arc::clone(&source);
            let next = self.with_log(id, move |log| {
                let mut source = shared.lock();
                let bytes = log.continue_export(&mut source.export, chunk_bytes.into())?;
                Ok(bytes.inspect(|bytes| source.add_checksums(bytes, chunk_bytes)))
            });
            Ok(next.await?.map(|bytes| (bytes, source)))
        });

        let key = |suffix| key(&self.config.key_prefix, &segment, suffix);
        self.bucket.put(&key(LOG), content.boxed()).await?;

        let checksums = std::mem::take(&mut source.lock().checksums);
        let indexes = self.with_log(id, move |log| log.finish_export(&mut source.lock().export)).await?;
        let (manifest, indexes) = Manifest::new(&segment, chunk_bytes, checksums, &indexes);
        self.bucket.put_bytes(&key(INDEXES), indexes.into()).await?;
        self.bucket.put_bytes(&key(MANIFEST), manifest.encode().into()).await
    }

    /// Fails if the store lacks one of the segments.
    pub(super) async fn probe(&self, segments: &[Arc<RemoteSegment>]) -> Outcome<()> {
        for segment in segments {
            let manifest = key(&self.config.key_prefix, segment, MANIFEST);
            if self.bucket.get(&manifest, Some(0..1)).await?.is_none() {
                let reason = format!(
                    "broker {} has uploaded it, but the store of broker {} does not have it. Check that \
                     ottla.remote.storage.url names the same store on both. If it is lost, trim only this partition \
                     before offset {}",
                    segment.broker, self.config.node_id, segment.offsets.end
                );
                return Err(damaged(&manifest, reason));
            }
        }

        Ok(())
    }

    /// Fails if the store has neither this segment nor any other of its partition. An upload to a wrong URL or to an
    /// empty mount point would succeed, and the local copy of its records would then be deleted.
    async fn check_history(&self, segment: &RemoteSegment) -> Outcome<()> {
        let prefix = &self.config.key_prefix;
        let manifest = key(prefix, segment, MANIFEST);
        let dir = partition_dir(prefix, &segment.topic, segment.log);
        if self.bucket.get(&manifest, Some(0..1)).await?.is_some()
            || self.bucket.list_keys(&dir).await?.iter().any(|key| key.ends_with(MANIFEST))
        {
            return Ok(());
        }

        let reason = format!(
            "it is missing, like all other segments of the partition. Check ottla.remote.storage.url. If they are \
             lost, trim only this partition before offset {}",
            segment.offsets.end
        );
        Err(damaged(&manifest, reason))
    }
}
