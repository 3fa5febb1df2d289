//! UpdateFeatures: changes the cluster's finalized feature levels (KIP-584, KIP-778, KIP-1022).
//!
//! An update is rejected if:
//!
//! - a broker or controller does not support the level;
//! - it is marked as an upgrade but lowers the level, or as a downgrade but raises it;
//! - it downgrades `kraft.version`, or downgrades `metadata.version` across a metadata format change;
//! - it upgrades `kraft.version` before the leader has every voter's directory id.
//!
//! If any update is rejected, the whole request fails with `INVALID_UPDATE_VERSION` and nothing is applied. A
//! `kraft.version` upgrade is applied through Raft control records.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::update_features_request::{FeatureUpdateKey, UpdateFeaturesRequest};
use ottla_protocol::messages::update_features_response::{UpdatableFeatureResult, UpdateFeaturesResponse};
use ottla_protocol::messages::voters_record::Voter;
use ottla_protocol::messages::{FeatureLevelRecord, MetadataRecord};

use super::{Controller, Operation};
use crate::api::truncate_message;
use crate::metadata::{FEATURES, KRAFT_VERSION, METADATA, METADATA_FORMAT_CHANGES};

/// The last response version with per-feature results. Later versions have only a top-level error.
const LAST_VERSION_WITH_RESULTS: i16 = 1;

/// The upgrade type of a feature update, with Kafka's wire values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum UpgradeType {
    Upgrade = 1,
    /// A downgrade that keeps all metadata.
    SafeDowngrade = 2,
    /// A downgrade that may lose metadata. Neither Apache Kafka nor Ottla performs lossy downgrades.
    UnsafeDowngrade = 3,
}

impl UpgradeType {
    fn of(update: &FeatureUpdateKey, version: i16) -> Option<Self> {
        match (version, update.upgrade_type) {
            (0, _) if update.allow_downgrade => Some(Self::SafeDowngrade),
            (0, _) | (_, 1) => Some(Self::Upgrade),
            (_, 2) => Some(Self::SafeDowngrade),
            (_, 3) => Some(Self::UnsafeDowngrade),
            _ => None,
        }
    }
}

impl Controller {
    /// Handles UpdateFeatures. With `validate_only`, checks the updates without applying them.
    pub(super) fn update_features(
        &mut self,
        request: &UpdateFeaturesRequest,
        version: i16,
        operation: Operation,
        voters: Result<Vec<Voter>, String>,
    ) -> UpdateFeaturesResponse {
        let check = |update| self.check_update(update, UpgradeType::of(update, version), operation, &voters);
        let outcome: Result<Vec<Option<FeatureLevelRecord>>, String> =
            request.feature_updates.iter().map(check).collect();
        let failure = match outcome {
            Ok(_) if request.validate_only => None,
            Ok(records) => {
                let upgrades_kraft = request.feature_updates.iter().any(|update| {
                    update.feature == KRAFT_VERSION && update.max_version_level > operation.kraft_version
                });
                self.voters_for_log = if upgrades_kraft { voters.ok() } else { None };
                self.write_feature_levels(records.into_iter().flatten());
                None
            }
            Err(reason) => Some(truncate_message(format!(
                "The update failed for all features since the following feature had an error: {reason}"
            ))),
        };

        let error_code = if failure.is_some() { ErrorCode::InvalidUpdateVersion } else { ErrorCode::None }.code();
        let result = |update: &FeatureUpdateKey| UpdatableFeatureResult {
            feature: update.feature.clone(),
            error_code,
            error_message: failure.clone(),
            ..Default::default()
        };

        let results = if version <= LAST_VERSION_WITH_RESULTS {
            request.feature_updates.iter().map(result).collect()
        } else {
            Vec::new()
        };
        UpdateFeaturesResponse { error_code, error_message: failure, results, ..Default::default() }
    }

    fn write_feature_levels(&mut self, records: impl Iterator<Item = FeatureLevelRecord>) {
        let had_eligible_replicas = self.has_eligible_leader_replicas();
        for record in records {
            self.emit(MetadataRecord::from(record));
        }

        if !had_eligible_replicas {
            self.ensure_cluster_min_insync_replicas();
        }
    }

    /// Validates an update and returns its metadata record, or `None` if it needs no record.
    fn check_update(
        &self,
        update: &FeatureUpdateKey,
        upgrade_type: Option<UpgradeType>,
        operation: Operation,
        voters: &Result<Vec<Voter>, String>,
    ) -> Result<Option<FeatureLevelRecord>, String> {
        let name = update.feature.as_str();
        let level = update.max_version_level;
        let invalid = |reason: &str| format!("Invalid update version {level} for feature {name}. {reason}");
        let upgrade_type =
            upgrade_type.ok_or_else(|| invalid("The controller does not support the given upgrade type."))?;
        let current = if name == KRAFT_VERSION { operation.kraft_version } else { self.image.feature_level(name) };

        if level < 0 {
            return Err(invalid("A feature version cannot be less than 0."));
        }

        self.check_support(name, level).map_err(|reason| invalid(&reason))?;
        if level < current && upgrade_type == UpgradeType::Upgrade {
            let reason = "Can't downgrade the version of this feature without setting the upgrade type to either safe \
                 or unsafe downgrade.";
            return Err(invalid(reason));
        }

        if level > current && upgrade_type != UpgradeType::Upgrade {
            return Err(invalid("Can't downgrade to a newer version."));
        }
        if level == current {
            return Ok(None);
        }

        if name == KRAFT_VERSION {
            if upgrade_type != UpgradeType::Upgrade {
                return Err(invalid("Can't downgrade the version of this feature."));
            }
            return voters.as_ref().map(|_| None).map_err(|reason| invalid(reason));
        }

        if name == METADATA.name
            && METADATA_FORMAT_CHANGES.iter().any(|changed| (level + 1..=current).contains(changed))
        {
            let reason = match upgrade_type {
                UpgradeType::UnsafeDowngrade => "Unsafe metadata downgrade is not supported in this version.",
                UpgradeType::Upgrade | UpgradeType::SafeDowngrade => {
                    "Refusing to perform the requested downgrade because it might delete metadata information."
                }
            };
            return Err(format!("Unsupported {name} downgrade from {current} to {level}. {reason}"));
        }

        Ok(Some(FeatureLevelRecord { name: name.into(), feature_level: level, ..Default::default() }))
    }

    /// Checks that this node and all registered brokers and controllers support the feature level.
    fn check_support(&self, name: &str, level: i16) -> Result<(), String> {
        let local_range =
            FEATURES.iter().find(|feature| feature.name == name).map(|feature| (feature.min, feature.max));
        check_range(&format!("Local controller {}", self.node()), local_range, level)?;

        for (node, broker) in &self.image.brokers {
            check_range(&format!("Broker {node}"), broker.features.get(name).copied(), level)?;
        }

        for (node, controller) in self.image.controllers.iter().filter(|(node, _)| **node != self.node()) {
            let feature = controller.features.iter().find(|feature| feature.name == name);
            let range = feature.map(|feature| (feature.min_supported_version, feature.max_supported_version));
            check_range(&format!("Controller {node}"), range, level)?;
        }

        Ok(())
    }
}

/// Checks that `level` is within a node's supported range. A node that does not list the feature supports only level 0.
fn check_range(node_name: &str, range: Option<(i16, i16)>, level: i16) -> Result<(), String> {
    let (min, max) = range.unwrap_or((0, 0));
    if (min..=max).contains(&level) {
        return Ok(());
    }

    let detail = if max == 0 {
        "does not support this feature.".to_string()
    } else {
        format!("only supports versions {min}-{max}")
    };
    Err(format!("{node_name} {detail}"))
}
