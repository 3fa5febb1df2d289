//! Detects another schema registry on the same topic.
//!
//! Confluent's registry and Karapace write unconditionally, so they could issue an id that this registry has just
//! issued. Both elect their writer through a group of protocol type `sr`. Such a group does not name its topic, so it
//! is treated as a conflict only if the topic has records that no Ottla registry wrote.

use std::time::Duration;

use futures_util::future::try_join_all;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ListGroupsRequest, ResponseBody};
use ottla_protocol::records::REGISTRY_CLIENT_ID;
use tokio::time::Instant;

use super::topic::{Topic, error_code, send, unexpected_response};
use crate::peers::Reconnecting;

const PROTOCOL_TYPE: &str = "sr";
/// How long a check that found no other registry stays valid. A record from another registry invalidates it early.
const MAX_AGE: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct ExternalCheck {
    /// The time of the last check that found no other registry, and the number of foreign records at that time.
    last_clear: Option<(Instant, u64)>,
    has_warned: bool,
}

impl ExternalCheck {
    /// Checks whether this registry may write. If it may not, the inner error is the message for the client.
    ///
    /// # Errors
    /// A coordinator is unavailable.
    pub(super) async fn run(&mut self, topic: &Topic, foreign_records: u64) -> Result<Result<(), String>, String> {
        let is_fresh = |(at, count): (Instant, u64)| count == foreign_records && at.elapsed() < MAX_AGE;
        if foreign_records == 0 || self.last_clear.is_some_and(is_fresh) {
            return Ok(Ok(()));
        }
        let started = Instant::now();
        let coordinators = topic.group_coordinators()?.into_iter();
        let groups = try_join_all(coordinators.map(|coordinator| find_registry_group(topic, coordinator))).await?;
        let Some(group) = groups.into_iter().flatten().next() else {
            *self = Self { last_clear: Some((started, foreign_records)), has_warned: false };
            return Ok(Ok(()));
        };
        let reason = format!(
            "Another schema registry (group {group}) is using topic {}, so this one is read-only. Send writes to that \
             registry, stop it, or set ottla.registry.topic to another topic",
            topic.name()
        );
        if !std::mem::replace(&mut self.has_warned, true) {
            tracing::warn!("{reason}");
        }
        Ok(Err(reason))
    }
}

/// Returns the id of a non-empty group of protocol type `sr`, which indicates that another registry is running.
async fn find_registry_group(topic: &Topic, coordinator: Endpoint) -> Result<Option<String>, String> {
    let states_filter = ["PreparingRebalance", "CompletingRebalance", "Stable"].map(str::to_owned).into();
    let request = ListGroupsRequest { states_filter, ..Default::default() }.into();
    let mut client = Reconnecting::new(REGISTRY_CLIENT_ID, &topic.endpoints);
    let ResponseBody::ListGroups(response) = send(&mut client, &coordinator, &request).await? else {
        return Err(unexpected_response());
    };
    let code = error_code(response.error_code);
    if code != ErrorCode::None {
        return Err(format!("ListGroups failed with {code}"));
    }
    Ok(response.groups.into_iter().find(|group| group.protocol_type == PROTOCOL_TYPE).map(|group| group.group_id))
}
