//! The steps of a disaster, which the seed selects.

use ottla_extension::problem::NodeProblem;
use ottla_protocol::messages::incremental_alter_configs_request::AlterableConfig;
use ottla_storage::remote::Backup;

use super::super::Machine;
use super::super::backup_requests::BACKUP_REQUEST;
use super::super::bucket::LATE_MAX_US;
use super::cluster::{Cluster, Setup};
use super::{Checked, Disaster, SECOND_US, TIMEOUT_US};

/// The number of clusters that may still be running when another one starts.
const MAX_SURVIVORS: usize = 1;

impl Disaster {
    pub(super) fn run_script(&mut self) -> Checked {
        let first = self.found(None)?;
        self.run_for(2 * SECOND_US)?;
        self.back_up_now(first)?;
        self.delete_and_undo(first)?;
        self.work()?;

        for _ in 0..self.random.between(2, 4) {
            self.strike()?;
            self.recover()?;
            self.work()?;

            if self.random.chance(1, 3) {
                self.delete_old_backup()?;
            }
        }

        self.calmly(Self::finish)
    }

    pub(super) fn work(&mut self) -> Checked {
        let us = self.random.below(3 * SECOND_US);
        self.run_for(us)
    }

    /// Adds a cluster that has not started. Unless `setup` has them, its id and its size are random.
    pub(super) fn add_cluster(&mut self, mut setup: Setup) -> usize {
        if setup.id.is_empty() {
            setup.id = self.random.uuid().to_string();
        }
        if setup.machines == 0 {
            setup.machines = *self.random.pick(&[1, 1, 1, 3]);
        }

        let at = self.clusters.len();
        self.log(format_args!("cluster {at} has {setup:?}"));

        let mut cluster = Cluster::new(setup, self.settings, &self.bucket.of_cluster(at), &mut self.random);
        cluster.sim.now = self.now;
        self.clusters.push(cluster);
        at
    }

    /// Starts a cluster on empty disks, with the id of its `predecessor` if it has one.
    pub(super) fn found(&mut self, predecessor: Option<usize>) -> Checked<usize> {
        let mut setup = Setup::default();
        if let Some(predecessor) = predecessor {
            setup.id.clone_from(&self.clusters[predecessor].id);
            setup.machines = self.clusters[predecessor].sim.machines.len();
        }

        let at = self.add_cluster(setup);
        self.start(at)?;
        Ok(at)
    }

    pub(super) fn start(&mut self, at: usize) -> Checked {
        self.log(format_args!("start cluster {at}"));
        self.clusters[at].has_started = true;
        self.await_start(at)
    }

    pub(super) fn await_start(&mut self, at: usize) -> Checked {
        self.calmly(|disaster| {
            disaster.wait_for(at, |cluster| {
                let machine = cluster.sim.machines.iter().find(|machine| !machine.is_serving())?;
                Some(format!("node {} does not start", machine.node_id()))
            })
        })
    }

    /// Loses a cluster with all of its disks. Its writes in flight still arrive.
    pub(super) fn lose(&mut self, at: usize) -> Checked {
        self.log(format_args!("lose cluster {at}"));
        self.check_latest_point(at)?;
        self.clusters[at].lost_at = Some(self.now);
        self.check_identifiers(at)
    }

    /// Loses most clusters. Some return on empty disks.
    fn strike(&mut self) -> Checked {
        for at in self.find(Cluster::is_running) {
            let is_crowded = self.find(Cluster::is_running).len() > MAX_SURVIVORS;
            if !is_crowded && self.clusters[at].has_backup && self.random.chance(1, 3) {
                continue;
            }

            self.lose(at)?;
            if !is_crowded && self.clusters[at].has_backup && self.random.chance(1, 5) {
                self.restart_empty(at)?;
            }
        }

        Ok(())
    }

    fn restart_empty(&mut self, lost: usize) -> Checked {
        let at = self.found(Some(lost))?;
        self.work()?;
        self.calmly(|disaster| {
            disaster.wait_for(at, |cluster| {
                let mut problems = cluster.sim.machines.iter().filter_map(Machine::node).flat_map(|it| it.problems());
                let is_reported = problems.any(|problem| matches!(problem, NodeProblem::BackupOverdue(_)));
                (!is_reported).then(|| "no node reports that the backup is another cluster's".to_owned())
            })
        })?;

        if self.random.chance(2, 3) { self.lose(at) } else { Ok(()) }
    }

    /// Restores one of the complete backups, mostly the newest one.
    fn recover(&mut self) -> Checked {
        let sources = self.find(is_restorable);
        let newest = *sources.last().expect("the last complete backup is never deleted");
        let source = if self.random.chance(1, 2) { newest } else { *self.random.pick(&sources) };
        if self.clusters[source].is_running() && self.random.chance(1, 4) {
            self.calmly(|disaster| disaster.expect_heartbeat(source))?;
        }

        let is_drill = self.random.chance(1, 6);
        let forgets_settings = self.random.chance(1, 2);
        let at = self.add_cluster(Setup { source: Some(source), is_drill, forgets_settings, ..Setup::default() });
        if !self.restore_with_interruptions(source, at)? {
            return self.lose(at);
        }

        self.start(at)?;

        // A drill holds no segments, so a running source may delete them.
        if !is_drill || !self.clusters[source].is_running() {
            self.audit(at)?;
            if is_drill && self.random.chance(1, 2) {
                self.promote(at)?;
            }
        }

        if !is_drill && self.random.chance(1, 2) {
            self.run_for(SECOND_US)?;
            self.back_up_now(at)?;
            if self.random.chance(1, 4) {
                self.delete_and_undo(at)?;
            }
        }

        Ok(())
    }

    /// Turns a drill into a real cluster. It holds its segments only from its first backup on.
    fn promote(&mut self, at: usize) -> Checked {
        self.log(format_args!("promote cluster {at}"));
        let cluster = &mut self.clusters[at];
        cluster.is_drill = false;

        let name = "ottla.remote.storage.read.only".to_owned();
        cluster.sim.alter_cluster_configs(
            0,
            vec![AlterableConfig { name, value: Some("false".to_owned()), ..Default::default() }],
        );

        self.back_up_now(at)
    }

    /// The restore goes ahead even so, as it does if the source is only paused.
    fn expect_heartbeat(&mut self, at: usize) -> Checked {
        self.back_up_now(at)?;

        let backup = Backup::new(self.connect(at), "", &self.clusters[at].id);
        let scheduler = self.commands.scheduler.clone();
        match self.execute(TIMEOUT_US, backup.is_cluster_running(async |ms| scheduler.sleep(ms * 1000).await))? {
            Some(Ok(true)) => Ok(()),
            other => Err(self.stuck(at, format!("it is running, but the search for its heartbeat returns {other:?}"))),
        }
    }

    pub(super) fn back_up_now(&mut self, at: usize) -> Checked {
        self.log(format_args!("back up cluster {at}"));
        let requests = &mut self.clusters[at].sim.tiering.requests;
        requests.request_backup(self.now);

        let request = requests.configs[BACKUP_REQUEST];
        self.calmly(|disaster| {
            disaster.wait_for(at, |cluster| {
                match cluster.sim.machines[0].node().and_then(|node| node.remote_storage().backup) {
                    Some(status) if status.completed_request >= request => None,
                    status => Some(format!("the backup does not fulfil request {request}: {status:?}")),
                }
            })
        })?;

        self.check_latest_point(at)
    }

    fn delete_old_backup(&mut self) -> Checked {
        let newest = self.find(is_restorable).pop();
        let is_in_use = |id: &str| self.clusters.iter().any(|other| other.id == id && other.is_running());
        let mut old = self.find(|cluster| cluster.has_backup && !is_in_use(&cluster.id));
        old.retain(|at| Some(*at) != newest);

        if old.is_empty() {
            return Ok(());
        }

        let at = *self.random.pick(&old);
        self.delete_backup(at)
    }

    /// Deletes the backup of a lost cluster. The first attempt may fail, or be interrupted.
    pub(super) fn delete_backup(&mut self, at: usize) -> Checked {
        // The command first waits for a heartbeat, which outlasts the writes in flight.
        let lost_at = self.clusters[at].lost_at.expect("only the backup of a lost cluster is deleted");
        self.run_for((lost_at + LATE_MAX_US).saturating_sub(self.now))?;
        self.check_retained_points(at)?;
        self.log(format_args!("delete the backup of cluster {at}"));
        self.clusters[at].has_backup = false;

        let backup = Backup::new(self.connect(at), "", &self.clusters[at].id);
        let max_us = self.random.below(SECOND_US / 2);
        if self.execute(max_us, backup.delete())? == Some(Ok(())) {
            return Ok(());
        }

        self.calmly(|disaster| match disaster.execute(TIMEOUT_US, backup.delete())? {
            Some(Ok(())) => Ok(()),
            other => Err(disaster.stuck(at, format!("the deletion of its backup returns {other:?}"))),
        })
    }

    /// Reads all clusters and backups once more. Then deletes the backups, which must leave nothing of them.
    fn finish(&mut self) -> Checked {
        for at in self.find(Cluster::is_running) {
            if !self.clusters[at].is_drill {
                self.audit(at)?;
            }
            self.lose(at)?;
        }

        self.run_for(LATE_MAX_US)?;
        while let remaining @ [_, ..] = &self.find(|cluster| cluster.has_backup)[..] {
            let at = *self.random.pick(remaining);
            self.delete_backup(at)?;
        }

        let points = self.clusters.iter().flat_map(|cluster| &cluster.points);
        let segments = Vec::from_iter(points.flat_map(|point| &point.segments));
        let is_garbage = |key: &&String| key.contains("/logs/") || segments.iter().any(|id| key.contains(*id));
        match self.bucket.store().objects.keys().find(is_garbage) {
            Some(key) => Err(self.stuck(self.writers[key].0, format!("{key} has outlasted all backups"))),
            None => Ok(()),
        }
    }
}

fn is_restorable(cluster: &Cluster) -> bool {
    cluster.has_backup && !cluster.points.is_empty()
}
