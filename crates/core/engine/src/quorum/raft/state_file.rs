//! The `quorum-state` file: a member's persistent election state, in Kafka's JSON format.
//!
//! Version 0 is written under `kraft.version` 0 (static voters), version 1 under `kraft.version` 1 (KIP-853). Ottla
//! appends fields that Apache Kafka ignores: a checksum, and the state of a recovery.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{NodeId, Offset, Uuid};
use ottla_protocol::records::crc32c;
use serde_json::{Map, Value};

use super::log_end::LogEnd;

/// The contents of `quorum-state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuorumState {
    /// The member's current epoch.
    pub leader_epoch: i32,
    /// The epoch's leader, if known.
    pub leader: Option<NodeId>,
    /// The node id and directory id (zero if unknown) of the candidate that this member voted for in this epoch.
    pub voted: Option<(NodeId, Uuid)>,
    /// The version of the file: 0 or 1.
    pub data_version: i16,
    /// Present while the member is recovering. Holds a last epoch and an end offset that its log had reached.
    pub recovering: Option<LogEnd>,
}

/// Starts the last field, which holds the CRC-32C of everything before it.
const CHECKSUM: &str = r#","crc":"#;

impl QuorumState {
    /// Returns whether this state keeps the promises of an earlier one: the epoch does not decrease, and a vote stands
    /// for the rest of its epoch.
    pub(super) fn may_follow(&self, earlier: &Self) -> bool {
        let keeps_vote = earlier.voted.is_none() || earlier.voted == self.voted;
        self.leader_epoch > earlier.leader_epoch || (self.leader_epoch == earlier.leader_epoch && keeps_vote)
    }

    /// Serializes the state. Only version 0 includes `voters`.
    #[must_use]
    pub fn to_json(&self, voters: &[NodeId]) -> Bytes {
        let leader = self.leader.map_or(-1, NodeId::get);
        let (voted, directory) = self.voted.map_or((-1, Uuid::ZERO), |(node, directory)| (node.get(), directory));

        let epoch = self.leader_epoch;
        let recovering = self.recovering.map_or_else(String::new, |LogEnd { epoch, offset }| {
            format!(r#","recovering":true,"lostEpoch":{epoch},"lostEndOffset":{offset}"#)
        });
        let text = if self.data_version == 0 {
            let voters: Vec<String> = voters.iter().map(|id| format!(r#"{{"voterId":{id}}}"#)).collect();
            let voters = voters.join(",");
            // Leave `clusterId` and `appliedOffset` unset, as Kafka does.
            format!(
                r#"{{"clusterId":"","leaderId":{leader},"leaderEpoch":{epoch},"votedId":{voted},"appliedOffset":0,"currentVoters":[{voters}],"data_version":0{recovering}"#
            )
        } else {
            format!(
                r#"{{"leaderId":{leader},"leaderEpoch":{epoch},"votedId":{voted},"votedDirectoryId":"{directory}","data_version":1{recovering}"#
            )
        };
        format!("{text}{CHECKSUM}{}}}", crc32c(text.as_bytes())).into()
    }

    /// Parses the file.
    ///
    /// # Errors
    ///
    /// Returns a description if a field is missing or invalid.
    pub fn from_json(bytes: &[u8]) -> Result<Self, String> {
        let file: Map<String, Value> =
            serde_json::from_slice(bytes).map_err(|error| format!("it is not a JSON object: {error}"))?;
        let checked = str::from_utf8(bytes).ok().and_then(|text| text.rsplit_once(CHECKSUM));
        if checked.is_some_and(|(text, _)| file.get("crc") != Some(&crc32c(text.as_bytes()).into())) {
            return Err("its checksum does not match".into());
        }

        let optional = |name: &str| file.get(name).and_then(Value::as_i64).unwrap_or(0);
        let lost_end = LogEnd {
            epoch: i32::try_from(optional("lostEpoch")).unwrap_or(0),
            offset: Offset::new(optional("lostEndOffset")),
        };

        let number = |name: &str| {
            let value = file.get(name).ok_or_else(|| format!("{name} is missing"))?;
            value
                .as_i64()
                .and_then(|number| i32::try_from(number).ok())
                .ok_or_else(|| format!("{name} is not a 32-bit integer: {value}"))
        };

        let data_version = match number("data_version")? {
            0 => 0,
            1 => 1,
            other => return Err(format!("data_version {other} is not supported")),
        };

        let leader_epoch = number("leaderEpoch")?;
        if leader_epoch < 0 {
            return Err(format!("leaderEpoch is negative: {leader_epoch}"));
        }

        let directory =
            file.get("votedDirectoryId").and_then(Value::as_str).and_then(Uuid::parse).unwrap_or(Uuid::ZERO);
        Ok(Self {
            leader_epoch,
            leader: NodeId::from_wire(number("leaderId")?),
            voted: NodeId::from_wire(number("votedId")?).map(|node| (node, directory)),
            data_version,
            recovering: (file.get("recovering") == Some(&Value::Bool(true))).then_some(lost_end),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KAFKA_V0: &str = r#"{"clusterId":"","leaderId":1,"leaderEpoch":7,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}"#;
    const KAFKA_V1: &str =
        r#"{"leaderId":-1,"leaderEpoch":3,"votedId":2,"votedDirectoryId":"6hRlFgF6X_3t5UHy4Q_YmA","data_version":1}"#;

    #[test]
    fn kafka_files_round_trip() {
        let v0 = QuorumState::from_json(KAFKA_V0.as_bytes()).unwrap();
        let expected = QuorumState {
            leader_epoch: 7,
            leader: Some(NodeId::new(1)),
            voted: None,
            data_version: 0,
            recovering: None,
        };
        assert_eq!(v0, expected);
        assert!(v0.to_json(&[NodeId::new(1)]).starts_with(KAFKA_V0.trim_end_matches('}').as_bytes()));
        let v1 = QuorumState::from_json(KAFKA_V1.as_bytes()).unwrap();
        let directory = Uuid::parse("6hRlFgF6X_3t5UHy4Q_YmA").unwrap();
        assert_eq!((v1.leader, v1.voted), (None, Some((NodeId::new(2), directory))));
        assert!(v1.to_json(&[]).starts_with(KAFKA_V1.trim_end_matches('}').as_bytes()));
    }

    #[test]
    fn a_flipped_bit_never_changes_the_state() {
        let recovering = Some(LogEnd { epoch: 3, offset: Offset::new(70) });
        let state = QuorumState { recovering, ..QuorumState::from_json(KAFKA_V1.as_bytes()).unwrap() };
        let file = state.to_json(&[]);
        assert_eq!(QuorumState::from_json(&file), Ok(state));
        for bit in 0..file.len() * 8 {
            let mut damaged = file.to_vec();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(QuorumState::from_json(&damaged).ok().is_none_or(|read| read == state), "bit {bit}");
        }
    }

    #[test]
    fn corrupt_file_is_rejected() {
        for text in ["", "{}", "{\"leaderEpoch\":1", r#"{"leaderId":1,"leaderEpoch":-4,"votedId":-1,"data_version":1}"#]
        {
            assert!(QuorumState::from_json(text.as_bytes()).is_err(), "{text}");
        }
        for end in 0..KAFKA_V0.len() {
            assert!(QuorumState::from_json(&KAFKA_V0.as_bytes()[..end]).is_err(), "truncated to {end} bytes");
        }
        assert!(QuorumState::from_json(KAFKA_V1.repeat(2).as_bytes()).is_err());
        let newer = KAFKA_V1.replace("\"data_version\":1", "\"data_version\":9");
        assert!(QuorumState::from_json(newer.as_bytes()).unwrap_err().contains('9'));
    }
}
