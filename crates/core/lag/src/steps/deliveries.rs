//! Reads the records that share groups have in flight, which only Ottla's leaders report (ADR 0038).

use alloc::string::ToString as _;
use alloc::sync::Arc;
use core::mem::replace;

use ottla_client_core::{Now, TopicPartition, VersionedRequest};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::report::{Report as _, SharePartitionsRequest};
use ottla_extension::share::Delivery;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ResponseBody;

use crate::group::GroupLag;
use crate::query::{Queries, Query, Reply};

/// Reads the share-partitions of one leader.
#[derive(Debug, Default)]
pub(crate) struct DeliveryQuery {
    groups: OrdSet<Arc<str>>,
    is_sent: bool,
    /// `None` unless the leader has sent its report.
    loaded: Option<OrdMap<(Arc<str>, TopicPartition), Delivery>>,
}

pub(crate) fn queries(groups: &[GroupLag]) -> Queries<DeliveryQuery> {
    let mut queries = Queries::<DeliveryQuery>::new();
    for GroupLag { group, partitions, .. } in groups {
        let partitions = partitions.iter().filter(|lag| lag.share.is_some() && lag.bounds.is_some());
        for leader in partitions.filter_map(|lag| lag.leader.node) {
            queries.entry(leader).or_default().groups.insert(Arc::clone(&group.id));
        }
    }
    queries
}

/// Adds the reports to the partitions. A broker also omits a partition that it does not lead, so its report counts only
/// where it has just returned the partition's offsets.
pub(crate) fn apply(mut queries: Queries<DeliveryQuery>, groups: &mut [GroupLag]) {
    for GroupLag { group, partitions, .. } in groups {
        for lag in partitions.iter_mut().filter(|lag| lag.bounds.is_some()) {
            let loaded = lag.leader.node.and_then(|leader| queries.get_mut(&leader)?.loaded.as_mut());
            let (Some(share), Some(loaded)) = (&mut lag.share, loaded) else { continue };
            let delivery = loaded.remove(&(Arc::clone(&group.id), lag.partition.clone())).unwrap_or_default();

            // The stored start offset trails the leader's. The leader's may have passed the high watermark that was
            // read before it.
            let start_offset = delivery.start_offset.map(Offset::new).min(lag.bounds.map(|it| it.high_watermark));
            lag.committed = lag.committed.max(start_offset);
            share.delivery = Some(Arc::new(delivery));
        }
    }
}

impl DeliveryQuery {
    fn request(&self) -> SharePartitionsRequest {
        let only_group = if self.groups.len() == 1 { self.groups.first() } else { None };
        SharePartitionsRequest { group: only_group.map(|id| id.to_string()) }
    }
}

impl Query for DeliveryQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        (!replace(&mut self.is_sent, true)).then(|| self.request().to_request().into())
    }

    fn on_reply(&mut self, reply: Reply) {
        let Ok(ResponseBody::DescribeCluster(response)) = reply else { return };
        let Ok(reports) = SharePartitionsRequest::read(&response) else { return };
        let loaded =
            reports.into_iter().map(|it| ((it.group, TopicPartition::new(it.topic, it.partition)), it.delivery));
        self.loaded = Some(loaded.collect());
    }
}
