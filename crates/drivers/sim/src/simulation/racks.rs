//! Checks `wrong-rack`: a new partition spans as many racks as it can, and a leader redirects a consumer only to a
//! replica in the consumer's rack (KIP-392).

use ottla_collections::OrdSet;
use ottla_config::balancer::DECOMMISSIONING_BROKERS;
use ottla_engine::metadata::{ConfigResource, Image};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ResponseBody;

use super::{Anomaly, Plan};

/// Checks the partitions that were created between two images.
pub(super) fn check_placement(plan: &Plan, older: &Image, image: &Image) -> Option<Anomaly> {
    let is_being_removed = |node: NodeId| {
        let lists = [older, image].map(|it| it.configs.get(&ConfigResource::cluster()).get(DECOMMISSIONING_BROKERS));
        lists.into_iter().flatten().any(|list| list.split(',').any(|id| id == node.to_string()))
    };

    // A broker gets no replicas while it shuts down, which it may have done if it has registered again.
    let usable = image.brokers.iter().filter(|(node, broker)| {
        !broker.is_in_controlled_shutdown
            && !is_being_removed(**node)
            && older.brokers.get(*node).is_some_and(|it| it.epoch == broker.epoch)
    });

    let racks: OrdSet<String> = usable.filter_map(|(node, _)| plan.rack_of(*node)).collect();
    for topic in image.topics.iter() {
        let known = older.topics.by_id(topic.id).map_or(0, |it| it.partitions.len());
        for (number, partition) in topic.iter().skip(known).filter(|(_, it)| it.partition_epoch.get() == 0) {
            let spanned: OrdSet<String> = partition.replicas.iter().filter_map(|node| plan.rack_of(*node)).collect();
            if spanned.len() < racks.len().min(partition.replicas.len()) {
                let detail = format!("{}-{number} was placed in only {spanned:?} of {racks:?}", topic.name);
                return Some(Anomaly { name: "wrong-rack", detail });
            }
        }
    }

    None
}

/// Checks the preferred read replicas in a response to a client.
pub(super) fn check_redirects(plan: &Plan, body: &ResponseBody) -> Option<Anomaly> {
    let ResponseBody::Fetch(response) = body else { return None };
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let mut replicas = partitions.map(|it| it.preferred_read_replica).filter(|replica| *replica >= 0);
    let wrong = replicas.find(|replica| plan.rack_of(NodeId::new(*replica)) != plan.client_rack())?;
    let detail = format!("a consumer in {:?} was redirected to node {wrong}", plan.client_rack());
    Some(Anomaly { name: "wrong-rack", detail })
}
