//! The APIs that describe and alter configs.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::describe_configs_response::DescribeConfigsResult;
use ottla_protocol::messages::{
    AlterConfigsRequest, DescribeConfigsRequest, DescribeConfigsResponse, IncrementalAlterConfigsRequest,
    ListConfigResourcesRequest, alter_configs_response, incremental_alter_configs_response,
};

use crate::api::lists::{by_item, nested};
use crate::api::parts::{Budget, Plan};
use crate::api::{Api, ApiError, ENTRIES_PER_STEP, Size};
use crate::config;
use crate::metadata::ResourceType;

/// Once a response has this many config entries, the request's remaining resources are rejected. The frame limit bounds
/// the request, but the response can be hundreds of times larger. No tool requests this many entries at once.
pub(crate) const MAX_DESCRIBED_CONFIGS: usize = 100_000;

/// The base cost of describing one resource. Each key in its `configuration_keys` adds 1.
const ENTRIES_PER_RESOURCE: usize = 50;

/// Returns the error for resources requested after the response has reached [`MAX_DESCRIBED_CONFIGS`].
pub(crate) fn too_many_configs() -> ApiError {
    let message = "Too many configs for one response. Describe fewer resources per request.";
    ApiError::new(ErrorCode::PolicyViolation, message)
}

impl Api for DescribeConfigsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.resources.iter().map(resource_cost).sum(),
        split: |mut request, _| {
            request.resources.iter_mut().for_each(drop_unknown_keys);
            let parts = by_item(request, |it| &mut it.resources, resource_cost);
            let budget = RemainingConfigs(MAX_DESCRIBED_CONFIGS);
            Plan::serve_within(budget, parts, |whole, part, _| whole.results.extend(part.results))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let results = self.resources.iter().map(|resource| DescribeConfigsResult {
            error_code: error.code.code(),
            error_message: error.to_message(),
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            ..Default::default()
        });
        Self::Response { results: results.collect(), ..Default::default() }
    }
}

fn resource_cost(resource: &DescribeConfigsResource) -> usize {
    ENTRIES_PER_RESOURCE + resource.configuration_keys.as_ref().map_or(0, Vec::len)
}

/// Shortens a long list of config keys by removing the unknown ones, which the response omits anyway. If all keys are
/// unknown, keeps one key, because an empty list would request all keys.
fn drop_unknown_keys(resource: &mut DescribeConfigsResource) {
    let Some(keys) = resource.configuration_keys.as_mut().filter(|keys| keys.len() > ENTRIES_PER_STEP / 2) else {
        return;
    };
    if resource.resource_type == ResourceType::BrokerLogger.code() {
        // Only the driver knows the loggers, and they are few.
        return keys.clear();
    }

    let known: OrdSet<&str> = config::names().collect();
    let unknown = keys.iter().find(|key| !known.contains(key.as_str())).cloned();
    let kept: OrdSet<String> = core::mem::take(keys).into_iter().filter(|key| known.contains(key.as_str())).collect();
    keys.extend(kept);

    if keys.is_empty() {
        keys.extend(unknown);
    }
}

#[derive(Debug)]
struct RemainingConfigs(usize);

impl Budget<DescribeConfigsRequest> for RemainingConfigs {
    fn charge(&mut self, response: &mut DescribeConfigsResponse) {
        self.0 = self.0.saturating_sub(response.results.iter().map(|result| result.configs.len()).sum());
    }

    fn exhausted(&self) -> Option<ApiError> {
        (self.0 == 0).then(too_many_configs)
    }
}

impl Api for ListConfigResourcesRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), ..Default::default() }
    }

    fn normalize(&mut self) {
        self.resource_types.order();
        self.resource_types.dedup();
    }
}

/// Implements `Api` for the two APIs that alter configs. They have the same layout, but separate types.
macro_rules! alter_configs_apis {
    ($($request:ident => $responses:ident,)*) => {
        $(impl Api for $request {
            const SIZE: Size<Self> =
                Size::Atomic { cost: |request| nested(request.resources.iter().map(|it| it.configs.len())) };

            fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
                let responses = self.resources.iter().map(|resource| $responses::AlterConfigsResourceResponse {
                    error_code: error.code.code(),
                    error_message: error.to_message(),
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name.clone(),
                    ..Default::default()
                });
                Self::Response { responses: responses.collect(), ..Default::default() }
            }
        })*
    };
}

alter_configs_apis! {
    AlterConfigsRequest => alter_configs_response,
    IncrementalAlterConfigsRequest => incremental_alter_configs_response,
}
