//! Tiered storage properties.

use super::{Row, key};
use crate::config::ConfigType::{Boolean, Long};
use crate::config::Status::Unsupported;
use crate::config::UpdateMode::{ClusterWide, ReadOnly};
use crate::config::Validator::{Any, AtLeast};

pub(super) const KEYS: &[Row] = &[
    key(
        "remote.log.storage.system.enable",
        Boolean,
        Some("false"),
        Any,
        ReadOnly,
        Unsupported,
        "Whether the broker enables tiered storage, which moves closed segments to object storage.",
    ),
    key(
        "log.local.retention.ms",
        Long,
        Some("-2"),
        AtLeast(-2),
        ClusterWide,
        Unsupported,
        "How long tiered records also remain on local disk; -2 uses log.retention.ms. Default for the topic config \
         local.retention.ms.",
    ),
    key(
        "log.local.retention.bytes",
        Long,
        Some("-2"),
        AtLeast(-2),
        ClusterWide,
        Unsupported,
        "Bytes of a tiered partition that also remain on local disk; -2 uses log.retention.bytes. Default for the \
         topic config local.retention.bytes.",
    ),
    key(
        "log.remote.copy.lag.ms",
        Long,
        Some("0"),
        AtLeast(-1),
        ClusterWide,
        Unsupported,
        "Delay before a closed segment is uploaded to tiered storage. Default for the topic config \
         remote.copy.lag.ms.",
    ),
    key(
        "log.remote.copy.lag.bytes",
        Long,
        Some("-1"),
        AtLeast(-1),
        ClusterWide,
        Unsupported,
        "Bytes of closed segments that accumulate before upload to tiered storage. Default for the topic config \
         remote.copy.lag.bytes.",
    ),
];
