//! Decides what the clients of the destination can do with the copies, and with the names of the source's topics.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::topic::restore::MIRROR_ACCESS;
use ottla_extension::mirror::Access;

use super::Copier;
use super::obstacles::Task;
use crate::error::Error;
use crate::homes::{Residents, find_old_readers};
use crate::metadata::Metadata;
use crate::reserved;

impl Copier<'_> {
    /// Makes the copies readable whose groups have just got their offsets. Any earlier, a consumer would start at its
    /// `auto.offset.reset`.
    pub(super) fn expose(&mut self, topics: OrdSet<Arc<str>>, residents: &Residents) {
        if !self.state.settings.is_readable {
            return;
        }

        let mut old_readers = find_old_readers(&self.state, residents);
        for name in topics {
            if let Some(reason) = old_readers.remove(&name) {
                self.note::<()>(Task::Expose(name), Err(Error::blocked(reason)));
            } else if let Some(topic) = self.state.topics.get_mut(&name).filter(|topic| !topic.is_exposed) {
                topic.is_exposed = true;
                self.save_soon();
            }
        }
    }

    /// Tells the brokers which copies are readable, and which of those have failed. The state must have been saved.
    pub(super) async fn apply_access(&mut self) {
        let mut changes = OrdMap::new();
        for (name, topic) in &self.state.topics {
            let access = topic.access();
            let is_applied = self.accesses.get(name).copied().unwrap_or_default() == access;
            if access != Access::Hidden && !is_applied && self.copies.topic_id(name) == topic.copy_id {
                changes.insert(Arc::clone(name), vec![(MIRROR_ACCESS.to_owned(), Some(access.name().to_owned()))]);
            }
        }

        for (name, result) in self.writer.client().alter_configs(changes).await {
            if self.note(Task::Expose(Arc::clone(&name)), result).is_some() {
                self.accesses.insert(Arc::clone(&name), self.state.topics[&name].access());
            }
        }
    }

    /// Keeps a producer that moves too early from creating a topic whose consumers are still in the source.
    pub(super) async fn reserve_names(&mut self, source: &Metadata) {
        let topics = source.topics.iter().filter(|topic| !topic.is_internal);
        let names = reserved::to_config(topics.map(|topic| &*topic.name));
        if self.reserved_names.as_ref() == Some(&names) {
            return;
        }

        let result = reserved::write(&self.writer, names.clone()).await;
        self.reserved_names = self.note(Task::Reserve, result).map(|()| names);
    }
}
