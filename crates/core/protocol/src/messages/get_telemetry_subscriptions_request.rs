// Written by `cargo xtask codegen` from Apache Kafka's message definitions. Do not edit.

//! `GetTelemetrySubscriptionsRequest`: versions 0.

#[allow(unused_imports, reason = "not every message has every type")]
use super::prelude::*;

/// `GetTelemetrySubscriptionsRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct GetTelemetrySubscriptionsRequest {
    /// `ClientInstanceId`: uuid, versions 0.
    pub client_instance_id: Uuid,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for GetTelemetrySubscriptionsRequest {
    fn default() -> Self {
        Self { client_instance_id: Uuid::ZERO, unknown_tagged_fields: UnknownTags::NONE }
    }
}

impl Message for GetTelemetrySubscriptionsRequest {
    const NAME: &'static str = "GetTelemetrySubscriptionsRequest";
    const VERSIONS: RangeInclusive<i16> = 0..=0;
    fn is_flexible(version: i16) -> bool {
        let _ = version;
        true
    }
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(DecodeError::Version { message: Self::NAME, version });
        }
        let mut m = Self::default();
        m.client_instance_id = r.uuid()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(EncodeError::Version { message: Self::NAME, version });
        }
        w.uuid(self.client_instance_id);
        w.unknown_tags(&self.unknown_tagged_fields)?;
        Ok(())
    }
}
