//! A set of ACLs, indexed so that the cost of a decision does not grow with the number of unrelated ACLs.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_protocol::ids::Uuid;

use super::{Acl, HostPattern, PatternType, ResourceType, WILDCARD, WILDCARD_PRINCIPAL};

/// An ACL with its id and its parsed host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    id: Uuid,
    pub(super) acl: Arc<Acl>,
    pub(super) host: HostPattern,
}

/// The ACLs of one resource pattern, by principal. Never empty.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Entries(BTreeMap<Arc<str>, Vec<Entry>>);

impl Entries {
    /// Returns the entries for a principal, including those for every principal.
    pub(super) fn of_principal<'a>(&'a self, principal: &str) -> impl Iterator<Item = &'a Entry> + use<'a> {
        self.0.get(principal).into_iter().chain(self.0.get(WILDCARD_PRINCIPAL)).flatten()
    }
}

type ByName = BTreeMap<Arc<str>, Arc<Entries>>;

/// All ACLs of a cluster, each with the id of its metadata record.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Acls {
    by_id: BTreeMap<Uuid, Arc<Acl>>,
    by_resource: BTreeMap<(ResourceType, PatternType), ByName>,
    /// The ids of each principal's ACLs.
    by_principal: BTreeMap<Arc<str>, Arc<BTreeMap<Uuid, Entry>>>,
}

impl Acls {
    /// Adds an ACL, replacing any ACL with the same id.
    pub fn insert(&mut self, id: Uuid, acl: Acl) {
        self.remove(id);
        let (acl, principal) = (Arc::new(acl.clone()), Arc::<str>::from(acl.principal));
        let entry = Entry { id, acl: acl.clone(), host: HostPattern::parse(&acl.host) };
        Arc::make_mut(self.by_principal.entry(principal.clone()).or_default()).insert(id, entry.clone());
        let by_name = self.by_resource.entry((acl.resource_type, acl.pattern_type)).or_default();
        let entries = Arc::make_mut(by_name.entry(acl.resource_name.as_str().into()).or_default());
        // Keep the id order, so that the deciding ACL does not depend on whether a node loaded a snapshot.
        let entries = entries.0.entry(principal).or_default();
        entries.insert(entries.partition_point(|other| other.id < id), entry);
        self.by_id.insert(id, acl);
    }

    /// Removes an ACL. Returns `None` if the id is unknown.
    pub fn remove(&mut self, id: Uuid) -> Option<Arc<Acl>> {
        const INDEXED: &str = "`insert` adds an ACL to every index";
        let acl = self.by_id.remove(&id)?;
        let (principal, name, kind) = (&*acl.principal, &*acl.resource_name, (acl.resource_type, acl.pattern_type));
        let own = Arc::make_mut(self.by_principal.get_mut(principal).expect(INDEXED));
        own.remove(&id);
        if own.is_empty() {
            self.by_principal.remove(principal);
        }
        let by_name = self.by_resource.get_mut(&kind).expect(INDEXED);
        let Entries(by_principal) = Arc::make_mut(by_name.get_mut(name).expect(INDEXED));
        let entries = by_principal.get_mut(principal).expect(INDEXED);
        entries.retain(|entry| entry.id != id);
        if entries.is_empty() {
            by_principal.remove(principal);
        }
        if by_principal.is_empty() {
            by_name.remove(name);
        }
        if by_name.is_empty() {
            self.by_resource.remove(&kind);
        }
        Some(acl)
    }

    /// Returns the ACL with this id.
    #[must_use]
    pub fn get(&self, id: Uuid) -> Option<&Acl> {
        self.by_id.get(&id).map(|acl| &**acl)
    }

    /// Returns whether an equal ACL exists.
    #[must_use]
    pub fn contains(&self, acl: &Acl) -> bool {
        let entries = self.at(acl.resource_type, acl.pattern_type, &acl.resource_name);
        entries.is_some_and(|entries| entries.of_principal(&acl.principal).any(|entry| *entry.acl == *acl))
    }

    /// Returns all ACLs in id order.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &Acl)> {
        self.by_id.iter().map(|(id, acl)| (*id, &**acl))
    }

    /// Returns the number of ACLs.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether there are no ACLs.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    fn at(&self, resource_type: ResourceType, pattern_type: PatternType, name: &str) -> Option<&Entries> {
        self.by_resource.get(&(resource_type, pattern_type))?.get(name).map(|entries| &**entries)
    }

    /// Returns the entries for a principal on all resources, including those for every principal.
    pub(super) fn of_principal<'a>(&'a self, principal: &str) -> impl Iterator<Item = &'a Entry> + use<'a> {
        let both = self.by_principal.get(principal).into_iter().chain(self.by_principal.get(WILDCARD_PRINCIPAL));
        both.flat_map(|entries| entries.values())
    }

    /// Returns the ACLs of each pattern that matches a resource, from the most specific pattern to the wildcard.
    pub(super) fn matching<'a>(&'a self, resource_type: ResourceType, name: &str) -> impl Iterator<Item = &'a Entries> {
        let literal = move |name| self.at(resource_type, PatternType::Literal, name);
        literal(name).into_iter().chain(self.prefixes_of(resource_type, name)).chain(literal(WILDCARD))
    }

    /// Returns the ACLs of each prefix of `name`, longest first.
    pub(super) fn prefixes_of<'a>(&'a self, kind: ResourceType, name: &str) -> impl Iterator<Item = &'a Entries> {
        let prefixed = self.by_resource.get(&(kind, PatternType::Prefixed));
        let mut upper = Bound::Included(name);
        core::iter::from_fn(move || {
            loop {
                let (candidate, entries) = prefixed?.range::<str, _>((Bound::Unbounded, upper)).next_back()?;
                let common = candidate.chars().zip(name.chars()).take_while(|(one, other)| one == other);
                let common = &name[..common.map(|(it, _)| it.len_utf8()).sum()];
                if common.len() == candidate.len() {
                    upper = Bound::Excluded(common);
                    return Some(&**entries);
                }
                // A prefix of `name` that sorts before the candidate is also a prefix of what the two have in common.
                upper = Bound::Included(common);
            }
        })
    }
}

/// Numbers the ACLs in order, for callers that do not know their ids.
impl FromIterator<Acl> for Acls {
    fn from_iter<I: IntoIterator<Item = Acl>>(acls: I) -> Self {
        let mut all = Self::default();
        (1..).zip(acls).for_each(|(id, acl)| all.insert(Uuid::from_u128(id), acl));
        all
    }
}
