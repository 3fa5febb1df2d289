//! The causes of metadata records. Only the controller that has appended a record knows its cause.

use alloc::vec::Vec;
use core::ops::Range;

use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::RequestBody;

use super::Controller;
use super::requests::{Origin, Pending};
use crate::interface::event::ControllerOperation;
use crate::metadata::{Image, MetadataCause};

/// The causes of the records that a controller had appended when it lost its leadership. They may still commit.
#[derive(Debug, Default)]
pub(crate) struct UncommittedCauses {
    epoch: i32,
    operations: Vec<(Range<Offset>, MetadataCause)>,
}

impl UncommittedCauses {
    /// Returns the cause of a committed record, unless another controller has appended it.
    pub(crate) fn get(&self, epoch: i32, offset: Offset) -> Option<MetadataCause> {
        if epoch != self.epoch {
            return None;
        }
        self.operations.iter().find(|(offsets, _)| offsets.contains(&offset)).map(|(_, cause)| cause.clone())
    }
}

impl Controller {
    /// Returns the cause of the record at `offset`, which `committed` does not include yet.
    pub(crate) fn cause_of(&self, offset: Offset, committed: &Image) -> MetadataCause {
        match self.pending.iter().find(|it| (it.base_offset..it.end_offset).contains(&offset)) {
            Some(pending) => pending.cause(committed),
            None => MetadataCause::Operation(ControllerOperation::Other),
        }
    }

    pub(crate) fn uncommitted_causes(&self, committed: &Image) -> UncommittedCauses {
        let operations = self.pending.iter().map(|it| (it.base_offset..it.end_offset, it.cause(committed))).collect();
        // A controller becomes active only after a record of its epoch has committed.
        UncommittedCauses { epoch: committed.epoch, operations }
    }
}

impl Pending {
    fn cause(&self, committed: &Image) -> MetadataCause {
        let cause = match &self.origin {
            Origin::Request(request, _) => match broker_operation(&request.body, committed) {
                Some(operation) => return MetadataCause::Operation(operation),
                None => &request.cause,
            },
            Origin::Controller(cause) => cause,
        };

        // An event would take `Node` to mean its record, as on the nodes that do not know the cause.
        if matches!(cause, MetadataCause::Node) {
            MetadataCause::Operation(ControllerOperation::Other)
        } else {
            cause.clone()
        }
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "other requests are described by their sender")]
fn broker_operation(request: &RequestBody, committed: &Image) -> Option<ControllerOperation> {
    Some(match request {
        RequestBody::BrokerRegistration(body) => {
            let node = NodeId::new(body.broker_id);
            let previous = committed.brokers.get(&node).filter(|broker| broker.incarnation_id != body.incarnation_id);
            if previous.is_some_and(|broker| broker.epoch.get() != body.previous_broker_epoch) {
                ControllerOperation::UncleanRestart(node)
            } else {
                ControllerOperation::Registration(node)
            }
        }
        RequestBody::BrokerHeartbeat(body) if body.want_shut_down => {
            ControllerOperation::Shutdown(NodeId::new(body.broker_id))
        }
        RequestBody::BrokerHeartbeat(it) => ControllerOperation::Heartbeat(NodeId::new(it.broker_id)),
        RequestBody::AlterPartition(it) => ControllerOperation::AlterPartition(NodeId::new(it.broker_id)),
        RequestBody::AssignReplicasToDirs(it) => ControllerOperation::AssignReplicasToDirs(NodeId::new(it.broker_id)),
        _ => return None,
    })
}
