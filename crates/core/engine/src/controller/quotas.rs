//! AlterClientQuotas (KIP-546, KIP-612).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_access::quota::{EntityName, QuotaEntity, QuotaKey, Quotas};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_client_quotas_request::{AlterClientQuotasRequest, EntryData, OpData};
use ottla_protocol::messages::alter_client_quotas_response::{self as response, AlterClientQuotasResponse};

use super::Controller;
use super::configs::outcome_to_wire;
use crate::api::ApiError;
use crate::metadata::MetadataCause;
use crate::metadata::image::quota_record;

impl Controller {
    /// Handles AlterClientQuotas. Entities succeed or fail independently; the changes to one entity are atomic.
    pub(super) fn alter_quotas(
        &mut self,
        request: &AlterClientQuotasRequest,
        cause: &MetadataCause,
    ) -> AlterClientQuotasResponse {
        let mut by_entity: OrdMap<OrdSet<(&String, &Option<String>)>, Vec<&EntryData>> = OrdMap::new();
        for entry in &request.entries {
            let parts = entry.entity.iter().map(|part| (&part.entity_type, &part.entity_name));
            by_entity.entry(parts.collect()).or_default().push(entry);
        }

        let entries = by_entity.into_iter().map(|(parts, entries)| {
            let (error_code, error_message) = outcome_to_wire(match entries[..] {
                [entry] => self.alter_entity(entry, request.validate_only, cause),
                _ => Err(invalid("Each entity must appear at most once.".into())),
            });

            let entity = parts.into_iter().map(|(entity_type, name)| response::EntityData {
                entity_type: entity_type.clone(),
                entity_name: name.clone(),
                ..Default::default()
            });
            response::EntryData { error_code, error_message, entity: entity.collect(), ..Default::default() }
        });
        AlterClientQuotasResponse { entries: entries.collect(), ..Default::default() }
    }

    fn alter_entity(&mut self, entry: &EntryData, validate_only: bool, cause: &MetadataCause) -> Result<(), ApiError> {
        let entity = self.image.security.quotas().as_stored(read_entity(entry)?);
        let mut keys = OrdSet::new();
        let mut records = Vec::new();
        for op in &entry.ops {
            if !keys.insert(&op.key) {
                return Err(invalid(format!("Duplicate quota key {}.", op.key)));
            }

            // A removal is not validated, so that any quota that Apache Kafka stored can be removed.
            let value = if op.remove { None } else { Some(check_quota(&entity, op)?) };
            if self.image.security.quotas().get(&entity, &op.key) != value {
                records.push(quota_record(&entity, &op.key, value).into());
            }
        }

        self.check_record_limit(records.len())?;
        self.admit_security_records(&records, cause)?;

        if !validate_only {
            for record in records {
                self.emit(record);
            }
        }

        Ok(())
    }
}

fn read_entity(entry: &EntryData) -> Result<QuotaEntity, ApiError> {
    let parts = entry.entity.iter().map(|part| (part.entity_type.as_str(), part.entity_name.clone()));
    let is_valid = |entity: &QuotaEntity| entity.ip.is_some() != (entity.user.is_some() || entity.client_id.is_some());
    let entity = QuotaEntity::from_parts(parts).filter(is_valid);
    if entry.entity.iter().any(|part| part.entity_name.as_deref() == Some("")) {
        return Err(invalid("An entity name must not be empty. The default entity has a null name.".into()));
    }

    let message = "Invalid quota entity combination: use a user, a client-id, a user and a client-id, or an ip.";
    entity.ok_or_else(|| invalid(message.into()))
}

fn check_quota(entity: &QuotaEntity, op: &OpData) -> Result<f64, ApiError> {
    let &OpData { key: ref name, value, .. } = op;
    let applies = |key: &&QuotaKey| (**key == QuotaKey::ConnectionCreationRate) == entity.ip.is_some();
    let Some(key) = QuotaKey::ALL.iter().filter(applies).find(|key| key.name() == name) else {
        let names: Vec<_> = QuotaKey::ALL.iter().filter(applies).map(|key| key.name()).collect();
        return Err(invalid(format!("Invalid quota key {name} for {entity}: use {}.", names.join(", "))));
    };

    let is_integer_up_to = |max: f64| value % 1.0 == 0.0 && value <= max;
    let (is_valid, expected) = match key {
        QuotaKey::ProducerByteRate | QuotaKey::ConsumerByteRate => {
            (is_integer_up_to(i64::MAX as f64), "64-bit integer")
        }
        QuotaKey::ConnectionCreationRate => (is_integer_up_to(i32::MAX.into()), "32-bit integer"),
        QuotaKey::RequestPercentage | QuotaKey::ControllerMutationRate => (value.is_finite(), "number"),
    };

    if !is_valid || value <= 0.0 {
        return Err(invalid(format!("The quota {name} must be a positive {expected}.")));
    }

    check_address(entity)?;
    Ok(value)
}

/// Rejects host names, and IP addresses written in a form that would never match a client's address.
fn check_address(entity: &QuotaEntity) -> Result<(), ApiError> {
    let Some(EntityName::Named(name)) = &entity.ip else { return Ok(()) };
    let mut trial = Quotas::default();
    trial.set(entity.clone(), QuotaKey::ConnectionCreationRate.name(), Some(1.0));

    match name.parse::<IpAddr>() {
        Ok(address) if trial.for_ip(address).is_some() => Ok(()),
        Ok(address) => Err(invalid(format!("Write the address {name} as {}.", address.to_canonical()))),
        Err(_) => Err(invalid(format!("{name} is not a valid IP address. Host names are not resolved."))),
    }
}

fn invalid(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}
