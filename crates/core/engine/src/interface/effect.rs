//! Effects: the I/O that a node requests from its driver.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::net::IpAddr;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_access::acl::{Operation, ResourceType};
use ottla_access::quota::Quotas;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, ResponseBody};
use ottla_protocol::records::{SchemaRules, ValidationRules};
use ottla_storage_api::log::{DiskJob, Ticket};
use ottla_storage_api::remote::RemoteJob;

use crate::config::ConfigMap;
use crate::interface::input::{Input, Origin, RequestId};
use crate::interface::peer::{Call, Endpoint};

/// How the driver completes a request.
#[derive(Debug, Clone)]
pub enum Response {
    /// Send this body. The driver adds the header and sends a connection's responses in request order. Boxed to keep
    /// effects cheap to move.
    Body(Box<ResponseBody>),
    /// Send nothing (Produce with `acks=0`).
    Silent,
    /// Close the connection instead of responding. Used when the protocol has no suitable error code. The driver logs
    /// the reason once.
    Close(Box<Disconnect>),
}

/// Why a connection is closed instead of getting a response.
#[derive(Debug, Clone)]
pub struct Disconnect {
    /// The message for the log.
    pub reason: String,
    /// The response to a Produce request with `acks=0`. It is not sent, but shows which partitions have failed.
    pub unsent: Option<ResponseBody>,
}

impl Disconnect {
    const NODE_STOPPING: &str = "the node is stopping";

    /// Returns whether the connection ends only because the node is stopping, which needs no warning.
    #[must_use]
    pub fn is_node_stopping(&self) -> bool {
        self.reason == Self::NODE_STOPPING
    }
}

impl Response {
    /// Returns a [`Self::Close`] without an unsent response.
    pub fn close(reason: impl Into<String>) -> Self {
        Self::Close(Box::new(Disconnect { reason: reason.into(), unsent: None }))
    }

    /// Closes the connection of a request that a stopping node no longer serves.
    pub(crate) fn node_stopping() -> Self {
        Self::close(Disconnect::NODE_STOPPING)
    }

    /// Fails a Produce request with `acks=0`. Closing the connection is the only way to notify its producer.
    pub(crate) fn failed_without_acks(unsent: ResponseBody) -> Self {
        let mut first_error = None;
        unsent.for_each_error(|code| first_error = first_error.or(Some(ErrorCode::from_wire(code).name())));

        let error = first_error.unwrap_or("an error");
        let reason =
            format!("a produce request with acks=0 failed with {error}; closing the connection to notify the producer");
        Self::Close(Box::new(Disconnect { reason, unsent: Some(unsent) }))
    }
}

/// A job that validates one partition's record batches.
#[derive(Debug, Clone)]
pub struct CheckJob {
    /// The bytes as the client sent them.
    pub records: Bytes,
    /// What they must meet.
    pub rules: CheckRules,
}

/// What a [`CheckJob`] checks.
#[derive(Debug, Clone)]
pub enum CheckRules {
    /// A producer's batch must meet the topic's rules, and then its schema validation rules, if it has any.
    Topic(ValidationRules, Option<Box<SchemaRules>>),
    /// The batches of a restore or a mirror must only be [intact](ottla_protocol::records::check_copies).
    Copy,
}

/// An operation that the authorizer has denied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Denial {
    /// The client's principal.
    pub principal: Principal,
    /// The client's address.
    pub host: IpAddr,
    /// The API of the request.
    pub api: ApiKey,
    /// The denied operation.
    pub operation: Operation,
    /// The resource's type.
    pub resource_type: ResourceType,
    /// The resource's name, as the client sent it.
    pub resource_name: String,
    /// The rule that caused the denial.
    pub reason: String,
}

/// A metadata change that the driver must apply to its connections.
#[derive(Debug, Clone)]
pub enum SecurityChange {
    /// These quotas replace all earlier ones.
    Quotas(Arc<Quotas>),
    /// This user still exists, but a password that it has logged in with may no longer be valid.
    CredentialsChanged(String),
    /// This user's last SCRAM credential was deleted.
    UserDeleted(String),
    /// These overrides, for [`with_connection_overrides`](crate::config::NodeConfig::with_connection_overrides),
    /// replace all earlier ones. The first such change also shows that the node has loaded its users and ACLs.
    Configs(ConfigMap),
}

/// An operation for the driver to execute. The node treats I/O as done only when the driver reports its result (see
/// [`Input`]).
///
/// The driver executes effects in order. Disk jobs may run concurrently, but jobs with the same ordering key stay in
/// order. Some jobs, such as fetch reads and compaction, have no key (see [`DiskJob::ordering_key`]).
#[derive(Debug)]
pub enum Effect {
    /// Complete a request.
    Respond(RequestId, Response),
    /// Complete a request with a response that is cheap to build, but needs no state of the node. The driver builds it
    /// right after the step.
    RespondWith(RequestId, Deferred<Response>),
    /// Complete a request with a response that is too slow to build inside a step, or on a network thread.
    RespondLater(RequestId, Deferred<Response>),
    /// Validate record batches. CRC checks and decompression are too slow to run inside a step. The result arrives as
    /// `Input::RecordsChecked`.
    CheckRecords(Ticket, Vec<CheckJob>),
    /// Encode a metadata snapshot, or plan the moves of replicas. The driver passes the resulting input to the node.
    Compute(Deferred<Input>),
    /// Run a disk job. The result arrives as [`Input::Disk`].
    Disk(DiskJob),
    /// Run a job on remote storage. The result arrives as [`Input::Remote`].
    Remote(Ticket, Box<RemoteJob>),
    /// Send a request to another node. A result always arrives, as either [`Input::PeerResponse`] or
    /// [`Input::ConnectionRefused`].
    Call(Box<Call>),
    /// Check that the driver could apply these overrides as a [`SecurityChange::Configs`], and that the client
    /// could then connect again to undo them. The result arrives as [`Input::ConfigsChecked`].
    CheckConfigs(RequestId, ConfigMap, Arc<Origin>),
    /// Write a denial to the audit log.
    Denied(Box<Denial>),
    /// Apply a change to the open connections.
    SecurityChanged(SecurityChange),
    /// Startup is complete and the node is serving requests.
    Ready,
    /// Shutdown is complete. The driver writes the broker epoch to the clean-shutdown file (KIP-966) and must send no
    /// further input.
    Stopped {
        /// The broker epoch, or -1 if the broker never registered.
        broker_epoch: i64,
    },
    /// The node has hit an unrecoverable error, and the process must exit with this message.
    Fatal(String),
    /// The node picked its id automatically, but another new node registered the same id first. The node must stop, and
    /// can start over with a different id.
    IdTaken,
    /// The node is the voter of another cluster that has lost its disk (ADR 0045). It has stopped. If it has not been
    /// [ready](Self::Ready), it has no data, and can start over as a member of that cluster.
    Claimed(Box<Claim>),
}

/// A cluster whose leader calls a node as one of its voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    /// The cluster's id.
    pub cluster_id: String,
    /// The leader's controller address.
    pub leader: Endpoint,
}

/// The effects of a step, in order.
pub type Effects = Vec<Effect>;

/// A computation that the driver runs outside a step. It performs no I/O, and sees the node's state as of the step that
/// created it.
pub struct Deferred<T>(Box<dyn FnOnce() -> T + Send>);

impl<T> Deferred<T> {
    pub(crate) fn new(compute: impl FnOnce() -> T + Send + 'static) -> Self {
        Self(Box::new(compute))
    }

    /// Runs the computation.
    #[must_use]
    pub fn run(self) -> T {
        self.0()
    }
}

impl<T> fmt::Debug for Deferred<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Deferred")
    }
}
