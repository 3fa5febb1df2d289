//! The JSON API for groups: assignments, lag and the cause of the lag.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use ottla_access::acl::{Operation, ResourceType};
use ottla_collections::OrdMap;
use ottla_engine::group::GroupReport;
use ottla_lag::{BlockingTransaction, GroupLag, Measurement, PartitionLag, Trend, redact};
use ottla_protocol::ids::{NodeId, Offset};
use ottla_runtime::reports::rebalance_entry;
use serde_json::{Value, json};

use super::HttpState;
use super::json::Json;
use crate::security::http::Client;

/// `GET api/v1/groups`: every monitored group of the cluster that the client may describe.
pub(super) async fn list(State(http_state): State<HttpState>, Extension(client): Extension<Client>) -> Response {
    let Some(measurement) = measure(&http_state, &client, None).await else { return shutting_down() };
    let ids = Vec::from_iter(measurement.groups.iter().map(|lag| Arc::clone(&lag.group.id)));
    let reports = http_state.driver.groups(&ids);
    let reports: OrdMap<_, _> = reports.iter().map(|report| (&report.id, report)).collect();
    let groups = measurement.groups.iter().map(|lag| summary(lag, reports.get(&lag.group.id).copied()));
    let page = json!({
        "complete": measurement.is_complete(),
        "truncated": measurement.unmonitored() > 0,
        "groups": groups.collect::<Value>(),
    });
    Json(page).into_response()
}

/// `GET api/v1/groups/{id}`: one group, with per-partition details.
pub(super) async fn describe(
    State(http_state): State<HttpState>,
    Extension(client): Extension<Client>,
    Path(id): Path<String>,
) -> Response {
    if !client.authorize(Operation::Describe, ResourceType::Group, &id) {
        return error(StatusCode::FORBIDDEN, &format!("this request needs DESCRIBE on group '{id}'"));
    }
    let Some(measurement) = measure(&http_state, &client, Some(id.clone())).await else { return shutting_down() };
    let Some(lag) = measurement.groups.first() else {
        return if measurement.covers(&id) {
            error(StatusCode::NOT_FOUND, &format!("group '{id}' does not exist"))
        } else {
            error(StatusCode::SERVICE_UNAVAILABLE, &format!("the coordinator of group '{id}' is unavailable; retry"))
        };
    };

    let report = http_state.driver.group(&id);
    let mut value = summary(lag, report.as_ref());
    value["partitions"] = lag.partitions.iter().map(partition).collect();
    value["rebalances"] = json!(report.map(|report| Vec::from_iter(report.rebalances.iter().map(rebalance_entry))));
    Json(value).into_response()
}

/// Measures the lag in a separate task. Otherwise a client could cancel measurements by disconnecting, and so bypass
/// the lag monitor's limit on how often it measures.
async fn measure(http_state: &HttpState, client: &Client, only: Option<String>) -> Option<Measurement> {
    let monitor = Arc::clone(&http_state.lag);
    let measuring = tokio::spawn(async move { monitor.measure_with_time_lag(only.as_deref()).await });
    let mut measurement = measuring.await.ok()?;
    if client.is_restricted() {
        redact(&mut measurement.groups, |resource_type, name| client.may(Operation::Describe, resource_type, name));
    }
    Some(measurement)
}

fn shutting_down() -> Response {
    error(StatusCode::SERVICE_UNAVAILABLE, "the node is shutting down; use another node")
}

fn error(status: StatusCode, message: &str) -> Response {
    (status, Json(json!({ "error": message }))).into_response()
}

/// `report` is `None` unless this node is the coordinator.
fn summary(lag: &GroupLag, report: Option<&GroupReport>) -> Value {
    let group = &lag.group;
    json!({
        "id": &*group.id,
        "type": group.group_type.name(),
        "state": lag.state(),
        "coordinator": lag.coordinator.map(NodeId::get),
        "generation": group.epoch.or(report.map(|report| report.generation)),
        "members": group.members.len(),
        "memory_bytes": report.map(|report| report.held_bytes),
        "partitions": lag.partitions.len(),
        "lag_records": lag.records(),
        "lag_records_at_least": lag.known_records(),
        "lag_ms": lag.age_ms(),
        "verdict": lag.slowest().map(|lag| lag.verdict.name()),
    })
}

fn partition(lag: &PartitionLag) -> Value {
    let owner = lag
        .owner
        .as_ref()
        .map(|owner| json!({ "member_id": owner.id, "client_id": owner.client_id, "client_host": owner.host }));
    json!({
        "topic": &*lag.partition.topic,
        "partition": lag.partition.partition.get(),
        "leader": lag.leader.node.map(NodeId::get),
        "committed_offset": lag.committed.map(Offset::get),
        "last_stable_offset": lag.bounds.map(|bounds| bounds.last_stable_offset.get()),
        "high_watermark": lag.bounds.map(|bounds| bounds.high_watermark.get()),
        "lag_records": lag.records,
        "lag_ms": lag.age_ms,
        "deleted_in_ms": lag.deleted_in_ms(),
        "is_held": lag.is_held(),
        "trend": lag.trend.map(Trend::name),
        "verdict": lag.verdict.name(),
        "blocked_by": lag.blocked_by.as_deref().map(transaction),
        "owner": owner,
        "delivery": lag.delivery(),
    })
}

fn transaction(transaction: &BlockingTransaction) -> Value {
    json!({
        "status": transaction.status.name(),
        "transactional_id": transaction.status.transactional_id().map(|id| &**id),
        "producer_id": transaction.producer_id.get(),
        "first_offset": transaction.first_offset.get(),
    })
}
