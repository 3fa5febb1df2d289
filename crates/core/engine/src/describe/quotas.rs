//! DescribeClientQuotas (KIP-546).

use alloc::format;

use ottla_access::quota::{EntityName, QuotaEntity};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_client_quotas_request::DescribeClientQuotasRequest;
use ottla_protocol::messages::describe_client_quotas_response::{
    DescribeClientQuotasResponse, EntityData, EntryData, ValueData,
};

use super::View;
use crate::api::{Api as _, ApiError};

const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

/// The entity types that a matching entity must have, each with the required name. `None` matches any name.
type Filter<'a> = OrdMap<&'a str, Option<EntityName>>;

/// Returns the quotas of the entities that match the request's filter.
pub(super) fn describe(view: View<'_>, request: &DescribeClientQuotasRequest) -> DescribeClientQuotasResponse {
    let mut filter = match read_filter(request) {
        Ok(filter) => filter,
        Err(error) => return request.error_response(view.request.version, &error),
    };

    let quotas = view.image.security.quotas();
    if let Some(ip) = filter.get_mut(QuotaEntity::IP) {
        *ip = quotas.as_stored(QuotaEntity { ip: ip.take(), ..QuotaEntity::default() }).ip;
    }

    let is_selected = |entity: &QuotaEntity| {
        let matching = entity.parts().filter(|(entity_type, name)| {
            filter.get(entity_type).is_some_and(|required| required.as_ref().is_none_or(|required| required == *name))
        });
        matching.count() == filter.len() && (!request.strict || entity.parts().count() == filter.len())
    };

    let selected = quotas.iter().filter(|(entity, _)| is_selected(entity));
    let entries = selected.map(|(entity, values)| {
        let parts = entity.parts().map(|(entity_type, name)| EntityData {
            entity_type: entity_type.into(),
            entity_name: name.to_wire(),
            ..Default::default()
        });

        let values = values.iter().map(|(key, &value)| ValueData { key: key.clone(), value, ..Default::default() });
        EntryData { entity: parts.collect(), values: values.collect(), ..Default::default() }
    });
    DescribeClientQuotasResponse { entries: Some(entries.collect()), ..Default::default() }
}

fn read_filter(request: &DescribeClientQuotasRequest) -> Result<Filter<'_>, ApiError> {
    let invalid = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let mut filter = Filter::new();
    for component in &request.components {
        let entity_type = component.entity_type.as_str();
        if entity_type.is_empty() {
            return invalid("The entity type must not be empty.");
        }
        if ![QuotaEntity::USER, QuotaEntity::CLIENT_ID, QuotaEntity::IP].contains(&entity_type) {
            let message = format!("Unsupported entity type {entity_type}: use user, client-id or ip.");
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }

        let name = match (component.match_type, &component.r#match) {
            (MATCH_EXACT, Some(name)) => Some(EntityName::Named(name.clone())),
            (MATCH_DEFAULT, None) => Some(EntityName::Default),
            (MATCH_ANY, None) => None,
            _ => return invalid("The match type must be 0 with a name, or 1 or 2 without a name."),
        };
        if filter.insert(entity_type, name).is_some() {
            return invalid("Each entity type must appear at most once in the filter.");
        }
    }

    if filter.contains_key(QuotaEntity::IP) && filter.len() > 1 {
        return invalid("Invalid entity filter component combination: ip cannot be combined with user or client-id.");
    }

    Ok(filter)
}
