//! The member table of a classic group.

use alloc::boxed::Box;
use core::ops::RangeBounds;

use ottla_collections::{OrdMap, OrdSet};

use super::member::{Member, MemberKey};

/// The members in key order, with an index by member id.
///
/// The index stores only the last eight bytes of each id, so that lookups compare integers. Ids end in random digits,
/// so collisions are rare; they are resolved by comparing the full id.
#[derive(Debug, Default)]
pub(super) struct MemberTable {
    /// Boxed, because B-tree nodes have unused slots and most groups are small.
    members: OrdMap<MemberKey, Box<Member>>,
    /// The id suffix and key of each member.
    index: OrdSet<(u64, MemberKey)>,
}

fn id_suffix(id: &str) -> u64 {
    id.bytes().rev().take(8).fold(0, |suffix, byte| (suffix << 8) | u64::from(byte))
}

impl MemberTable {
    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(super) fn find(&self, id: &str) -> Option<MemberKey> {
        let suffix = id_suffix(id);
        let candidates = self.index.range((suffix, MemberKey::MIN)..=(suffix, MemberKey::MAX));
        candidates.map(|(_, key)| *key).find(|key| self.get(*key).is_some_and(|member| member.id == id))
    }

    pub(super) fn get(&self, key: MemberKey) -> Option<&Member> {
        self.members.get(&key).map(|member| &**member)
    }

    pub(super) fn get_mut(&mut self, key: MemberKey) -> Option<&mut Member> {
        self.members.get_mut(&key).map(|member| &mut **member)
    }

    pub(super) fn by_id(&self, id: &str) -> Option<&Member> {
        self.get(self.find(id)?)
    }

    /// Adds a member. Its key and its id must both be new to the table.
    pub(super) fn insert(&mut self, member: Member) {
        self.index.insert((id_suffix(&member.id), member.key));
        let before = self.members.insert(member.key, Box::new(member));
        debug_assert!(before.is_none(), "duplicate member key");
    }

    pub(super) fn remove(&mut self, key: MemberKey) -> Option<Member> {
        let member = self.members.remove(&key)?;
        self.index.remove(&(id_suffix(&member.id), key));
        Some(*member)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Member> {
        self.range(..)
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.members.values_mut().map(|member| &mut **member)
    }

    pub(super) fn range(&self, keys: impl RangeBounds<MemberKey>) -> impl Iterator<Item = &Member> {
        self.members.range(keys).map(|(_, member)| &**member)
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::{String, ToString};
    use alloc::vec::Vec;

    use ottla_protocol::messages::group_metadata_value::MemberMetadata;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Several of the member ids share their last eight bytes, so they collide in the index.
        #[test]
        fn every_member_is_found_by_id(steps in prop::collection::vec((0..12_u64, any::<bool>()), 0..60)) {
            let mut table = MemberTable::default();
            let id = |key: MemberKey| format!("{key}-same-end-{}", key % 3);
            let mut expected: OrdMap<MemberKey, String> = OrdMap::new();
            for (key, is_insert) in steps {
                if is_insert && !expected.contains_key(&key) {
                    table.insert(Member::load(key, "", MemberMetadata { member_id: id(key), ..Default::default() }));
                    expected.insert(key, id(key));
                } else {
                    prop_assert_eq!(table.remove(key).map(|member| member.id), expected.remove(&key));
                }
                for key in 0..12 {
                    prop_assert_eq!(table.find(&id(key)), expected.get(&key).map(|_| key));
                }
                prop_assert!(table.iter().map(|member| member.id.to_string()).eq(expected.values().cloned().collect::<Vec<_>>()));
                prop_assert_eq!(table.len(), expected.len());
            }
        }
    }
}
