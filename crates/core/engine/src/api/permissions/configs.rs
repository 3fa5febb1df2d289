//! Permissions of the APIs that describe and alter configs.

use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{AlterConfigsRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use super::lists::each;
use super::{Authorize, Check, Verdict};
use crate::api::ListenerType;
use crate::api::authorization::Guard;
use crate::metadata::ResourceType;

macro_rules! config_apis {
    ($($request:ident: $operation:ident, $results:ident;)*) => {
        $(impl Authorize for $request {
            fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
                let listener = check.listener;
                each(self, check, (|it| &mut it.resources, |it| &mut it.$results), |guard, resource| {
                    require(guard, listener, Operation::$operation, resource.resource_type, &resource.resource_name)
                })
            }
        })*
    };
}

config_apis! {
    DescribeConfigsRequest: DescribeConfigs, results;
    AlterConfigsRequest: AlterConfigs, responses;
    IncrementalAlterConfigsRequest: AlterConfigs, responses;
}

/// Topics and groups have their own ACLs. All other config resources belong to the cluster. As in Kafka,
/// changing log levels on a controller listener requires `ClusterAction`.
fn require(
    guard: &mut Guard<'_>,
    listener: ListenerType,
    operation: Operation,
    resource_type: i8,
    name: &str,
) -> Result<(), ErrorCode> {
    match ResourceType::from_code(resource_type) {
        Some(ResourceType::Topic) => guard.on_topic(operation, name),
        Some(ResourceType::Group) => guard.on_group(operation, name),
        Some(ResourceType::BrokerLogger)
            if operation == Operation::AlterConfigs && listener == ListenerType::Controller =>
        {
            guard.on_cluster(Operation::ClusterAction)
        }
        _ => guard.on_cluster(operation),
    }
}
