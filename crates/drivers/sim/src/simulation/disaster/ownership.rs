//! Checks every write when it reaches the store (`foreign-write`).

use bytes::Bytes;

use super::{Anomaly, Checked, Disaster};

impl Disaster {
    pub(super) fn apply_writes(&mut self) -> Checked {
        loop {
            let Some(write) = self.bucket.store().pop_due(self.now) else { return Ok(()) };
            let verb = if write.content.is_some() { "writes" } else { "deletes" };
            self.log(format_args!("cluster {} {verb} {}", write.cluster, write.key));

            if let Some(why) = self.find_objection(write.cluster, &write.key, write.content.as_ref()) {
                let detail = format!("it {verb} {}, {why}", write.key);
                return Err(self.locate(write.cluster, Anomaly { name: "foreign-write", detail }));
            }

            if write.content.is_some() {
                self.writers.insert(write.key.clone(), (write.cluster, self.now));
                self.clusters[write.cluster].has_backup |= write.key == self.entry_key(write.cluster, 1);
            }

            self.bucket.store().apply(write);
        }
    }

    pub(super) fn entry_key(&self, at: usize, number: u64) -> String {
        format!("ottla/{}/catalog/{number:020}", self.clusters[at].id)
    }

    /// Returns why the cluster `at` may not write `new` to an object, or delete the object if that is `None`.
    fn find_objection(&self, at: usize, key: &str, new: Option<&Bytes>) -> Option<String> {
        if self.clusters[at].is_drill {
            return Some("but it is a drill".to_owned());
        }

        let store = self.bucket.store();
        let dir = format!("ottla/{}/", self.clusters[at].id);
        match key.strip_prefix(&dir) {
            // These objects only test the permissions.
            Some(name) if name.starts_with("checks/") => return None,
            Some(_) => {
                let owner = store.below(&format!("{dir}catalog")).next().map_or(at, |(key, _)| self.writers[key].0);
                if owner != at {
                    return Some(format!("which is in the backup of cluster {owner}"));
                }
            }
            None if key.starts_with("ottla/") => return Some("which is below another cluster id".to_owned()),
            None => {}
        }

        let old = store.objects.get(key)?;
        let (writer, _) = self.writers[key];
        if self.ancestry(at).all(|ancestor| ancestor != writer) {
            return Some(format!("which cluster {writer} has written"));
        }
        if let Some(new) = new {
            return (new != old && !key.ends_with("/heartbeat")).then(|| "which has other bytes".to_owned());
        }

        (0..self.clusters.len()).find_map(|other| {
            let point = self.retained_points(other).find(|point| point.segments.iter().any(|id| key.contains(id)))?;
            Some(format!("which {:?} of cluster {other} needs", point.seen))
        })
    }
}
