// Written by `cargo xtask codegen` from Apache Kafka's message definitions. Do not edit.

//! `FeatureLevelRecord`: versions 0.

#[allow(unused_imports, reason = "not every message has every type")]
use super::prelude::*;

/// `FeatureLevelRecord`.
#[derive(Debug, Clone, PartialEq)]
pub struct FeatureLevelRecord {
    /// `Name`: string, versions 0.
    pub name: String,
    /// `FeatureLevel`: i16, versions 0.
    pub feature_level: i16,
    /// Tagged fields that the definitions do not name.
    pub unknown_tagged_fields: UnknownTags,
}

impl Default for FeatureLevelRecord {
    fn default() -> Self {
        Self { name: String::new(), feature_level: 0, unknown_tagged_fields: UnknownTags::NONE }
    }
}

impl Message for FeatureLevelRecord {
    const NAME: &'static str = "FeatureLevelRecord";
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
        m.name = r.string(true)?;
        m.feature_level = r.i16()?;
        r.unknown_tags(&mut m.unknown_tagged_fields)?;
        Ok(m)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(&version) {
            return Err(EncodeError::Version { message: Self::NAME, version });
        }
        w.string(true, &self.name)?;
        w.i16(self.feature_level);
        w.unknown_tags(&self.unknown_tagged_fields)?;
        Ok(())
    }
}
