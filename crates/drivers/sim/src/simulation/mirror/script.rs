//! The steps of the operator, which the seed selects.

use std::time::Duration;

use ottla_admin::NewTopic;
use ottla_mirror::{Error, Phase, Problem, Status};
use ottla_storage::CrashKind;

use super::super::{Anomaly, ScheduledEvent};
use super::testbed::{TaskId, WRONG_CLOCK_MS};
use super::workload::{Application, COMPACTED, INPUT, MAX_PARTITIONS, OUTPUT, TOPICS, TRIMMED};
use super::world::{DESTINATION, SOURCE};
use super::{Checked, Mirroring, NAME, SECOND_US};

/// How long a command may take without faults, in µs.
const COMMAND_MAX_US: u64 = 200 * SECOND_US;
/// The first attempts of a promotion have faults, and may be killed.
const FAULTY_ATTEMPTS: u32 = 3;
const MAX_ATTEMPTS: u32 = 12;

impl Mirroring {
    pub(super) fn run_script(&mut self) -> Checked {
        let has_faults = self.random.chance(4, 5);
        let applications = self.set_up()?;

        self.testbed.has_faults = has_faults;
        for _ in 0..self.random.between(2, 6) {
            self.testbed.run_for(self.random.below(7 * SECOND_US))?;
            self.disturb()?;
        }
        self.testbed.run_for(self.random.below(7 * SECOND_US))?;

        if self.random.chance(1, 3) {
            return self.fail_over();
        }

        applications.into_iter().for_each(|application| self.testbed.kill(application));
        if self.reader.cluster == SOURCE {
            self.stop_reader()?;
        }
        self.switch_over()
    }

    /// Starts the clusters, the applications and the mirror.
    pub(super) fn set_up(&mut self) -> Checked<Vec<TaskId>> {
        self.testbed.calm()?;
        TOPICS.into_iter().try_for_each(|topic| self.create_topic(topic))?;

        let applications = Application::ALL.map(|application| self.testbed.spawn(|world| application.run(world)));
        self.testbed.run_for(self.random.below(5 * SECOND_US))?;

        self.start_process();
        if self.settings.is_readable {
            self.start_reader();
        }
        self.testbed.run_for(SECOND_US)?;
        Ok(applications.into())
    }

    fn disturb(&mut self) -> Checked {
        let topic = *self.random.pick(&[COMPACTED, TRIMMED]);
        match self.random.below(8) {
            0..3 => self.restart_mirror(|_| Ok(()))?,
            3 => self.start_process(),
            4 if self.random.chance(1, 2) => self.recreate_topic(topic)?,
            4 => self.restart_mirror(|mirroring| mirroring.recreate_topic(topic))?,
            5 => self.add_partitions()?,
            6 => self.restart_mirror(|mirroring| mirroring.cut_power(SOURCE))?,
            _ => self.cut_power(DESTINATION)?,
        }

        if self.random.chance(1, 2) {
            self.replace_failed_copies()?;
        }
        if self.settings.is_readable && self.random.chance(2, 3) {
            self.move_reader()?;
        }
        Ok(())
    }

    pub(super) fn start_process(&mut self) {
        self.testbed.log(format_args!("start a mirror process"));
        let settings = self.settings.clone();
        let process = self.testbed.spawn(async move |world| _ = ottla_mirror::run(&*world, NAME, &settings).await);
        self.processes.push(process);
    }

    pub(super) fn kill_processes(&mut self) {
        self.testbed.log(format_args!("kill the mirror processes"));
        self.processes.drain(..).for_each(|process| self.testbed.kill(process));
    }

    /// Stops the mirror, and starts it again a while after `meanwhile`.
    fn restart_mirror(&mut self, meanwhile: impl FnOnce(&mut Self) -> Checked) -> Checked {
        self.kill_processes();
        meanwhile(self)?;

        let pause_us = *self.random.pick(&[0, SECOND_US, 4 * SECOND_US, 12 * SECOND_US]);
        self.testbed.run_for(pause_us)?;
        self.start_process();
        Ok(())
    }

    /// Makes a cluster with one node lose what it has not flushed.
    pub(super) fn cut_power(&mut self, at: usize) -> Checked {
        if self.testbed.clusters[at].machines.len() > 1 || !self.testbed.clusters[at].machines[0].is_serving() {
            return Ok(());
        }

        self.testbed.log(format_args!("cut the power of cluster {at}"));
        self.facts.has_source_lost_records |= at == SOURCE;
        let cluster = &mut self.testbed.clusters[at];
        cluster.crash_as(0, CrashKind::Power { reorders_dir_entries: false });
        cluster.queue.push(cluster.now + SECOND_US / 2, ScheduledEvent::Boot { machine: 0 });
        self.testbed.run_for(SECOND_US)?;

        // Only now, because the response to a lost commit may still have been on its way.
        self.reader.progress.borrow_mut().may_have_lost_commit |= at == SOURCE;
        Ok(())
    }

    fn create_topic(&mut self, name: &'static str) -> Checked {
        let mut topic = NewTopic::new(name).partitions(1).config("segment.ms", "500");
        if name == COMPACTED {
            let retention_ms = if self.facts.has_short_tombstones { "3000" } else { "86400000" };
            topic = topic.config("cleanup.policy", "compact").config("min.cleanable.dirty.ratio", "0");
            topic = topic.config("delete.retention.ms", retention_ms);
        } else if name == INPUT {
            // Only the hold keeps these records, for a group that never reads them.
            topic = topic.config("retention.ms", "1").config("ottla.retention.hold.groups", "absent");
        } else if name == OUTPUT {
            // Only the wrong clock finds these records expired.
            topic = topic.config("retention.ms", (WRONG_CLOCK_MS - 60_000).to_string());
        }

        for _ in 0..60 {
            let topic = topic.clone();
            self.testbed.execute(COMMAND_MAX_US, async |world| world.admin(SOURCE).create_topic(topic).await)?;
            self.testbed.run_for(SECOND_US / 5)?;
            if self.testbed.find_log(SOURCE, name, 0).is_some() {
                return Ok(());
            }
        }
        Err(self.testbed.anomaly("no-recovery", format_args!("the topic {name} is not created")))
    }

    /// Deletes by id, so that a late request does not hit the next topic.
    pub(super) fn delete_topic(&mut self, cluster: usize, name: &str) -> Checked {
        let Some(log) = self.testbed.find_log(cluster, name, 0) else { return Ok(()) };
        self.testbed.log(format_args!("delete {name} in cluster {cluster}"));

        for _ in 0..60 {
            let ids = [log.topic_id];
            self.testbed
                .execute(COMMAND_MAX_US, async move |world| world.admin(cluster).delete_topics_by_id(&ids).await)?;
            self.testbed.run_for(SECOND_US / 5)?;
            if !self.testbed.clusters[cluster].metadata.has_topic(log.topic_id) {
                return Ok(());
            }
        }
        Err(self.testbed.anomaly("no-recovery", format_args!("the topic {name} is not deleted")))
    }

    pub(super) fn recreate_topic(&mut self, name: &'static str) -> Checked {
        self.facts.recreated.insert(name);
        self.delete_topic(SOURCE, name)?;
        self.create_topic(name)
    }

    /// A request that arrives after the promotion would make the sides differ, so this has no faults.
    pub(super) fn add_partitions(&mut self) -> Checked {
        let count = *self.random.pick(&[2, MAX_PARTITIONS]);
        let had_faults = std::mem::take(&mut self.testbed.has_faults);
        self.testbed.execute(COMMAND_MAX_US, async move |world| {
            world.admin(SOURCE).limited_to(Duration::from_secs(3)).create_partitions(TRIMMED, count).await
        })?;
        self.testbed.has_faults = had_faults;
        Ok(())
    }

    pub(super) fn status(&mut self) -> Checked<Option<Status>> {
        let status = self.testbed.execute(COMMAND_MAX_US, async |world| ottla_mirror::status(world, NAME).await)?;
        Ok(status.and_then(Result::ok))
    }

    /// Follows the advice of `ottla mirror status`. Returns whether there was anything to do.
    fn replace_failed_copies(&mut self) -> Checked<bool> {
        let Some(status) = self.status()?.filter(|status| status.phase == Phase::Copying) else { return Ok(false) };
        let replaced_before = self.facts.replaced_copies;
        for problem in status.problems {
            if let Problem::Failed { topic, failure } = problem {
                self.check_failure(&topic, &failure)?;
                self.facts.replaced_copies += 1;
                self.delete_topic(DESTINATION, &topic)?;
            }
        }
        Ok(self.facts.replaced_copies > replaced_before)
    }

    /// Repeats the planned promotion until it succeeds.
    pub(super) fn switch_over(&mut self) -> Checked {
        // The applications' late requests arrive, and their open transactions time out.
        self.testbed.run_for(9 * SECOND_US)?;

        let mut last_error = None;
        for attempt in 0..MAX_ATTEMPTS {
            let max_us = self.begin_attempt(attempt)?;
            if !self.processes.iter().any(|process| self.testbed.is_running(*process)) {
                self.start_process();
            }

            let promotion = self.testbed.execute(max_us, async |world| {
                if ottla_mirror::status(world, NAME).await?.phase != Phase::Copying {
                    return ottla_mirror::force_promotion(world, NAME).await;
                }
                let standstill = ottla_mirror::await_standstill(world, NAME, Duration::from_secs(3), false).await?;
                ottla_mirror::promote(world, NAME, standstill).await
            })?;

            self.testbed
                .log(format_args!("promotion: {:?}", promotion.as_ref().map(|result| result.as_ref().map(drop))));
            match promotion {
                Some(Ok(_)) => return self.check_switch_over(),
                // A source that has lost its transaction state has transactions that never end.
                Some(Err(error)) if self.facts.has_source_lost_records && self.source_has_open_transaction()? => {
                    self.testbed.log(format_args!("give up after: {error}"));
                    return self.fail_over();
                }
                Some(Err(error)) => last_error = Some(error),
                None => {}
            }

            if self.replace_failed_copies()? {
                self.kill_processes();
                self.start_process();
            }
            self.testbed.run_for(4 * SECOND_US)?;
        }
        Err(self.no_promotion(last_error))
    }

    fn check_switch_over(&mut self) -> Checked {
        self.settle()?;
        self.check_retention()?;
        self.check_equality()?;
        if self.settings.is_readable {
            self.check_reader_continues()?;
        }
        self.delete_and_undo()
    }

    /// Loses the source, and repeats the forced promotion until it succeeds.
    pub(super) fn fail_over(&mut self) -> Checked {
        self.check_verification()?;
        self.testbed.log(format_args!("lose the source"));
        self.testbed.is_source_lost = true;

        let mut last_error = None;
        for attempt in 0..MAX_ATTEMPTS {
            let max_us = self.begin_attempt(attempt)?;
            match self.testbed.execute(max_us, async |world| ottla_mirror::force_promotion(world, NAME).await)? {
                Some(Ok(_)) => {
                    self.settle()?;
                    self.check_retention()?;
                    return self.check_failover();
                }
                Some(Err(error)) => last_error = Some(error),
                None => {}
            }
        }
        Err(self.no_promotion(last_error))
    }

    /// Compares while everything keeps running. Only a change behind the copy, which may not be noticed yet, can differ.
    fn check_verification(&mut self) -> Checked {
        if self.facts.has_source_lost_records || !self.random.chance(1, 2) {
            return Ok(());
        }

        let result = self
            .testbed
            .execute(COMMAND_MAX_US, async |world| ottla_mirror::verify(world, NAME, |_, _, _, _| {}).await)?;
        for (partition, comparison) in result.and_then(Result::ok).unwrap_or_default() {
            let topic = &*partition.topic;
            let may_differ =
                self.facts.recreated.contains(topic) || (topic == COMPACTED && self.facts.has_short_tombstones);
            if !may_differ && let Some(difference) = comparison.difference {
                return Err(self.testbed.anomaly("false-alarm", format_args!("{partition}: {difference}")));
            }
        }
        Ok(())
    }

    /// Returns after how many µs the attempt is killed.
    fn begin_attempt(&mut self, attempt: u32) -> Checked<u64> {
        if attempt >= FAULTY_ATTEMPTS {
            self.testbed.calm()?;
            return Ok(COMMAND_MAX_US);
        }

        // A planned promotion watches the source for 3 s, and then takes a moment.
        let quiet_us = if self.testbed.is_source_lost { 0 } else { 3 * SECOND_US };
        Ok(if self.random.chance(1, 2) { COMMAND_MAX_US } else { quiet_us + self.random.below(SECOND_US / 5) })
    }

    /// Lets the late requests arrive, which must not change the promoted topics.
    fn settle(&mut self) -> Checked {
        self.testbed.calm()?;
        self.testbed.run_for(9 * SECOND_US)
    }

    fn no_promotion(&self, last_error: Option<Error>) -> Anomaly {
        self.testbed.anomaly("no-recovery", format_args!("the promotion keeps failing: {last_error:?}"))
    }
}
