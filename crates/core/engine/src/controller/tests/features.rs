//! Tests for UpdateFeatures, as sent by `kafka-features`.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::update_features_request::{FeatureUpdateKey, UpdateFeaturesRequest};
use ottla_protocol::messages::update_features_response::UpdateFeaturesResponse;
use ottla_protocol::messages::{BrokerRegistrationRequest, IncrementalAlterConfigsRequest, MetadataRecord};

use super::cluster::Cluster;
use crate::metadata::image::ResourceType;

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;

fn request(updates: &[(&str, i16)], upgrade_type: i8) -> UpdateFeaturesRequest {
    let update = |(name, level): &(&str, i16)| FeatureUpdateKey {
        feature: (*name).into(),
        max_version_level: *level,
        upgrade_type,
        ..Default::default()
    };
    UpdateFeaturesRequest { feature_updates: updates.iter().map(update).collect(), ..Default::default() }
}

fn update_features(cluster: &mut Cluster, version: i16, request: UpdateFeaturesRequest) -> UpdateFeaturesResponse {
    cluster.node.call(version, request)
}

/// Sends an update and returns the reason for its rejection, or an empty string on success.
fn rejection_reason(cluster: &mut Cluster, name: &str, level: i16, upgrade_type: i8) -> String {
    let response = update_features(cluster, 2, request(&[(name, level)], upgrade_type));
    let message = response.error_message.unwrap_or_default();
    let code = if message.is_empty() { ErrorCode::None } else { ErrorCode::InvalidUpdateVersion };
    assert_eq!(response.error_code, code.code());
    message.rsplit_once(". ").map_or(message.clone(), |(_, reason)| reason.into())
}

/// Returns the feature levels written since the last call.
fn written(cluster: &mut Cluster) -> Vec<(String, i16)> {
    let records = cluster.take_records().into_iter().flatten();
    let level = |record| match record {
        MetadataRecord::FeatureLevelRecord(record) => (record.name, record.feature_level),
        other => panic!("{other:?}"),
    };
    records.map(level).collect()
}

#[test]
fn feature_can_be_downgraded_and_upgraded() {
    let mut cluster = Cluster::new(&[2]);
    assert_eq!(rejection_reason(&mut cluster, "group.version", 0, SAFE_DOWNGRADE), "");
    assert_eq!(cluster.node.image().feature_level("group.version"), 0);
    assert_eq!(rejection_reason(&mut cluster, "group.version", 1, UPGRADE), "");
    assert_eq!(written(&mut cluster), [("group.version".into(), 0), ("group.version".into(), 1)]);
    assert_eq!(rejection_reason(&mut cluster, "group.version", 1, UPGRADE), "", "the level is unchanged");
    assert_eq!(written(&mut cluster), []);
}

#[test]
fn invalid_levels_are_rejected_with_a_reason() {
    let mut cluster = Cluster::new(&[2]);
    for (name, level, upgrade_type, reason) in [
        ("group.version", 9, UPGRADE, "Local controller 1 only supports versions 0-1"),
        ("of.nobody", 1, UPGRADE, "Local controller 1 does not support this feature."),
        ("group.version", -1, SAFE_DOWNGRADE, "A feature version cannot be less than 0."),
        ("group.version", 1, 0, "The controller does not support the given upgrade type."),
        ("metadata.version", 32, 3, "Unsafe metadata downgrade is not supported in this version."),
        // A new Ottla quorum starts at `kraft.version` 1.
        ("kraft.version", 0, SAFE_DOWNGRADE, "Can't downgrade the version of this feature."),
    ] {
        assert_eq!(rejection_reason(&mut cluster, name, level, upgrade_type), reason);
    }
    let reason = rejection_reason(&mut cluster, "share.version", 1, UPGRADE);
    assert!(reason.starts_with("Can't downgrade the version of this feature without"), "{reason}");
    assert_eq!(written(&mut cluster), []);
}

#[test]
fn every_broker_must_support_a_level() {
    let mut cluster = Cluster::new(&[]);
    assert_eq!(rejection_reason(&mut cluster, "share.version", 0, SAFE_DOWNGRADE), "");
    let mut registration = Cluster::registration(2, 7);
    registration.features.retain(|feature| feature.name != "share.version");
    assert_eq!(cluster.register(BrokerRegistrationRequest { ..registration }).error_code, 0);
    assert_eq!(rejection_reason(&mut cluster, "share.version", 1, UPGRADE), "Broker 2 does not support this feature.");
}

#[test]
fn one_invalid_update_fails_the_whole_request() {
    let mut cluster = Cluster::new(&[]);
    let updates = request(&[("group.version", 0), ("share.version", 9)], SAFE_DOWNGRADE);
    let response = update_features(&mut cluster, 1, updates);
    let codes: Vec<_> = response.results.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [ErrorCode::InvalidUpdateVersion.code(); 2]);
    assert_eq!(written(&mut cluster), []);
}

#[test]
fn a_dry_run_changes_nothing() {
    let mut cluster = Cluster::new(&[]);
    let updates = request(&[("group.version", 0)], SAFE_DOWNGRADE);
    let response = update_features(&mut cluster, 2, UpdateFeaturesRequest { validate_only: true, ..updates });
    assert_eq!(response.error_code, 0);
    assert_eq!(written(&mut cluster), []);
}

#[test]
fn version_0_uses_the_allow_downgrade_field() {
    let mut cluster = Cluster::new(&[]);
    let mut down = request(&[("group.version", 0)], UPGRADE);
    assert_eq!(update_features(&mut cluster, 0, down.clone()).error_code, ErrorCode::InvalidUpdateVersion.code());
    down.feature_updates[0].allow_downgrade = true;
    assert_eq!(update_features(&mut cluster, 0, down).error_code, 0);
    assert_eq!(written(&mut cluster), [("group.version".into(), 0)]);
}

#[test]
fn enabling_elr_removes_every_override_of_min_insync_replicas() {
    const ELR: &str = "eligible.leader.replicas.version";
    const KEY: &str = "min.insync.replicas";
    let mut cluster = Cluster::new(&[2]);
    assert_eq!(rejection_reason(&mut cluster, ELR, 0, SAFE_DOWNGRADE), "");
    let set = |broker: &str| AlterConfigsResource {
        resource_type: ResourceType::Broker.code(),
        resource_name: broker.into(),
        configs: [AlterableConfig { name: KEY.into(), value: Some("2".into()), ..Default::default() }].into(),
        ..Default::default()
    };
    cluster.request(IncrementalAlterConfigsRequest { resources: ["1", "2"].map(set).into(), ..Default::default() });
    let configured = |cluster: &Cluster| -> Vec<String> {
        let configs = cluster.node.image().configs.iter();
        configs.filter(|(_, values)| values.contains_key(KEY)).map(|(resource, _)| resource.name.clone()).collect()
    };
    assert_eq!(configured(&cluster), ["", "1", "2"]);
    assert_eq!(rejection_reason(&mut cluster, ELR, 1, UPGRADE), "");
    assert_eq!(configured(&cluster), [""]);
}
