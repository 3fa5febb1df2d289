//! Client quotas (KIP-546).

use futures_util::future::BoxFuture;
use ottla_access::quota::{QuotaEntity, QuotaKey, Quotas};
use ottla_client_core::Target;
use ottla_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_protocol::messages::{AlterClientQuotasRequest, DescribeClientQuotasRequest};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::omitted;

impl Admin {
    /// Returns the quotas of all users, client ids and IP addresses. Omits entities of any other type.
    ///
    /// # Errors
    /// CLUSTER_AUTHORIZATION_FAILED without permission to describe the cluster's configuration.
    pub fn describe_quotas(&self) -> BoxFuture<'_, Result<Quotas>> {
        Box::pin(async move {
            let operation = self.operation("describing quotas");
            let attempt = |_| async move {
                // A filter that is empty and not strict matches every entity.
                let response = operation.call(Target::Any, DescribeClientQuotasRequest::default()).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                let mut quotas = Quotas::default();
                for entry in response.entries.unwrap_or_default() {
                    let parts = entry.entity.iter().map(|it| (it.entity_type.as_str(), it.entity_name.clone()));
                    let Some(entity) = QuotaEntity::from_parts(parts) else { continue };
                    entry.values.iter().for_each(|it| quotas.set(entity.clone(), &it.key, Some(it.value)));
                }

                Ok(quotas)
            };
            operation.retry(attempt).await
        })
    }

    /// Sets quotas of an entity, and removes those whose value is `None`. Its other quotas do not change.
    ///
    /// # Errors
    /// INVALID_REQUEST if a key does not apply to the entity, or a value is out of range.
    pub async fn alter_quotas(&self, entity: &QuotaEntity, changes: &[(QuotaKey, Option<f64>)]) -> Result<()> {
        self.send_quota_changes(entry(entity, changes), false).await
    }

    /// Checks whether [`Self::alter_quotas`] would succeed, without changing anything.
    ///
    /// # Errors
    /// As for [`Self::alter_quotas`].
    pub async fn validate_quotas(&self, entity: &QuotaEntity, changes: &[(QuotaKey, Option<f64>)]) -> Result<()> {
        self.send_quota_changes(entry(entity, changes), true).await
    }

    fn send_quota_changes(&self, entry: EntryData, validate_only: bool) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("changing quotas");
            let request = &AlterClientQuotasRequest { entries: vec![entry], validate_only, ..Default::default() };
            let attempt = |_| async move {
                let result = operation.call(Target::Any, request.clone()).await?.entries.pop().ok_or_else(omitted)?;
                Error::check(result.error_code, result.error_message.as_deref())
            };
            operation.retry(attempt).await
        })
    }
}

fn entry(entity: &QuotaEntity, changes: &[(QuotaKey, Option<f64>)]) -> EntryData {
    let parts = entity.parts().map(|(entity_type, name)| EntityData {
        entity_type: entity_type.into(),
        entity_name: name.to_wire(),
        ..Default::default()
    });

    let ops = changes.iter().map(|(key, value)| OpData {
        key: key.name().into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
        ..Default::default()
    });
    EntryData { entity: parts.collect(), ops: ops.collect(), ..Default::default() }
}
