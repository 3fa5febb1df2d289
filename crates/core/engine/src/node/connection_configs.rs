//! The dynamic configs that the driver applies: TLS, SASL and the connection limits (KIP-226).
//!
//! Only a node's own driver can tell whether a keystore is usable. As in Kafka, a broker therefore validates a change
//! to its own configs before it forwards the request to the controller. So does a controller that a client asks
//! directly. The same holds for `cordoned.log.dirs`, because only a broker knows the paths of its log directories.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;

use super::{Io, Node};
use crate::api::{self, ApiError};
use crate::config::cordoned::{self, CORDONED_LOG_DIRS};
use crate::config::{ConfigMap, DYNAMIC_SECURITY, Layers, is_connection_property};
use crate::controller::{BrokerUpdate, broker_updates};
use crate::interface::controller::Requester;
use crate::interface::effect::{Effect, Effects, SecurityChange};
use crate::interface::input::{Request, RequestId};
use crate::metadata::{self, ConfigResource};

/// What the node has sent to its driver.
#[derive(Debug, Default)]
pub(super) struct ConnectionConfigs {
    announced: Option<ConfigMap>,
    /// The requests that wait for the result of an [`Effect::CheckConfigs`].
    checking: OrdMap<RequestId, (Box<Request>, Requester)>,
}

impl ConnectionConfigs {
    /// Passes the committed overrides to the driver, unless it has them already.
    pub(super) fn announce(&mut self, overrides: ConfigMap, effects: &mut Effects) {
        if self.announced.as_ref() != Some(&overrides) {
            effects.push(Effect::SecurityChanged(SecurityChange::Configs(overrides.clone())));
            self.announced = Some(overrides);
        }
    }
}

impl Node {
    /// Returns a client's request if it can go to the controller at once. Otherwise parks or rejects it.
    pub(super) fn check_configs(
        &mut self,
        request: Box<Request>,
        from: Requester,
        io: &mut Io<'_>,
    ) -> Option<Box<Request>> {
        let updates = broker_updates(&request.body, self.metadata.image(), &self.static_config);
        let checked = updates.iter().try_for_each(|update| self.check_cordoned(update));
        match checked.and_then(|()| self.overrides_after(&updates).map_err(invalid_request)) {
            Ok(None) => return Some(request),
            Ok(Some(overrides)) => {
                io.effects.push(Effect::CheckConfigs(request.id, overrides, Arc::clone(&request.origin)));
                self.connection_configs.checking.insert(request.id, (request, from));
            }
            Err(error) => self.reject_configs(&request, &error, io),
        }

        None
    }

    /// Returns the parked request if it can go to the controller. Otherwise rejects it.
    pub(super) fn on_configs_checked(
        &mut self,
        id: RequestId,
        result: Result<(), String>,
        io: &mut Io<'_>,
    ) -> Option<(Box<Request>, Requester)> {
        let (request, from) = self.connection_configs.checking.remove(&id).expect("the driver reports each check once");
        result
            .map_err(|message| self.reject_configs(&request, &invalid_request(message), io))
            .ok()
            .map(|()| (request, from))
    }

    /// Any node may uncordon a directory, so that this works while its broker is down (KIP-1066).
    fn check_cordoned(&self, BrokerUpdate { resource, overrides, .. }: &BrokerUpdate) -> Result<(), ApiError> {
        let before = self.metadata.image().configs.get(resource).get(CORDONED_LOG_DIRS);
        let Some(after) = overrides.get(CORDONED_LOG_DIRS).filter(|after| Some(*after) != before) else {
            return Ok(());
        };

        let config = &self.static_config;
        if config.is_broker && *resource == ConfigResource::broker(config.node_id) {
            let checked = cordoned::check(after, &config.log_dirs);
            return checked.map_err(|message| invalid_request(format!("{CORDONED_LOG_DIRS}: {message}")));
        }

        let was_listed = |entry| before.is_some_and(|before| cordoned::entries(before).any(|old| old == entry));
        if cordoned::entries(after).all(was_listed) {
            return Ok(());
        }

        let message =
            format!("Only broker {} can add to its {CORDONED_LOG_DIRS}; send the request there.", resource.name);
        Err(ApiError::new(ErrorCode::InvalidConfig, message))
    }

    /// Returns the overrides that this node would have after `updates`, or `None` if there is nothing to check.
    fn overrides_after(&self, updates: &[BrokerUpdate]) -> Result<Option<ConfigMap>, String> {
        let config = &*self.static_config;
        let image = self.metadata.image();
        let mut layers = metadata::layers(image, config);

        let mut is_affected = false;
        for BrokerUpdate { resource, overrides, touched } in updates {
            let mut touched = touched.iter().filter(|name| is_connection_property(name)).peekable();
            let is_own = *resource == ConfigResource::broker(config.node_id);
            let applies_here = is_own || *resource == ConfigResource::cluster();
            is_affected |= applies_here && touched.peek().is_some();

            // Any broker may delete an override, so that it can be removed while its own broker is down.
            for name in touched.filter(|name| overrides.contains_key(*name)) {
                if !applies_here {
                    let own = config.node_id;
                    let other = &resource.name;
                    return Err(format!("Unexpected broker id, expected {own}, but received {other}."));
                }

                if !config.security.is_dynamic {
                    return Err(format!("{name} cannot be updated dynamically, because {DYNAMIC_SECURITY} is false."));
                }

                config.check_listener_prefix(name).map_err(|error| format!("{name}: {}", error.message))?;
            }

            if is_own {
                layers = Layers { broker: overrides, ..layers };
            } else if applies_here {
                layers = Layers { cluster: overrides, ..layers };
            }
        }

        Ok((is_affected && config.security.is_dynamic).then(|| config.connection_overrides(layers)))
    }

    fn reject_configs(&mut self, request: &Request, error: &ApiError, io: &mut Io<'_>) {
        let response = api::error_response(&request.body, request.version, error);
        self.broker(io).1.respond(request.id, response.expect("an API with a route has a descriptor"));
    }
}

fn invalid_request(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}
