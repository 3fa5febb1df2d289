//! The permissions that each API requires, as in Apache Kafka.
//!
//! A request is authorized before it reaches its handler. If it lists several resources, the denied ones are removed
//! from the request, and an [`Amendment`] later adds their errors to the response. An amendment also removes results
//! that the client may not see. Handlers therefore need not know about ACLs. There are three exceptions, where the
//! request does not name its topics: fetch sessions, the pages of DescribeTopicPartitions, and regular expression
//! subscriptions.
//!
//! [`reports`] declares the same for Ottla's own reports.

/// Declares APIs that require one operation on the cluster.
macro_rules! on_cluster {
    ($($operation:ident: $($request:ident),+;)*) => {
        $($(impl $crate::api::permissions::Authorize for ottla_protocol::messages::$request {
            fn authorize(&mut self, check: &mut $crate::api::permissions::Check<'_>) -> Verdict<Self> {
                check.guard.on_cluster(ottla_access::acl::Operation::$operation)?;
                Ok(None)
            }
        })+)*
    };
}

mod cluster;
mod configs;
mod groups;
mod lists;
mod metadata;
mod offsets;
mod partitions;
mod reports;
mod share_groups;
mod streams_groups;
mod topics;
mod transactions;

use alloc::boxed::Box;
use core::fmt;

use ottla_access::acl::Operation;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;

pub use reports::{AuthorizeReport, ReportReader, Requirement};
pub(crate) use streams_groups::topology_topics;

use super::{Api, ListenerType, Request};
use crate::api::authorization::{Access, Guard};

/// The part of an API's descriptor that declares its permissions.
pub(crate) trait Authorize: Request {
    /// Checks the request, and removes the entries that are denied. Not called if the client may do everything.
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self>;
}

/// The inputs of [`Authorize::authorize`], besides the request.
#[derive(Debug)]
pub(crate) struct Check<'a> {
    pub(crate) guard: Guard<'a>,
    /// The request's API version.
    pub(crate) version: i16,
    /// The type of listener that the client sent the request to.
    pub(crate) listener: ListenerType,
    /// `auto.create.topics.enable`.
    pub(crate) auto_creates_topics: bool,
    /// Whether the client id is that of a topic restore.
    pub(crate) is_restore: bool,
}

impl Check<'_> {
    /// Requires ALTER on the cluster from a restore or a mirror that changes its hidden topics. Its batches are not
    /// validated and can include transaction markers, and its commits replace those of a group's members.
    fn on_restore(&mut self) -> Result<(), ErrorCode> {
        if self.is_restore { self.guard.on_cluster(Operation::Alter) } else { Ok(()) }
    }
}

/// `Ok` if the rest of the request may be served. The optional function amends the response.
pub(crate) type Verdict<A> = Result<Option<Amend<<A as Request>::Response>>, Rejection<<A as Request>::Response>>;

type Amend<R> = Box<dyn FnOnce(&mut R, Access<'_>) + Send>;

/// The outcome of a request that must not reach its handler.
pub(crate) enum Rejection<R> {
    /// The whole request fails with this error.
    Error(ErrorCode),
    Response(R),
}

impl<R> From<ErrorCode> for Rejection<R> {
    fn from(code: ErrorCode) -> Self {
        Self::Error(code)
    }
}

/// Serves the request, and then passes its response to `amend`.
fn amend<R, E>(amend: impl FnOnce(&mut R, Access<'_>) + Send + 'static) -> Result<Option<Amend<R>>, E> {
    Ok(Some(Box::new(amend)))
}

/// A change to the response of a request that is being served.
pub(crate) struct Amendment(Amend<ResponseBody>);

impl Amendment {
    pub(crate) fn apply(self, body: &mut ResponseBody, access: Access<'_>) {
        (self.0)(body, access);
    }
}

impl fmt::Debug for Amendment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Amendment")
    }
}

/// Authorizes a request of any API. If the request must not be served, returns `Err` with the response to send.
pub(super) fn authorize<A: Api>(
    request: &mut A,
    check: &mut Check<'_>,
) -> Result<Option<Amendment>, Box<ResponseBody>> {
    let response = match Authorize::authorize(request, check) {
        Ok(None) => return Ok(None),
        Ok(Some(amend)) => {
            return Ok(Some(Amendment(Box::new(|body, access| {
                // If an Envelope fails as a whole, `body` is an Envelope response and needs no amendment.
                if let Some(response) = A::response_mut(body) {
                    amend(response, access);
                }
            }))));
        }
        Err(Rejection::Error(code)) => request.error_response(check.version, &code.into()),
        Err(Rejection::Response(response)) => response,
    };
    Err(Box::new(response.into()))
}
