//! The reports that a broker keeps in memory, and that no Kafka API offers.
//!
//! A client requests a report with a tagged field in DescribeCluster, which holds the report's [`Argument`]. The
//! response has a field with the same tag. It holds a 16-bit error code followed, on success, by a JSON array of the
//! report's entries.

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::messages::{DescribeClusterRequest, DescribeClusterResponse};
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::access::{CallerIdentity, DeniedAction};
use super::problem::NodeProblem;
use super::rebalance::Rebalance;
use super::remote::{BackupStatus, TieredSize};
use super::share::SharePartitionReport;
use super::traffic::ThroughputSample;
use super::{clients, event, tags};

/// The request for a report.
pub trait Report: Argument {
    /// Identifies the report on the wire.
    const KIND: ReportKind;

    /// The response is a list of these.
    type Entry: Serialize + DeserializeOwned + JsonSchema;

    /// Returns the Kafka request that carries this one.
    fn to_request(&self) -> DescribeClusterRequest {
        let mut request = DescribeClusterRequest::default();
        request.unknown_tagged_fields.push(Self::KIND.tag(), self.encode());
        request
    }

    /// Returns the data of the response's tagged field.
    #[must_use]
    fn encode_response(result: Result<&[Self::Entry], ErrorCode>) -> Bytes {
        let code = result.err().map_or(0, ErrorCode::code);
        let mut data = code.to_be_bytes().to_vec();
        if let Ok(entries) = result {
            data.extend(to_json(&entries));
        }
        data.into()
    }

    /// Returns the report's entries.
    ///
    /// # Errors
    /// Those of [`ReportKind::read_json`], and CORRUPT_MESSAGE if the JSON is not a list of entries.
    fn read(response: &DescribeClusterResponse) -> Result<Vec<Self::Entry>, ErrorCode>;
}

/// The data of the tagged field that requests a report.
pub trait Argument: Sized {
    /// Describes the data, for the reference.
    const FORMAT: &str;

    /// Returns the data.
    fn encode(&self) -> Bytes;

    /// Returns `None` if the data is malformed.
    fn decode(data: &[u8]) -> Option<Self>;
}

/// Declares each report with its tag, its request type and the type of its entries.
macro_rules! reports {
    ($($kind:ident: $tag:ident, $request:ident => $entry:ty;)+) => {
        /// Names a report. A node matches on this enum, so a new report does not compile until it is served.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum ReportKind {
            $(#[doc = concat!("See [`", stringify!($request), "`].")] $kind,)+
        }

        impl ReportKind {
            /// All reports, in the order of their tags.
            pub const ALL: &[Self] = &[$(Self::$kind),+];

            /// Returns the report's tag in both the request and the response.
            #[must_use]
            pub const fn tag(self) -> u32 {
                match self {
                    $(Self::$kind => tags::$tag.number,)+
                }
            }
        }

        $(impl Report for $request {
            const KIND: ReportKind = ReportKind::$kind;
            type Entry = $entry;

            // As a provided method, this would compile the parser again in each crate that calls it.
            fn read(response: &DescribeClusterResponse) -> Result<Vec<$entry>, ErrorCode> {
                serde_json::from_slice(Self::KIND.read_json(response)?).map_err(|_| ErrorCode::CorruptMessage)
            }
        })+
    };
}

reports! {
    Denials: DENIALS_TAG, DenialsRequest => DeniedAction;
    Rebalances: REBALANCES_TAG, RebalancesRequest => Rebalance;
    Problems: PROBLEMS_TAG, ProblemsRequest => NodeProblem;
    Traffic: TRAFFIC_TAG, TrafficRequest => ThroughputSample;
    SharePartitions: SHARE_PARTITIONS_TAG, SharePartitionsRequest => SharePartitionReport;
    TieredSizes: TIERED_SIZES_TAG, TieredSizesRequest => TieredSize;
    Backup: BACKUP_TAG, BackupStatusRequest => BackupStatus;
    Clients: CLIENTS_TAG, ClientsRequest => clients::Report;
    Events: EVENTS_TAG, EventsRequest => event::Record;
    StoreEvents: STORE_EVENTS_TAG, StoreEventsRequest => ();
    Caller: CALLER_TAG, CallerRequest => CallerIdentity;
}

impl ReportKind {
    /// Returns the first report that `request` names, and the data of its field.
    #[must_use]
    pub fn requested_by(request: &DescribeClusterRequest) -> Option<(Self, &Bytes)> {
        for (tag, data) in request.unknown_tagged_fields.iter() {
            if let Some(kind) = Self::ALL.iter().find(|kind| kind.tag() == tag) {
                return Some((*kind, data));
            }
        }
        None
    }

    /// Returns the report's JSON.
    ///
    /// # Errors
    /// The report's error code, or UNSUPPORTED_VERSION if the response does not have the report.
    pub fn read_json(self, response: &DescribeClusterResponse) -> Result<&[u8], ErrorCode> {
        let data = response.unknown_tagged_fields.get(self.tag()).ok_or(ErrorCode::UnsupportedVersion)?;
        let (code, json) = data.split_first_chunk().ok_or(ErrorCode::CorruptMessage)?;
        check(i16::from_be_bytes(*code))?;
        Ok(json)
    }
}

/// Declares the requests that have no argument. A broker ignores their data.
macro_rules! without_argument {
    ($($(#[$doc:meta])+ $request:ident;)+) => {$(
        $(#[$doc])+
        #[derive(Debug, Clone, Copy)]
        pub struct $request;

        impl Argument for $request {
            const FORMAT: &str = "Empty.";

            fn encode(&self) -> Bytes {
                Bytes::new()
            }

            fn decode(_data: &[u8]) -> Option<Self> {
                Some(Self)
            }
        }
    )+};
}

without_argument! {
    /// Requests the actions that a broker has recently denied.
    DenialsRequest;
    /// Requests a broker's current problems.
    ProblemsRequest;
    /// Requests the last hour of a broker's rates.
    TrafficRequest;
    /// Requests the sizes of the tiered partitions that a broker leads.
    TieredSizesRequest;
    /// Requests the status of the backup.
    BackupStatusRequest;
    /// Requests the connection's own principal and address.
    CallerRequest;
}

/// Requests the recent rebalances of a group. Any other broker than its coordinator returns NOT_COORDINATOR.
#[derive(Debug, Clone)]
pub struct RebalancesRequest {
    /// The group id.
    pub group: String,
}

impl Argument for RebalancesRequest {
    const FORMAT: &str = "The group id, in UTF-8.";

    fn encode(&self) -> Bytes {
        self.group.clone().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        Some(Self { group: to_text(data)? })
    }
}

/// Requests the share-partitions that a broker has loaded.
#[derive(Debug, Clone)]
pub struct SharePartitionsRequest {
    /// `None` selects all groups.
    pub group: Option<String>,
}

impl Argument for SharePartitionsRequest {
    const FORMAT: &str = "A group id in UTF-8, or empty for all groups.";

    fn encode(&self) -> Bytes {
        self.group.clone().unwrap_or_default().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        let group = if data.is_empty() { None } else { Some(to_text(data)?) };
        Some(Self { group })
    }
}

/// Requests a broker's clients. A broker that does not track them returns UNSUPPORTED_VERSION.
#[derive(Debug, Clone, Default)]
pub struct ClientsRequest(pub clients::Query);

impl Argument for ClientsRequest {
    const FORMAT: &str = "A JSON object with the optional fields `topic`, `client_id` and `troubled_within_ms`.";

    fn encode(&self) -> Bytes {
        to_json(&self.0).into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        serde_json::from_slice(data).ok().map(Self)
    }
}

/// Requests events from a broker's history. A broker that keeps none returns UNSUPPORTED_VERSION.
#[derive(Debug, Clone, Default)]
pub struct EventsRequest(pub event::Query);

impl Argument for EventsRequest {
    const FORMAT: &str = "A JSON object with the optional fields `since_ms`, `until_ms` and `about`.";

    fn encode(&self) -> Bytes {
        to_json(&self.0).into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        serde_json::from_slice(data).ok().map(Self)
    }
}

/// Adds another node's events to a broker's history. A broker that keeps none returns UNSUPPORTED_VERSION.
#[derive(Debug, Clone, Default)]
pub struct StoreEventsRequest {
    /// The JSON of one [`event::Record`] per line. It stays text until the sender has been authorized.
    pub lines: String,
}

impl Argument for StoreEventsRequest {
    const FORMAT: &str = "One entry of the report `Events` per line.";

    fn encode(&self) -> Bytes {
        self.lines.clone().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        Some(Self { lines: to_text(data)? })
    }
}

fn to_text(data: &[u8]) -> Option<String> {
    str::from_utf8(data).ok().map(str::to_owned)
}

fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("the maps in a report have string keys")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes and commands of other releases depend on these bytes.
    #[test]
    fn a_report_travels_as_an_error_code_and_a_json_array() {
        let request = RebalancesRequest { group: "billing".to_owned() }.to_request();
        assert_eq!(Vec::from_iter(request.unknown_tagged_fields.iter()), [(20_301, &Bytes::from("billing"))]);

        let size = TieredSize { topic: "a".to_owned(), partition: 1, remote_bytes: 2, total_bytes: 3 };
        let data = TieredSizesRequest::encode_response(Ok(std::slice::from_ref(&size)));
        assert_eq!(data, "\0\0[{\"topic\":\"a\",\"partition\":1,\"remote_bytes\":2,\"total_bytes\":3}]");
        assert_eq!(TieredSizesRequest::encode_response(Err(ErrorCode::BrokerNotAvailable)), "\0\x08");

        let mut response = DescribeClusterResponse::default();
        assert_eq!(TieredSizesRequest::read(&response), Err(ErrorCode::UnsupportedVersion));
        response.unknown_tagged_fields.push(20_305, data);
        assert_eq!(TieredSizesRequest::read(&response), Ok(vec![size]));
    }
}
