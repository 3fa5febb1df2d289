//! IncrementalAlterConfigs for `BROKER_LOGGER` resources (KIP-412).
//!
//! Log levels are neither persisted nor forwarded, so they can be changed while the cluster has no controller.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::mem::take;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use ottla_protocol::messages::{IncrementalAlterConfigsResponse, RequestBody};

use super::{Io, Node};
use crate::api::ApiError;
use crate::interface::event::{Caller, LogLevel, Logger, Loggers};
use crate::interface::input::Request;
use crate::metadata::ResourceType;

impl Node {
    /// Serves the logger resources of a request. Returns the request with its other resources, if it has any.
    pub(super) fn alter_loggers(&mut self, mut request: Box<Request>, io: &mut Io<'_>) -> Option<Box<Request>> {
        let is_logger = |resource: &AlterConfigsResource| resource.resource_type == ResourceType::BrokerLogger.code();
        let RequestBody::IncrementalAlterConfigs(body) = &mut request.body else { return Some(request) };
        if !body.resources.iter().any(is_logger) {
            return Some(request);
        }
        let (resources, others): (Vec<_>, Vec<_>) =
            take(&mut body.resources).into_iter().enumerate().partition(|(_, resource)| is_logger(resource));
        body.resources.extend(others.into_iter().map(|(_, resource)| resource));
        let is_complete = body.resources.is_empty();
        let validate_only = body.validate_only;

        let node = self.config.node_id;
        let loggers = io.observer.loggers();
        let known = loggers.map(Loggers::list).unwrap_or_default();
        let duplicates = duplicates(resources.iter().map(|(_, resource)| &*resource.resource_name));
        let results = resources.iter().map(|(position, resource)| {
            let levels = if duplicates.contains(&*resource.resource_name) {
                Err(invalid_request("Each resource must appear at most once.".into()))
            } else {
                validate(resource, node, &known)
            };
            if let (Ok(levels), Some(loggers), false) = (&levels, loggers, validate_only) {
                loggers.set_levels(levels, &Caller::from_request(&request).to_string());
            }

            (*position, result(resource, &levels.err().unwrap_or_else(|| ErrorCode::None.into())))
        });
        self.requests.keep_logger_results(request.id, results.collect());
        if is_complete {
            self.broker(io).1.respond(request.id, IncrementalAlterConfigsResponse::default().into());
        }
        (!is_complete).then_some(request)
    }
}

/// Returns the new level of each target, if all the changes are valid.
fn validate<'a>(
    resource: &AlterConfigsResource,
    node: NodeId,
    known: &'a [Logger],
) -> Result<Vec<(&'a str, Option<LogLevel>)>, ApiError> {
    let AlterConfigsResource { resource_name: name, configs, .. } = resource;
    if !duplicates(configs.iter().map(|config| &*config.name)).is_empty() {
        return Err(invalid_request("Error due to duplicate config keys".into()));
    }
    if *name != node.to_string() {
        return Err(invalid_request(format!("Unexpected node id. Expected {node}, but received {name}")));
    }

    let mut levels: Vec<(&Logger, Option<LogLevel>)> = Vec::new();
    for config in configs {
        let (logger, level) = read_change(config, known)?;
        if let Some((other, _)) = levels.iter().find(|(it, other)| it.target == logger.target && *other != level) {
            let message =
                format!("{} and {} are names of one logger, so they need the same level", other.name, logger.name);
            return Err(invalid_config(message));
        }

        levels.push((logger, level));
    }

    Ok(levels.into_iter().map(|(logger, level)| (&*logger.target, level)).collect())
}

fn read_change<'a>(config: &AlterableConfig, known: &'a [Logger]) -> Result<(&'a Logger, Option<LogLevel>), ApiError> {
    let name = &config.name;
    let unknown = || invalid_config(format!("Logger {name} does not exist!"));
    let logger = || known.iter().find(|logger| logger.name == *name).ok_or_else(unknown);

    let not_allowed =
        |what: &str| Err(invalid_request(format!("{what} is not allowed for the BROKER_LOGGER resource")));
    match (config.config_operation, &config.value) {
        (1, _) if name == Logger::ROOT => {
            Err(invalid_request("Removing the log level of the root logger is not allowed".into()))
        }
        (1, _) => Ok((logger()?, None)),
        (_, None) => Err(invalid_request(format!("Null value not supported for : {name}"))),
        (0, Some(value)) => Ok((logger()?, Some(read_level(name, value)?))),
        (2, _) => not_allowed("APPEND operation"),
        (3, _) => not_allowed("SUBTRACT operation"),
        (other, _) => not_allowed(&format!("Unknown operation type {other}")),
    }
}

fn read_level(logger: &str, value: &str) -> Result<LogLevel, ApiError> {
    let [_off, settable @ ..] = LogLevel::ALL;
    settable.into_iter().find(|level| level.name() == value).ok_or_else(|| {
        let valid = settable.map(LogLevel::name).join(", ");
        invalid_config(format!("Cannot set the log level of {logger} to {value}. Valid log levels are {valid}"))
    })
}

fn duplicates<'a>(names: impl Iterator<Item = &'a str>) -> OrdSet<&'a str> {
    let mut seen = OrdSet::new();
    names.filter(|name| !seen.insert(*name)).collect()
}

fn result(resource: &AlterConfigsResource, error: &ApiError) -> AlterConfigsResourceResponse {
    AlterConfigsResourceResponse {
        error_code: error.code.code(),
        error_message: error.to_message(),
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.clone(),
        ..Default::default()
    }
}

fn invalid_request(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

fn invalid_config(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidConfig, message)
}
