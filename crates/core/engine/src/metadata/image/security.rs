//! The ACLs, SCRAM credentials and client quotas in the metadata log, and their records.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::acl::{Acl, Acls, Operation, PatternType, Permission, ResourceType};
use ottla_access::quota::{QuotaEntity, Quotas};
use ottla_access::scram::{ScramCredential, ScramMechanism};
use ottla_collections::OrdMap;
use ottla_extension::access::ACCESS_HOLD;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::client_quota_record::EntityData;
use ottla_protocol::messages::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, DelegationTokenRecord, MetadataRecord,
    UserScramCredentialRecord,
};

/// The memory of an ACL, a credential or a quota in a controller's two images and their indexes, without its texts.
const ENTRY_BYTES: usize = 3584;
/// The number of copies of each text: every image has one in the entry and up to two in indexes.
const TEXT_COPIES: usize = 6;

/// A user's credentials in the order in which they were set, at most one per mechanism. Never empty.
type Credentials = Vec<ScramCredential>;

/// The cluster's ACLs, credentials and quotas. Each part is copy-on-write: clones share it until a clone modifies it.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct SecurityMetadata {
    acls: Arc<Acls>,
    users: Arc<OrdMap<String, Credentials>>,
    quotas: Arc<Quotas>,
    /// Delegation tokens by id. Ottla does not accept them, but preserves them for Apache Kafka nodes.
    tokens: Arc<OrdMap<String, DelegationTokenRecord>>,
    held_bytes: u64,
}

/// The effect of a record on the memory of an image.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SizeChange {
    removed_bytes: u64,
    added_bytes: u64,
}

impl SizeChange {
    /// Returns the net growth, which is 0 if the image shrinks.
    pub(crate) const fn growth_bytes(self) -> u64 {
        self.added_bytes.saturating_sub(self.removed_bytes)
    }
}

impl SecurityMetadata {
    /// Returns all ACLs.
    #[must_use]
    pub const fn acls(&self) -> &Arc<Acls> {
        &self.acls
    }

    /// Returns all client quotas.
    #[must_use]
    pub const fn quotas(&self) -> &Arc<Quotas> {
        &self.quotas
    }

    /// Returns a user's credential for one mechanism.
    #[must_use]
    pub fn credential(&self, user: &str, mechanism: ScramMechanism) -> Option<&ScramCredential> {
        self.credentials(user).iter().find(|credential| credential.mechanism == mechanism)
    }

    /// Returns a user's credentials, oldest first. A snapshot that Apache Kafka wrote does not preserve this order.
    #[must_use]
    pub fn credentials(&self, user: &str) -> &[ScramCredential] {
        self.users.get(user).map_or(&[], Vec::as_slice)
    }

    /// Returns whether any user has a SCRAM credential.
    #[must_use]
    pub fn has_credentials(&self) -> bool {
        !self.users.is_empty()
    }

    /// Returns whether this user has a SCRAM credential for any mechanism.
    #[must_use]
    pub fn has_user(&self, user: &str) -> bool {
        self.users.contains_key(user)
    }

    /// Returns the names of the users that have a SCRAM credential, in order.
    pub fn users(&self) -> impl Iterator<Item = &str> {
        self.users.keys().map(String::as_str)
    }

    /// Returns whether the cluster has ACLs or users, and so has restricted access.
    #[must_use]
    pub fn is_restricted(&self) -> bool {
        self.has_credentials() || !self.acls.is_empty()
    }

    /// Returns the record that a recovery or a restore must add, if revocations may be missing from this metadata.
    pub(crate) fn hold_record(&self) -> Option<MetadataRecord> {
        let record = ConfigRecord {
            resource_type: super::ResourceType::Broker.code(),
            name: ACCESS_HOLD.into(),
            value: Some("true".into()),
            ..Default::default()
        };
        self.is_restricted().then(|| record.into())
    }

    /// Mirrors [`ACCESS_HOLD`] in the ACLs, so that everything that evaluates or caches them obeys it.
    pub(super) fn set_on_hold(&mut self, is_on_hold: bool) {
        Arc::make_mut(&mut self.acls).set_on_hold(is_on_hold);
    }

    /// Returns the estimated memory of the ACLs, credentials and quotas, in bytes.
    pub(crate) const fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    /// Returns the estimated memory of the entry that `record` replaces or removes, and of the one that it adds.
    pub(crate) fn size_change(&self, record: &MetadataRecord) -> SizeChange {
        use MetadataRecord as R;

        let of_texts = |text_bytes: usize| (ENTRY_BYTES + TEXT_COPIES * text_bytes) as u64;
        let of_acl = |id| {
            let acl = self.acls.get(id);
            acl.map_or(0, |it| of_texts(it.resource_name.len() + it.principal.len() + it.host.len()))
        };

        let of_credential = |user: &str, mechanism: i8| {
            let credential = self.credentials(user).iter().find(|it| it.mechanism.code() == mechanism);
            credential.map_or(0, |it| of_texts(user.len() + it.salt.len()))
        };

        #[expect(clippy::wildcard_enum_match_arm, reason = "no other record type changes these entries")]
        match record {
            R::AccessControlEntryRecord(r) => SizeChange {
                removed_bytes: of_acl(r.id),
                added_bytes: of_texts(r.resource_name.len() + r.principal.len() + r.host.len()),
            },
            R::RemoveAccessControlEntryRecord(r) => SizeChange { removed_bytes: of_acl(r.id), added_bytes: 0 },
            R::UserScramCredentialRecord(r) => SizeChange {
                removed_bytes: of_credential(&r.name, r.mechanism),
                added_bytes: of_texts(r.name.len() + r.salt.len()),
            },
            R::RemoveUserScramCredentialRecord(r) => {
                SizeChange { removed_bytes: of_credential(&r.name, r.mechanism), added_bytes: 0 }
            }
            R::ClientQuotaRecord(r) => {
                let names = r.entity.iter().filter_map(|part| part.entity_name.as_ref());
                let bytes = of_texts(names.map(String::len).sum());
                let exists = entity_of(r).is_some_and(|entity| self.quotas.get(&entity, &r.key).is_some());
                SizeChange {
                    removed_bytes: if exists { bytes } else { 0 },
                    added_bytes: if r.remove { 0 } else { bytes },
                }
            }
            _ => SizeChange { removed_bytes: 0, added_bytes: 0 },
        }
    }

    /// Applies an ACL, credential, quota or token record. Fails on values that Ottla does not know, because skipping
    /// such a record could grant access.
    pub(super) fn replay(&mut self, record: &MetadataRecord) -> Result<(), &'static str> {
        use MetadataRecord as R;

        let change = self.size_change(record);
        #[expect(clippy::wildcard_enum_match_arm, reason = "the image handles all other record types")]
        match record {
            R::AccessControlEntryRecord(r) => {
                let acl = acl_of(r).ok_or("unknown resource type, pattern type, operation or permission")?;
                Arc::make_mut(&mut self.acls).insert(r.id, acl);
            }
            R::RemoveAccessControlEntryRecord(r) => {
                Arc::make_mut(&mut self.acls).remove(r.id);
            }
            R::UserScramCredentialRecord(r) => {
                let credential = credential_of(r).ok_or("unknown mechanism or negative iteration count")?;
                let credentials = Arc::make_mut(&mut self.users).entry(r.name.clone()).or_default();
                credentials.retain(|stored| stored.mechanism != credential.mechanism);
                credentials.push(credential);
            }
            R::RemoveUserScramCredentialRecord(r) => self.remove_credential(&r.name, r.mechanism),
            R::ClientQuotaRecord(r) => {
                let entity = entity_of(r).ok_or("unknown or repeated entity type")?;
                Arc::make_mut(&mut self.quotas).set(entity, &r.key, (!r.remove).then_some(r.value));
            }
            R::DelegationTokenRecord(r) => {
                Arc::make_mut(&mut self.tokens).insert(r.token_id.clone(), r.clone());
            }
            R::RemoveDelegationTokenRecord(r) => {
                Arc::make_mut(&mut self.tokens).remove(&r.token_id);
            }
            _ => {}
        }

        self.held_bytes = self.held_bytes + change.added_bytes - change.removed_bytes;
        Ok(())
    }

    fn remove_credential(&mut self, user: &str, mechanism: i8) {
        let users = Arc::make_mut(&mut self.users);
        let Some(credentials) = users.get_mut(user) else { return };
        credentials.retain(|stored| stored.mechanism.code() != mechanism);

        if credentials.is_empty() {
            users.remove(user);
        }
    }

    /// Appends the records that rebuild this state.
    pub(super) fn push_records(&self, records: &mut Vec<MetadataRecord>) {
        for (entity, values) in self.quotas.iter() {
            records.extend(values.iter().map(|(key, value)| quota_record(entity, key, Some(*value)).into()));
        }

        records.extend(self.acls.iter().map(|(id, acl)| acl_record(id, acl).into()));
        for (user, credentials) in self.users.iter() {
            records.extend(credentials.iter().map(|credential| credential_record(user, credential).into()));
        }
        records.extend(self.tokens.values().cloned().map(MetadataRecord::from));
    }
}

/// Converts a record to an ACL. Returns `None` if one of the record's codes is unknown or is valid only in filters.
pub(crate) fn acl_of(r: &AccessControlEntryRecord) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_code(r.resource_type)?,
        resource_name: r.resource_name.clone(),
        pattern_type: PatternType::from_code(r.pattern_type)?,
        principal: r.principal.clone(),
        host: r.host.clone(),
        operation: Operation::from_code(r.operation)?,
        permission: Permission::from_code(r.permission_type)?,
    })
}

fn acl_record(id: Uuid, acl: &Acl) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id,
        resource_type: acl.resource_type.code(),
        resource_name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type.code(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..Default::default()
    }
}

fn credential_of(r: &UserScramCredentialRecord) -> Option<ScramCredential> {
    // The keys are copied, so that they do not keep a whole batch or snapshot in memory.
    Some(ScramCredential {
        mechanism: ScramMechanism::from_code(r.mechanism)?,
        salt: r.salt.to_vec().into(),
        iterations: u32::try_from(r.iterations).ok()?,
        stored_key: r.stored_key.to_vec().into(),
        server_key: r.server_key.to_vec().into(),
    })
}

pub(crate) fn credential_record(user: &str, credential: &ScramCredential) -> UserScramCredentialRecord {
    UserScramCredentialRecord {
        name: user.into(),
        mechanism: credential.mechanism.code(),
        salt: credential.salt.clone(),
        stored_key: credential.stored_key.clone(),
        server_key: credential.server_key.clone(),
        iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
        ..Default::default()
    }
}

pub(crate) fn entity_of(r: &ClientQuotaRecord) -> Option<QuotaEntity> {
    QuotaEntity::from_parts(r.entity.iter().map(|part| (part.entity_type.as_str(), part.entity_name.clone())))
}

/// Returns the record that sets a quota, or removes it if `value` is `None`.
pub(crate) fn quota_record(entity: &QuotaEntity, key: &str, value: Option<f64>) -> ClientQuotaRecord {
    let parts = entity.parts().map(|(entity_type, name)| EntityData {
        entity_type: entity_type.into(),
        entity_name: name.to_wire(),
        ..Default::default()
    });
    ClientQuotaRecord {
        entity: parts.collect(),
        key: key.into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
        ..Default::default()
    }
}
