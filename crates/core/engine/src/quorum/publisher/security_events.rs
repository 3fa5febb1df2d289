//! The audit events of ACL, credential and quota records. They contain no secrets.

use alloc::string::ToString as _;
use alloc::sync::Arc;

use ottla_access::scram::ScramMechanism;
use ottla_protocol::messages::MetadataRecord;

use crate::metadata::MetadataEventKind;
use crate::metadata::image::{SecurityMetadata, acl_of, entity_of};

/// Returns the event for a record that is about to be applied to `before`, or `None` for other types of record.
#[expect(clippy::wildcard_enum_match_arm, reason = "other record types are not about security")]
pub(super) fn security_event(record: &MetadataRecord, before: &SecurityMetadata) -> Option<MetadataEventKind> {
    Some(match record {
        MetadataRecord::AccessControlEntryRecord(r) => MetadataEventKind::AclCreated(Arc::new(acl_of(r)?)),
        MetadataRecord::RemoveAccessControlEntryRecord(r) => {
            MetadataEventKind::AclDeleted(Arc::new(before.acls().get(r.id)?.clone()))
        }
        MetadataRecord::UserScramCredentialRecord(r) => {
            let mechanism = ScramMechanism::from_code(r.mechanism)?;
            MetadataEventKind::CredentialSet { user: r.name.clone(), mechanism }
        }
        MetadataRecord::RemoveUserScramCredentialRecord(r) => {
            let mechanism = ScramMechanism::from_code(r.mechanism)?;
            MetadataEventKind::CredentialDeleted { user: r.name.clone(), mechanism }
        }
        MetadataRecord::ClientQuotaRecord(r) => {
            let entity = entity_of(r)?;
            let old = before.quotas().get(&entity, &r.key);
            let new = (!r.remove).then_some(r.value);
            MetadataEventKind::QuotaChanged { entity: entity.to_string(), key: r.key.clone(), old, new }
        }
        _ => return None,
    })
}
