//! The encodings of the values in Ottla's [tagged fields](super::tags).

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, TopicId};

use super::balancer::BalancerStatus;
use super::loss::{History, Loss};
use super::mirror::MirrorReport;
use super::positions::{PositionQuery, Positions};
use super::quorum::MemberStatus;
use super::rebalance::Restarts;
use crate::forecast::Forecast;
use crate::omissions::Omissions;

/// What a tagged field can hold.
pub trait Value: Sized {
    /// Returns the data of the field.
    fn encode(&self) -> Bytes;

    /// Returns `None` if the data is malformed. A value of a fixed size ignores what follows it.
    fn decode(data: &[u8]) -> Option<Self>;
}

/// A field whose presence is its only meaning.
impl Value for () {
    fn encode(&self) -> Bytes {
        Bytes::new()
    }

    fn decode(_: &[u8]) -> Option<Self> {
        Some(())
    }
}

/// Implements [`Value`] for integers, and for the ids that wrap one.
macro_rules! big_endian {
    ($($value:ty: $integer:ty, $to_integer:expr, $from_integer:expr;)+) => {$(
        impl Value for $value {
            fn encode(&self) -> Bytes {
                Bytes::copy_from_slice(&$to_integer(*self).to_be_bytes())
            }

            fn decode(data: &[u8]) -> Option<Self> {
                $from_integer(<$integer>::from_be_bytes(*data.first_chunk()?))
            }
        }
    )+};
}

big_endian! {
    u32: u32, u32::from, Some;
    u64: u64, u64::from, Some;
    LeaderEpoch: i32, LeaderEpoch::get, LeaderEpoch::from_wire;
    NodeId: i32, NodeId::get, NodeId::from_wire;
    Offset: i64, Offset::get, Offset::from_wire;
    Timestamp: i64, Timestamp::get, Timestamp::from_wire;
    TopicId: u128, TopicId::as_u128, |id| Some(TopicId::from_u128(id));
}

/// Implements [`Value`] with the type's JSON.
macro_rules! json {
    ($($value:ty),+) => {$(
        impl Value for $value {
            fn encode(&self) -> Bytes {
                serde_json::to_vec(self).expect("its maps have string keys").into()
            }

            fn decode(data: &[u8]) -> Option<Self> {
                serde_json::from_slice(data).ok()
            }
        }
    )+};
}

json!(BalancerStatus, History, Loss, MemberStatus, MirrorReport, PositionQuery, Positions, Restarts, Vec<Forecast>);

impl Value for String {
    fn encode(&self) -> Bytes {
        self.clone().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        Some(Self::from_utf8_lossy(data).into_owned())
    }
}

impl Value for (Timestamp, String) {
    fn encode(&self) -> Bytes {
        let (time, text) = self;
        [&time.get().to_be_bytes(), text.as_bytes()].concat().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        let (time, text) = data.split_first_chunk()?;
        Some((Timestamp::new(i64::from_be_bytes(*time)), String::decode(text)?))
    }
}

/// An empty field is `None`.
impl Value for Option<u32> {
    fn encode(&self) -> Bytes {
        self.as_ref().map(u32::encode).unwrap_or_default()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        Some(u32::decode(data))
    }
}

impl Value for Vec<TopicId> {
    fn encode(&self) -> Bytes {
        self.iter().flat_map(TopicId::encode).collect()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        data.chunks(size_of::<u128>()).map(TopicId::decode).collect()
    }
}

/// An unknown epoch is -1.
impl Value for (Option<LeaderEpoch>, Offset) {
    fn encode(&self) -> Bytes {
        let (epoch, offset) = self;
        [epoch.unwrap_or(LeaderEpoch::new(-1)).encode(), offset.encode()].concat().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        let (epoch, offset) = data.split_at_checked(size_of::<i32>())?;
        Some((LeaderEpoch::decode(epoch), Offset::decode(offset)?))
    }
}

impl Value for Omissions {
    fn encode(&self) -> Bytes {
        [self.end.encode(), self.fingerprint.encode()].concat().into()
    }

    fn decode(data: &[u8]) -> Option<Self> {
        let (end, fingerprint) = data.split_at_checked(size_of::<i64>())?;
        Some(Self { end: Offset::decode(end)?, fingerprint: u64::decode(fingerprint)? })
    }
}
