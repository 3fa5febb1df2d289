//! Deletes a promoted topic, and brings it back from the destination's backup. It must still equal the source's.

use std::sync::Arc;

use ottla_engine::config::NodeConfig;
use ottla_protocol::ids::TopicId;
use ottla_restore::topic::TopicRestore;
use ottla_restore::{At, Backup};

use super::super::executor::at_once;
use super::workload::{INPUT, TRIMMED};
use super::world::DESTINATION;
use super::{Checked, Mirroring, SECOND_US};

impl Mirroring {
    /// Does nothing unless the destination has a backup.
    pub(super) fn delete_and_undo(&mut self) -> Checked {
        let Some(bucket) = self.testbed.bucket.clone() else { return Ok(()) };
        let name = *self.random.pick(&[INPUT, TRIMMED]);
        let log = self.testbed.find_log(DESTINATION, name, 0).expect("the topic equals the source's");
        self.delete_topic(DESTINATION, name)?;

        let properties = self.testbed.clusters[DESTINATION].machines[0].properties(&self.testbed.ids[DESTINATION]);
        let config = NodeConfig::from_properties(properties).expect("the settings are valid");
        let backup = Backup::new(Arc::new(bucket), "", &config.cluster_id);
        let plan = self.await_backup(&backup, &config, name, log.topic_id)?;

        self.testbed.log(format_args!("undo the deletion of {name}"));
        let restore = self.testbed.execute(200 * SECOND_US, async move |world| {
            world.transport.restore_topic(DESTINATION, &config.cluster_id, name, &plan).await
        })?;
        if !matches!(restore, Some(Ok(_))) {
            return Err(self.testbed.anomaly("no-recovery", format_args!("the undo of {name} fails: {restore:?}")));
        }

        self.testbed.run_for(SECOND_US)?;
        self.check_equality()
    }

    fn await_backup(&mut self, backup: &Backup, config: &NodeConfig, name: &str, id: TopicId) -> Checked<TopicRestore> {
        let is_complete =
            |plan: &TopicRestore| plan.deletion.is_some() && plan.check_complete().is_ok() && !plan.may_lack_offsets();

        for _ in 0..120 {
            self.testbed.run_for(SECOND_US)?;
            if let Ok(plan) = at_once(TopicRestore::plan(backup, config, name, Some(id), At::Latest))
                && is_complete(&plan)
            {
                return Ok(plan);
            }
        }
        Err(self.testbed.anomaly("no-recovery", format_args!("the backup does not get the deletion of {name}")))
    }
}
