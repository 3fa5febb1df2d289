//! A set of ACLs, indexed so that the cost of a decision does not grow with the number of unrelated ACLs.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Uuid;

use super::patterns::Patterns;
use super::{Acl, AclFilter, HostPattern, PatternFilter, PatternType, ResourceType, WILDCARD_PRINCIPAL};

/// An ACL with its id and its parsed host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    id: Uuid,
    pub(super) acl: Arc<Acl>,
    pub(super) host: HostPattern,
}

/// The ACLs that name one principal.
pub(super) type Entries = Patterns<Vec<Entry>>;

/// All ACLs of a cluster, each with the id of its metadata record.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Acls {
    by_id: BTreeMap<Uuid, Arc<Acl>>,
    /// Indexed by principal first, so that a decision never searches the ACLs of other principals.
    by_principal: BTreeMap<Arc<str>, Arc<Entries>>,
    /// The number of ACLs on each resource pattern.
    counts: Patterns<usize>,
    is_on_hold: bool,
}

impl Acls {
    /// Adds an ACL, replacing any ACL with the same id.
    pub fn insert(&mut self, id: Uuid, acl: Acl) {
        self.remove(id);

        let acl = Arc::new(acl);
        let entry = Entry { id, acl: acl.clone(), host: HostPattern::parse(&acl.host) };
        let own = Arc::make_mut(self.by_principal.entry(acl.principal.as_str().into()).or_default());

        // Keep the entries sorted by id. If several ACLs match, a node then reports the same one whether it replayed
        // the log or loaded a snapshot.
        own.update(&acl, |entries| entries.insert(entries.partition_point(|other| other.id < id), entry));
        self.counts.update(&acl, |count| *count += 1);
        self.by_id.insert(id, acl);
    }

    /// Removes an ACL. Returns `None` if the id is unknown.
    pub fn remove(&mut self, id: Uuid) -> Option<Arc<Acl>> {
        let acl = self.by_id.remove(&id)?;
        let principal = acl.principal.as_str();
        let own = Arc::make_mut(self.by_principal.get_mut(principal).expect("`insert` adds an ACL to every index"));
        own.update(&acl, |entries| entries.retain(|entry| entry.id != id));

        if own.is_empty() {
            self.by_principal.remove(principal);
        }

        self.counts.update(&acl, |count| *count -= 1);
        Some(acl)
    }

    /// Returns whether the ACLs await an operator's review, because revocations may have been undone. Until then they
    /// grant [next to nothing](super::Decision::OnHold).
    #[must_use]
    pub const fn is_on_hold(&self) -> bool {
        self.is_on_hold
    }

    /// Begins or ends the [hold](Self::is_on_hold).
    pub const fn set_on_hold(&mut self, is_on_hold: bool) {
        self.is_on_hold = is_on_hold;
    }

    /// Returns the ACL with this id.
    #[must_use]
    pub fn get(&self, id: Uuid) -> Option<&Acl> {
        self.by_id.get(&id).map(|acl| &**acl)
    }

    /// Returns whether an equal ACL exists.
    #[must_use]
    pub fn contains(&self, acl: &Acl) -> bool {
        let own = self.by_principal.get(acl.principal.as_str());
        let entries = own.and_then(|own| own.get(acl.resource_type, acl.pattern_type, &acl.resource_name));
        entries.into_iter().flatten().any(|entry| *entry.acl == *acl)
    }

    /// Returns all ACLs in id order.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &Acl)> {
        self.by_id.iter().map(|(id, acl)| (*id, &**acl))
    }

    /// Returns the ACLs that `filter` selects, in id order. If it names a principal and a pattern, no others are visited.
    pub fn selected_by<'a>(&'a self, filter: &AclFilter) -> impl Iterator<Item = (Uuid, &'a Acl)> {
        let indexed = self.entries_for(filter);
        let scanned = indexed.is_none().then(|| self.iter());

        let indexed = indexed.into_iter().flatten().map(|entry| (entry.id, &*entry.acl));
        indexed.chain(scanned.into_iter().flatten()).filter(|(_, acl)| filter.matches(acl))
    }

    /// Returns `None` unless `filter` names a principal and a pattern.
    fn entries_for(&self, filter: &AclFilter) -> Option<&[Entry]> {
        let pattern_type = match filter.pattern {
            PatternFilter::Literal => PatternType::Literal,
            PatternFilter::Prefixed => PatternType::Prefixed,
            PatternFilter::Any | PatternFilter::Match => return None,
        };
        let resource_type = filter.resource_type?;
        let name = filter.resource_name.as_deref()?;

        let own = self.by_principal.get(filter.principal.as_deref()?);
        Some(own.and_then(|own| own.get(resource_type, pattern_type, name)).map_or(&[], Vec::as_slice))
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

    /// Returns the ACLs that apply to a principal, each with its parsed host. No other ACLs are visited.
    pub fn applying_to(&self, principal: &str) -> impl Iterator<Item = (&Acl, HostPattern)> {
        self.of_principal(principal).flat_map(Patterns::values).flatten().map(|entry| (&*entry.acl, entry.host))
    }

    /// Returns a principal's own ACLs, and then those for `User:*`.
    pub(super) fn of_principal<'a>(&'a self, principal: &str) -> impl Iterator<Item = &'a Entries> + use<'a> {
        [principal, WILDCARD_PRINCIPAL].map(|it| self.by_principal.get(it)).into_iter().flatten().map(|it| &**it)
    }

    /// Returns whether an ACL of any principal matches a resource.
    pub(super) fn protects(&self, resource_type: ResourceType, name: &str) -> bool {
        self.counts.matching(resource_type, name).next().is_some()
    }
}

/// Assigns sequential ids to the ACLs, for callers that do not know the real ids.
impl FromIterator<Acl> for Acls {
    fn from_iter<I: IntoIterator<Item = Acl>>(acls: I) -> Self {
        let mut all = Self::default();
        (1..).zip(acls).for_each(|(id, acl)| all.insert(Uuid::from_u128(id), acl));
        all
    }
}
