//! Deletes a topic that is in use, and restores it into the running cluster (`wrong-undo`).

use std::pin::pin;
use std::task::Poll;

use ottla_protocol::ids::{LogId, TopicId};
use ottla_restore::At;
use ottla_restore::topic::TopicRestore;
use ottla_storage_api::remote::{BackupSummary, Completeness};

use super::super::backup_requests::{PURGE_REQUEST, RETENTION_MS};
use super::super::bucket::StoreFault;
use super::super::executor::{at_once, poll_until_idle};
use super::super::queue::Queue;
use super::super::transport::Transport;
use super::cluster::Cluster;
use super::records::{COMPACTED, Contents, TIERED, checked_topic, download};
use super::{Anomaly, Checked, Disaster, SECOND_US, TICK_US, TIMEOUT_US};

/// How often the requests and the responses of an undo are passed on, in µs.
const EXCHANGE_INTERVAL_US: u64 = 5_000;
/// The retention of the backup during an undo.
const DAY_MS: i64 = 86_400_000;

impl Disaster {
    /// Checks the deleted topics of which the latest restore point claims to have all records.
    pub(super) fn check_deleted_topics(&self, at: usize, summary: &BackupSummary) -> Checked {
        for topic in &summary.deleted_topics {
            if topic.completeness == Completeness::Complete && checked_topic(&topic.name).is_some() {
                self.read_deleted(at, &topic.name, topic.id)?;
            }
        }
        Ok(())
    }

    /// Deletes a topic under load and faults. Once those have ended, its undo must return every committed record.
    pub(super) fn delete_and_undo(&mut self, at: usize) -> Checked {
        self.suspend_expiry(at)?;
        self.work()?;

        let topic = *self.random.pick(&[TIERED, COMPACTED]);
        if let Some(log) = self.clusters[at].pick_log(topic, &mut self.random) {
            self.log(format_args!("delete {topic} ({}) in cluster {at}", log.topic_id));
            self.delete_with_faults(at, log)?;
            self.work()?;
            self.calmly(|disaster| disaster.undo(at, topic, log))?;
        }

        let cluster = &mut self.clusters[at];
        cluster.may_purge = true;
        cluster.sim.tiering.requests.configs.insert(RETENTION_MS, self.settings.retention_ms.cast_signed());
        Ok(())
    }

    fn suspend_expiry(&mut self, at: usize) -> Checked {
        let cluster = &mut self.clusters[at];
        cluster.may_purge = false;
        let configs = &mut cluster.sim.tiering.requests.configs;
        configs.insert(RETENTION_MS, DAY_MS);
        let purge = configs.get(PURGE_REQUEST).copied().unwrap_or(0);

        self.calmly(|disaster| {
            disaster.wait_for(at, |cluster| {
                let mut statuses = cluster.sim.machines.iter().map(|machine| machine.node()?.remote_storage().backup);
                let is_ready = statuses.all(|status| {
                    status.is_some_and(|status| status.retention_ms == DAY_MS && status.completed_purge >= purge)
                });
                (!is_ready).then(|| "its last purge does not finish".to_owned())
            })
        })
    }

    /// Crashes the leader just before or after the deletion, during which the store may be down too.
    fn delete_with_faults(&mut self, at: usize, log: LogId) -> Checked {
        let leader = self.clusters[at].sim.leader_of(log.topic_id, log.partition.get());
        if self.settings.has_faults && self.random.chance(1, 2) {
            let until = self.now + self.random.below(4 * SECOND_US);
            self.bucket.store().fault = Some((StoreFault::random(&mut self.random), None, until));
        }

        self.act(at, |cluster| cluster.delete_topic(log))?;
        let max_delay_us = *self.random.pick(&[5_000, 50_000, SECOND_US]);
        let delay_us = self.random.below(max_delay_us);
        self.run_for(delay_us)?;

        if self.settings.has_faults
            && let Some(leader) = leader.filter(|leader| self.clusters[at].sim.machines[*leader].is_serving())
        {
            let downtime_us = self.random.below(4 * SECOND_US);
            self.act(at, |cluster| cluster.sim.crash_for(leader, downtime_us))?;
        }
        Ok(())
    }

    fn undo(&mut self, at: usize, topic: &'static str, log: LogId) -> Checked {
        self.repeat(at, "the deletion", |it| it.delete_topic(log), |it| !it.sim.metadata.has_topic(log.topic_id))?;
        self.await_start(at)?;
        self.back_up_now(at)?;
        let (plan, expected) = self.read_deleted(at, topic, log.topic_id)?;

        let name = format!("undone-{}", self.now);
        self.log(format_args!("undo the deletion as {name}"));
        let topic_id = self.restore_topic(at, &name, &plan)?;

        for (source, content) in expected {
            let served = self.consume(at, LogId { topic_id, ..source }, topic, content.offsets.clone())?;
            if served.records != content.records {
                return Err(self.wrong_undo(at, format!("{name} serves {served:?} instead of {content:?}")));
            }
        }
        self.act(at, |cluster| cluster.delete_topic(LogId { topic_id, ..log }))
    }

    /// Reads a deleted topic from the backup, which must have all of its committed records.
    pub(super) fn read_deleted(&self, at: usize, name: &str, id: TopicId) -> Checked<(TopicRestore, Contents)> {
        let cluster = &self.clusters[at];
        let plan = at_once(TopicRestore::plan(&self.backup(at), &cluster.config, name, Some(id), At::Latest));
        let plan = plan.map_err(|error| self.wrong_undo(at, format!("{name} ({id}) cannot be restored: {error}")))?;
        let mut contents = at_once(download(&plan.restore)).map_err(|error| self.wrong_undo(at, error.to_string()))?;
        contents.retain(|log, _| log.topic_id == id);

        match cluster.written.find_loss_of_deleted(&contents) {
            Some(detail) => Err(self.wrong_undo(at, format!("{detail}, with {:?}", plan.deletion))),
            None => Ok((plan, contents)),
        }
    }

    fn restore_topic(&mut self, at: usize, name: &str, plan: &TopicRestore) -> Checked<TopicId> {
        let transport = Transport::default();
        let cluster_id = self.clusters[at].id.clone();
        let mut command = pin!(transport.restore_topic(at, &cluster_id, name, plan));

        let mut timers = Queue::default();
        loop {
            transport.waiting().now = self.now;
            if let Poll::Ready(result) = poll_until_idle(command.as_mut()) {
                return result.map_err(|error| self.stuck(at, format!("an undo fails: {error}")));
            }

            let waiting = std::mem::take(&mut *transport.waiting());
            waiting.timers.into_iter().for_each(|(time, reply)| timers.push(time, reply));
            for call in waiting.calls {
                let cluster = &mut self.clusters[at];
                cluster.exchange.deliver(&mut cluster.sim, call).unwrap_or_else(|reply| reply.complete(None));
                self.collect(at)?;
            }

            self.run_for(EXCHANGE_INTERVAL_US)?;
            let cluster = &mut self.clusters[at];
            for (reply, response) in cluster.exchange.collect(&mut cluster.sim) {
                reply.complete(response);
            }
            while timers.next_time().is_some_and(|time| time <= self.now)
                && let Some((_, reply)) = timers.pop()
            {
                reply.complete(None);
            }
        }
    }

    /// Sends a request until it has had its effect.
    fn repeat(
        &mut self,
        at: usize,
        step: &str,
        send: impl Fn(&mut Cluster),
        is_done: impl Fn(&Cluster) -> bool,
    ) -> Checked {
        let deadline = self.now + TIMEOUT_US;
        while !is_done(&self.clusters[at]) {
            if self.now >= deadline {
                return Err(self.stuck(at, format!("{step} of an undo does not succeed")));
            }
            self.act(at, &send)?;
            self.run_for(TICK_US)?;
        }

        Ok(())
    }

    fn act(&mut self, at: usize, action: impl FnOnce(&mut Cluster)) -> Checked {
        action(&mut self.clusters[at]);
        self.clusters[at].sim.finish_event();
        self.collect(at)
    }

    fn wrong_undo(&self, at: usize, detail: String) -> Anomaly {
        self.locate(at, Anomaly { name: "wrong-undo", detail })
    }
}
