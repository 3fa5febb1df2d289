//! Ottla's extension for reports that no Kafka API offers (ADR 0018).

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::messages::{DescribeClusterRequest, DescribeClusterResponse};

// These tags are high to avoid collisions with Apache Kafka, which numbers its tags from 0 and ignores unknown tags
// (KIP-482).
const DENIALS_TAG: u32 = 20_300;
const REBALANCES_TAG: u32 = 20_301;
const PROBLEMS_TAG: u32 = 20_302;
const TRAFFIC_TAG: u32 = 20_303;
const SHARE_PARTITIONS_TAG: u32 = 20_304;
const TIERED_SIZES_TAG: u32 = 20_305;
const BACKUP_TAG: u32 = 20_306;
const CLIENTS_TAG: u32 = 20_307;
const EVENTS_TAG: u32 = 20_308;
const STORE_EVENTS_TAG: u32 = 20_309;
const CALLER_TAG: u32 = 20_312;

/// A report that an Ottla broker keeps in memory.
///
/// A client requests the report with a tagged field in DescribeCluster. The response has a field with the same tag,
/// which holds a 16-bit error code followed, on success, by a JSON array.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Diagnostic<'a> {
    /// The actions that the broker has recently denied, newest first. Needs DESCRIBE on the cluster.
    Denials,
    /// The recent rebalances of this group, oldest first, from its coordinator. Needs DESCRIBE on the group.
    Rebalances(&'a str),
    /// The broker's current problems, such as damaged records. Without DESCRIBE on the cluster, the report covers only
    /// the topics that the user may describe.
    Problems,
    /// The broker's rates of writes and reads during the last hour, oldest first. Needs DESCRIBE on the cluster.
    Traffic,
    /// The share-partitions that the broker has loaded, of one group or of all groups. The report covers only the
    /// groups and topics that the user may describe.
    SharePartitions(Option<&'a str>),
    /// The sizes of the tiered partitions that the broker leads, of the topics that the user may describe.
    TieredSizes,
    /// The backup of the whole cluster as the broker last saw it: one entry, or none while backups are off. Needs
    /// DESCRIBE on the cluster.
    Backup,
    /// The broker's clients that a JSON query selects (ADR 0035), as one entry. Without DESCRIBE on the cluster,
    /// the report covers only the user's own clients.
    Clients(&'a str),
    /// The events in the broker's history that a JSON query selects (ADR 0035). Needs DESCRIBE on the cluster.
    Events(&'a str),
    /// Adds another node's events to the broker's history, one per line. The report is empty. Needs CLUSTER_ACTION.
    StoreEvents(&'a str),
    /// The principal and the address of this connection, as one entry. With DESCRIBE on the cluster, it also has the
    /// authorizer's settings.
    Caller,
}

impl<'a> Diagnostic<'a> {
    /// Returns the first report that `request` names.
    #[must_use]
    pub fn requested_by(request: &'a DescribeClusterRequest) -> Option<Self> {
        request.unknown_tagged_fields.iter().find_map(|(tag, data)| match tag {
            DENIALS_TAG => Some(Self::Denials),
            REBALANCES_TAG => str::from_utf8(data).ok().map(Self::Rebalances),
            CALLER_TAG => Some(Self::Caller),
            PROBLEMS_TAG => Some(Self::Problems),
            TRAFFIC_TAG => Some(Self::Traffic),
            TIERED_SIZES_TAG => Some(Self::TieredSizes),
            BACKUP_TAG => Some(Self::Backup),
            CLIENTS_TAG => str::from_utf8(data).ok().map(Self::Clients),
            EVENTS_TAG => str::from_utf8(data).ok().map(Self::Events),
            STORE_EVENTS_TAG => str::from_utf8(data).ok().map(Self::StoreEvents),
            SHARE_PARTITIONS_TAG => {
                str::from_utf8(data).ok().map(|id| Self::SharePartitions((!id.is_empty()).then_some(id)))
            }
            _ => None,
        })
    }

    /// Returns the report's tag in both the request and the response.
    #[must_use]
    pub const fn tag(self) -> u32 {
        match self {
            Self::Denials => DENIALS_TAG,
            Self::Rebalances(_) => REBALANCES_TAG,
            Self::Caller => CALLER_TAG,
            Self::Problems => PROBLEMS_TAG,
            Self::Traffic => TRAFFIC_TAG,
            Self::TieredSizes => TIERED_SIZES_TAG,
            Self::Backup => BACKUP_TAG,
            Self::Clients(_) => CLIENTS_TAG,
            Self::Events(_) => EVENTS_TAG,
            Self::StoreEvents(_) => STORE_EVENTS_TAG,
            Self::SharePartitions(_) => SHARE_PARTITIONS_TAG,
        }
    }

    /// Returns the request for this report.
    #[must_use]
    pub fn request(self) -> DescribeClusterRequest {
        let data = match self {
            Self::Denials
            | Self::Caller
            | Self::Problems
            | Self::Traffic
            | Self::TieredSizes
            | Self::Backup
            | Self::SharePartitions(None) => Bytes::new(),
            Self::Rebalances(text)
            | Self::SharePartitions(Some(text))
            | Self::Clients(text)
            | Self::Events(text)
            | Self::StoreEvents(text) => Bytes::copy_from_slice(text.as_bytes()),
        };
        let mut request = DescribeClusterRequest::default();
        request.unknown_tagged_fields.push(self.tag(), data);
        request
    }

    /// Returns the report's JSON.
    ///
    /// # Errors
    /// The report's error code, or UNSUPPORTED_VERSION if the response does not have the report.
    pub fn read(self, response: &DescribeClusterResponse) -> Result<Bytes, ErrorCode> {
        let field = response.unknown_tagged_fields.iter().find(|(tag, _)| *tag == self.tag());
        let (_, data) = field.ok_or(ErrorCode::UnsupportedVersion)?;
        let (code, json) = data.split_first_chunk().ok_or(ErrorCode::CorruptMessage)?;
        check(i16::from_be_bytes(*code)).map(|()| data.slice_ref(json))
    }
}
