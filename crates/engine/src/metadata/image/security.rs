//! Tracks the ACLs, credentials and quotas in the metadata log, which Ottla does not enforce yet.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_protocol::messages::{ClientQuotaRecord, MetadataRecord};

/// The cluster's ACLs, credentials and quotas, as a map from id to a description for the operator. A node stops if the
/// map has any entries, because ignoring them would be unsafe.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SecurityMetadata(BTreeMap<String, String>);

impl SecurityMetadata {
    /// Returns the description of the first entry and the number of entries, or `None` if there are none.
    pub(in crate::metadata) fn first_with_count(&self) -> Option<(&str, usize)> {
        self.0.first_key_value().map(|(_, description)| (description.as_str(), self.0.len()))
    }

    /// Applies a record. Returns false if it is not an ACL, credential or quota record.
    pub(super) fn replay(&mut self, record: &MetadataRecord) -> bool {
        use MetadataRecord as R;
        #[expect(clippy::wildcard_enum_match_arm, reason = "the image handles all other record types")]
        match record {
            R::AccessControlEntryRecord(r) => {
                let description = format!("an ACL for {} on {}", r.principal, r.resource_name);
                self.0.insert(format!("rule {}", r.id), description);
            }
            R::RemoveAccessControlEntryRecord(r) => self.remove(&format!("rule {}", r.id)),
            R::UserScramCredentialRecord(r) => {
                self.0.insert(credential(&r.name, r.mechanism), format!("a SCRAM credential for {}", r.name));
            }
            R::RemoveUserScramCredentialRecord(r) => self.remove(&credential(&r.name, r.mechanism)),
            R::DelegationTokenRecord(r) => {
                self.0.insert(format!("token {}", r.token_id), format!("a delegation token owned by {}", r.owner));
            }
            R::RemoveDelegationTokenRecord(r) => self.remove(&format!("token {}", r.token_id)),
            R::ClientQuotaRecord(r) => {
                let quota = quota(r);
                if r.remove {
                    self.remove(&quota);
                } else {
                    self.0.insert(quota.clone(), quota);
                }
            }
            _ => return false,
        }
        true
    }

    fn remove(&mut self, id: &str) {
        self.0.remove(id);
    }
}

fn credential(user: &str, mechanism: i8) -> String {
    format!("credential {mechanism} {user}")
}

fn quota(r: &ClientQuotaRecord) -> String {
    let name = |name: &Option<String>| name.clone().unwrap_or_else(|| "<default>".to_string());
    let mut entities: Vec<_> = r.entity.iter().map(|e| format!("{} {}", e.entity_type, name(&e.entity_name))).collect();
    entities.sort_unstable();
    format!("a {} quota for {}", r.key, entities.join(" and "))
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Uuid;
    use ottla_protocol::messages::client_quota_record::EntityData;
    use ottla_protocol::messages::{
        AccessControlEntryRecord, DelegationTokenRecord, NoOpRecord, RemoveAccessControlEntryRecord,
        RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
    };

    use super::*;

    #[test]
    fn removal_records_clear_entries() {
        let entity =
            EntityData { entity_type: "client-id".into(), entity_name: Some("billing".into()), ..Default::default() };
        let quota = ClientQuotaRecord {
            entity: Vec::from([entity]),
            key: "producer_byte_rate".into(),
            value: 1e5,
            ..Default::default()
        };
        let id = Uuid::from_u128(7);
        let (rule, user, token) = ("orders".to_string(), "ann".to_string(), "t".to_string());
        let pairs: [(MetadataRecord, MetadataRecord, &str); 4] = [
            (
                quota.clone().into(),
                ClientQuotaRecord { remove: true, value: 0.0, ..quota }.into(),
                "a producer_byte_rate quota for client-id billing",
            ),
            (
                AccessControlEntryRecord {
                    id,
                    resource_name: rule,
                    principal: "User:ann".into(),
                    ..Default::default()
                }
                .into(),
                RemoveAccessControlEntryRecord { id, ..Default::default() }.into(),
                "an ACL for User:ann on orders",
            ),
            (
                UserScramCredentialRecord { name: user.clone(), mechanism: 1, ..Default::default() }.into(),
                RemoveUserScramCredentialRecord { name: user, mechanism: 1, ..Default::default() }.into(),
                "a SCRAM credential for ann",
            ),
            (
                DelegationTokenRecord { token_id: token.clone(), owner: "User:ann".into(), ..Default::default() }
                    .into(),
                RemoveDelegationTokenRecord { token_id: token, ..Default::default() }.into(),
                "a delegation token owned by User:ann",
            ),
        ];
        let mut security = SecurityMetadata::default();
        for (set, remove, description) in &pairs {
            assert!(security.replay(set) && security.replay(set));
            assert_eq!(security.first_with_count(), Some((*description, 1)));
            assert!(security.replay(remove));
            assert_eq!(security.first_with_count(), None);
        }
        assert!(!security.replay(&NoOpRecord::default().into()));
    }
}
