//! Runs the production restore on the disk of a new cluster's first node.

use std::sync::Arc;

use ottla_engine::metadata::Topic;
use ottla_protocol::ids::Timestamp;
use ottla_restore::{At, Backup, Host, PartitionPlan, Restore, RestoreError, RestoreOptions, RestoredLog};
use ottla_storage::CrashKind;
use ottla_storage::remote::RemoteStorage;

use super::super::bucket::LATE_MAX_US;
use super::records::{Contents, Written, checked_topic};
use super::{Checked, Disaster, SECOND_US, TICK_US, TIMEOUT_US};

impl Disaster {
    /// Restores the cluster `at`. Each attempt may choose another restore point. Returns `false` if the operator gives
    /// up.
    pub(super) fn restore_with_interruptions(&mut self, source: usize, at: usize) -> Checked<bool> {
        while self.random.chance(1, 2) {
            let selected = self.pick_point(source);
            let max_us = if self.random.chance(1, 2) { self.random.below(SECOND_US / 2) } else { 3 * SECOND_US };
            let is_restored = self.attempt(source, at, selected, max_us)?.is_ok();
            if self.random.chance(1, 8) {
                return Ok(false);
            }

            // The command may also be interrupted just before it marks the directory as finished.
            if is_restored && self.random.chance(3, 4) {
                return Ok(true);
            }
        }

        self.calmly(|disaster| disaster.restore(source, at))?;
        Ok(true)
    }

    /// Without faults, an attempt may fail only because its restore point expires meanwhile.
    pub(super) fn restore(&mut self, source: usize, at: usize) -> Checked {
        let deadline = self.clusters[source].lost_at.map_or(self.now + TIMEOUT_US, |lost_at| lost_at + LATE_MAX_US);
        loop {
            let is_last = self.now >= deadline;
            match self.attempt(source, at, At::Latest, TIMEOUT_US)? {
                Ok(()) => return Ok(()),
                Err(why) if is_last => return Err(self.stuck(at, format!("its restore fails: {why}"))),
                Err(_) => self.run_for(TICK_US)?,
            }
        }
    }

    /// The point may have expired, in which case the restore has to refuse it.
    fn pick_point(&mut self, source: usize) -> At {
        let point = self.random.pick(&self.clusters[source].points);
        let time = Timestamp::new(point.wall.get() + self.random.below(1_000).cast_signed());
        *self.random.pick(&[At::Latest, At::Point(point.seen.number), At::Time(time)])
    }

    /// Runs the command for at most `max_us`, and then crashes its machine. Returns the reason if it has not succeeded.
    fn attempt(&mut self, source: usize, at: usize, selected: At, max_us: u64) -> Checked<Result<(), String>> {
        self.log(format_args!("restore {selected:?} of cluster {source} as cluster {at}"));

        let host = self.open_host(at)?;
        let cluster = &self.clusters[at];
        let backup = Backup::new(self.connect(at), "", &self.clusters[source].id);
        let config = cluster.config.clone();
        let brokers = cluster.sim.machines.len();
        let options = RestoreOptions { brokers, is_source_gone: !cluster.is_drill, accepts_loss: false };

        let mut restored = Vec::new();
        let on_restored = |topic: &Topic, plan: &PartitionPlan, log: &RestoredLog| {
            restored.extend(checked_topic(&topic.name).map(|topic| (plan.log, topic, log.offsets.clone())));
        };
        let command = async {
            let restore = Restore::plan(backup, config, selected).await?;
            restore.run(&host, options, on_restored).await?;
            Ok::<_, RestoreError>(restore)
        };

        let result = self.execute(max_us, command)?;
        let crash = *self.random.pick(&[CrashKind::Process, CrashKind::Power { reorders_dir_entries: true }]);
        self.clusters[at].sim.machines[0].crash(crash);

        let restore = match result {
            Some(Ok(restore)) => restore,
            Some(Err(error)) => {
                self.log(format_args!("the restore fails: {error}"));
                return Ok(Err(error.to_string()));
            }
            None => return Ok(Err("it takes too long".to_owned())),
        };

        // An audit shows that the disk really has these records.
        let written = &self.clusters[source].written;
        let contents: Contents =
            restored.into_iter().map(|(log, topic, offsets)| (log, written.slice(log, topic, offsets))).collect();
        self.check_contents(source, &restore, &contents)?;
        self.clusters[at].written = Written::inherit(&contents);
        self.note_taken_identifiers(at);
        Ok(Ok(()))
    }

    fn open_host(&mut self, at: usize) -> Checked<Host> {
        let logs = self.clusters[at].sim.machines[0].open_log_dirs();
        let logs = logs.map_err(|error| self.stuck(at, format!("its log directory cannot be opened: {error}")))?;
        let cluster = &self.clusters[at];
        let config = cluster.sim.machines[0].remote_config(&cluster.config, &logs);
        let executor = Arc::new(self.commands.scheduler.clone());
        let storage = RemoteStorage::new(config, self.connect(at), executor, Arc::clone(&logs));
        Ok(Host { logs, storage, now: Timestamp::new(cluster.sim.wall()) })
    }
}
