//! Changes the nodes of a cluster and its feature levels.

use futures_util::future::BoxFuture;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::add_raft_voter_request::Listener;
use ottla_protocol::messages::update_features_request::FeatureUpdateKey;
use ottla_protocol::messages::{
    AddRaftVoterRequest, RemoveRaftVoterRequest, UnregisterBrokerRequest, UpdateFeaturesRequest,
};

use crate::admin::Admin;
use crate::error::{Error, Result};

/// The listener on which the other voters reach a controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControllerListener {
    /// A name from `controller.listener.names`.
    pub name: String,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: u16,
}

/// A new level for a feature (KIP-584).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeatureUpdate {
    /// Such as `metadata.version`.
    pub feature: String,
    /// The new level. 0 disables the feature.
    pub level: i16,
    /// Whether the level may be lower than the current one. The controller rejects a downgrade that loses metadata.
    pub is_downgrade: bool,
}

impl Admin {
    /// Removes a broker's registration. Its replicas stay assigned to it.
    ///
    /// # Errors
    /// BROKER_ID_NOT_REGISTERED if there is no such broker.
    pub fn unregister_broker(&self, broker: NodeId) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("unregistering the broker");
            let send = |target| async move {
                let request = UnregisterBrokerRequest { broker_id: broker.get(), ..Default::default() };
                let response = operation.call(target, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())
            };
            operation.change_once(ErrorCode::BrokerIdNotRegistered, send).await
        })
    }

    /// Makes an observer of the metadata quorum a voter, once it has caught up (KIP-853). Only Ottla's controllers know
    /// the `listener` themselves.
    ///
    /// # Errors
    /// DUPLICATE_VOTER if the node is a voter, and UNSUPPORTED_VERSION if the quorum is static.
    pub fn add_voter<'a>(
        &'a self,
        node: NodeId,
        directory: Uuid,
        listener: Option<&'a ControllerListener>,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("adding the voter");
            let send = |target| async move {
                let listeners = listener.cloned().map(|listener| Listener {
                    name: listener.name,
                    host: listener.host,
                    port: listener.port,
                    ..Default::default()
                });

                let request = AddRaftVoterRequest {
                    cluster_id: None,
                    timeout_ms: operation.timeout_ms(),
                    voter_id: node.get(),
                    voter_directory_id: directory,
                    listeners: Vec::from_iter(listeners),
                    ..Default::default()
                };

                let response = operation.call(target, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())
            };
            operation.change_once(ErrorCode::DuplicateVoter, send).await
        })
    }

    /// Removes a voter from the metadata quorum (KIP-853).
    ///
    /// # Errors
    /// VOTER_NOT_FOUND if there is no such voter, and UNSUPPORTED_VERSION if the quorum is static.
    pub fn remove_voter(&self, node: NodeId, directory: Uuid) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("removing the voter");
            let send = |target| async move {
                let voter_id = node.get();
                let request = RemoveRaftVoterRequest {
                    cluster_id: None,
                    voter_id,
                    voter_directory_id: directory,
                    ..Default::default()
                };

                let response = operation.call(target, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())
            };
            operation.change_once(ErrorCode::VoterNotFound, send).await
        })
    }

    /// Changes the finalized levels of features or, with `validate_only`, checks whether that would succeed.
    ///
    /// # Errors
    /// INVALID_UPDATE_VERSION if a node does not support a level, or the change would lose metadata.
    pub fn update_features<'a>(
        &'a self,
        updates: &'a [FeatureUpdate],
        validate_only: bool,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            const UPGRADE: i8 = 1;
            const SAFE_DOWNGRADE: i8 = 2;

            let operation = self.operation("changing feature levels");
            let send = |target| async move {
                let updates = updates.iter().map(|update| FeatureUpdateKey {
                    feature: update.feature.clone(),
                    max_version_level: update.level,
                    upgrade_type: if update.is_downgrade { SAFE_DOWNGRADE } else { UPGRADE },
                    ..Default::default()
                });

                let timeout_ms = operation.timeout_ms();
                let request = UpdateFeaturesRequest {
                    timeout_ms,
                    feature_updates: updates.collect(),
                    validate_only,
                    ..Default::default()
                };

                let response = operation.call(target, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;
                response.results.iter().try_for_each(|it| Error::check(it.error_code, it.error_message.as_deref()))
            };
            operation.on_controller(send).await
        })
    }
}
