//! Chooses among the topics that have had a name, and waits until the backup has the last records of a deleted one.

use std::io::{self, Write as _, stderr};
use std::time::{Duration, Instant};

use anyhow::{anyhow, bail};
use ottla_cli::format_time;
use ottla_client::Admin;
use ottla_collections::Order as _;
use ottla_operations::backup::{DeletedTopicState, backup_status};
use ottla_operations::units::format_bytes;
use ottla_protocol::ids::TopicId;
use ottla_restore::{At, Backup, Deletion, RestoreError, RestorePoint};
use ottla_storage_api::remote::Completeness;

use super::replace::{name_taken, topic_id};

/// How long the command waits for the brokers. It covers a failover and the default `transaction.timeout.ms`.
pub(super) const UPLOAD_TIMEOUT: Duration = Duration::from_secs(75);
/// The same for a command that changes nothing, or accepts a loss. It covers a failover.
pub(super) const SHORT_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// The search for the topics that have had one name.
pub(super) struct Search<'a> {
    pub(super) admin: &'a Admin,
    pub(super) backup: &'a Backup,
    pub(super) name: &'a str,
    /// Whether the running cluster writes this backup.
    pub(super) is_own_backup: bool,
    /// How long to wait for each step of the brokers.
    pub(super) timeout: Duration,
}

#[derive(Debug, Clone, Copy)]
struct Candidate {
    id: TopicId,
    state: State,
    /// The number of offsets in the backup, and their size in bytes. `None` while they are being uploaded.
    contents: Option<(u64, u64)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    /// The topic was deleted at this time, in ms since the Unix epoch.
    Deleted(i64),
    /// The cluster has deleted it, but the backup does not have the deletion yet.
    Unreported,
    /// It exists in the backup's cluster.
    Live,
}

impl Search<'_> {
    /// Returns the `chosen` topic, or else the only one. The cluster's current topic counts only for a copy.
    pub(super) async fn choose(
        &self,
        chosen: Option<TopicId>,
        is_copy: bool,
        accepts_loss: bool,
    ) -> anyhow::Result<TopicId> {
        let name = self.name;
        let mut candidates = self.await_reports(chosen).await?;
        if self.is_own_backup && !is_copy {
            candidates.retain(|candidate| candidate.state != State::Live);
        }

        let matches = Vec::from_iter(candidates.iter().filter(|candidate| chosen.is_none_or(|id| id == candidate.id)));
        let candidate = match matches[..] {
            [only] => only,
            [] if candidates.is_empty() => bail!(
                "the backup has no deleted topic {name}. Check its name with `ottla backup deleted`, and --cluster-id. \
                 For an earlier state of a topic, pass --at"
            ),
            _ => {
                print_candidates(&candidates)?;
                let reason = if matches.is_empty() {
                    "none of these topics has that id"
                } else {
                    "several topics had that name"
                };
                bail!("{reason}. Choose one with --topic-id, or an earlier state with --at or --point");
            }
        };

        match candidate.state {
            State::Deleted(_) => self.await_upload(candidate.id).await?,
            State::Unreported => self.check_unreported(candidate, accepts_loss)?,
            State::Live if self.is_own_backup => writeln!(
                stderr(),
                "Warning: this copies the latest backup of {name}. To undo a trim or bad writes, pass --at."
            )?,
            State::Live => {}
        }
        Ok(candidate.id)
    }

    /// Returns the error for a restore under a name that is in use.
    pub(super) async fn explain_existing(&self) -> anyhow::Result<anyhow::Error> {
        let name = self.name;
        let candidates = self.list().await?;
        if candidates.iter().all(|candidate| candidate.state == State::Live) {
            return Ok(name_taken(name));
        }

        print_candidates(&candidates)?;
        Ok(anyhow!(
            "the topic {name} was deleted and has been re-created, by a client or by an earlier restore. Pass \
             --replace to delete the new one, or --as to keep both. Choose the topic with --topic-id, or an earlier \
             state with --at or --point"
        ))
    }

    fn check_unreported(&self, candidate: &Candidate, accepts_loss: bool) -> anyhow::Result<()> {
        let name = self.name;
        let cause = "the brokers have not written to the store since its deletion, and `ottla backup` shows why";
        match (candidate.contents, accepts_loss) {
            (None, _) => bail!("the backup has no records of the topic {name} yet: {cause}"),
            (Some((offsets, _)), false) => bail!(
                "the backup has {offsets} offsets of the topic {name}, and lacks any later ones: {cause}. Run the \
                 command again once they have, or pass --accept-loss"
            ),
            (Some(_), true) => {
                Ok(writeln!(stderr(), "Warning: any records of {name} from END on are missing: {cause}.")?)
            }
        }
    }

    /// Lists the candidates once the backup has the deletion of the `chosen` one, or else all deletions.
    async fn await_reports(&self, chosen: Option<TopicId>) -> anyhow::Result<Vec<Candidate>> {
        let mut wait = self.wait();
        loop {
            let candidates = self.list().await?;
            let mut relevant = candidates.iter().filter(|candidate| chosen.is_none_or(|id| id == candidate.id));
            let is_reported = relevant.all(|candidate| candidate.state != State::Unreported);
            if is_reported || !wait.pause("the brokers to back up the deletion").await? {
                return Ok(candidates);
            }
        }
    }

    /// The plan reports whatever is still missing afterwards.
    async fn await_upload(&self, id: TopicId) -> anyhow::Result<()> {
        let mut wait = self.wait();
        while let Some(deletion) = self.latest().await?.deletion(id)
            && let Some(work) = find_work(&deletion, wait.started)
            && wait.pause(work).await?
        {}
        Ok(())
    }

    async fn list(&self) -> anyhow::Result<Vec<Candidate>> {
        // The store is read last, so that it has whatever the brokers no longer report as uploading.
        let uploading = self.uploading().await;
        let current = topic_id(self.admin, self.name).await?;
        let point = self.latest().await?;

        let mut candidates = Vec::new();
        for topic in point.summary().deleted_topics.iter().filter(|topic| *topic.name == *self.name) {
            let state = State::Deleted(topic.deleted_at.get());
            let contents = match topic.completeness {
                Completeness::Uploading(..) => None,
                Completeness::Complete | Completeness::NotKept(_) | Completeness::Incomplete(..) => {
                    Some((topic.offsets, topic.size_bytes))
                }
            };
            candidates.push(Candidate { id: topic.id, state, contents });
        }
        if let Some((id, offsets, size_bytes)) = point.live_topic(self.name) {
            let state = if self.is_own_backup && current != Some(id) { State::Unreported } else { State::Live };
            candidates.push(Candidate { id, state, contents: Some((offsets, size_bytes)) });
        }

        if self.is_own_backup {
            let unreported = uploading.into_iter().map(|id| (id, State::Unreported));
            for (id, state) in unreported.chain(current.map(|id| (id, State::Live))) {
                if candidates.iter().all(|candidate| candidate.id != id) {
                    candidates.push(Candidate { id, state, contents: None });
                }
            }
        }
        candidates.order_by_key(|candidate| candidate.state);
        Ok(candidates)
    }

    /// Returns the deleted topics that the brokers are uploading. The store may have no trace of a young one.
    async fn uploading(&self) -> Vec<TopicId> {
        let status = backup_status(&self.admin.limited_to(STATUS_TIMEOUT)).await;
        let topics = status.ok().flatten().into_iter().flat_map(|status| status.deleted_topics);
        let uploading = topics.filter(|topic| topic.name == self.name && topic.state == DeletedTopicState::Uploading);
        uploading.filter_map(|topic| TopicId::parse(&topic.id)).collect()
    }

    async fn latest(&self) -> Result<RestorePoint, RestoreError> {
        Ok(self.backup.load(At::Latest).await?)
    }

    fn wait(&self) -> Wait {
        let limit = if self.is_own_backup { self.timeout } else { Duration::ZERO };
        Wait { started: Instant::now(), limit, announced: "" }
    }
}

/// Names what the brokers have yet to do for a deleted topic.
fn find_work(deletion: &Deletion, waiting_since: Instant) -> Option<&'static str> {
    if deletion.partitions.iter().any(|partition| matches!(partition, Completeness::Uploading(..))) {
        return Some("the brokers to upload the topic's last records");
    }
    if !deletion.undecided.is_empty() {
        return Some("the transactions that were open at the deletion to end");
    }

    // Older offsets only make consumers receive records again.
    let awaits_offsets = !deletion.has_last_offsets && waiting_since.elapsed() < SHORT_TIMEOUT;
    awaits_offsets.then_some("the brokers to upload the groups' last offsets")
}

/// A wait with a deadline, which says what it is for.
struct Wait {
    started: Instant,
    limit: Duration,
    announced: &'static str,
}

impl Wait {
    /// Returns `false` once the deadline has passed.
    async fn pause(&mut self, reason: &'static str) -> io::Result<bool> {
        if self.started.elapsed() >= self.limit {
            return Ok(false);
        }

        if std::mem::replace(&mut self.announced, reason) != reason {
            writeln!(stderr(), "Waiting for {reason}.")?;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(true)
    }
}

fn print_candidates(candidates: &[Candidate]) -> io::Result<()> {
    let mut out = stderr().lock();
    writeln!(out, "{:22}  {:25}  {:>14}  {:>10}", "TOPIC-ID", "DELETED", "OFFSETS", "SIZE")?;

    for Candidate { id, state, contents } in candidates {
        let deleted = match state {
            State::Deleted(at_ms) => format_time(*at_ms),
            State::Unreported => "after its last backup".to_owned(),
            State::Live => "no (the current topic)".to_owned(),
        };

        let (offsets, size) = match contents {
            Some((offsets, size_bytes)) => (offsets.to_string(), format_bytes(*size_bytes)),
            None => ("uploading".to_owned(), "-".to_owned()),
        };
        writeln!(out, "{id}  {deleted:25}  {offsets:>14}  {size:>10}")?;
    }

    Ok(())
}
