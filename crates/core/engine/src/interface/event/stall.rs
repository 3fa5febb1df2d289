//! What a node does about the stalls that it detects (ADR 0032).

use ottla_extension::problem::StallKind;

/// Describes what the node does about the stall.
pub(super) const fn action(kind: StallKind, has_failover: bool) -> &'static str {
    match kind {
        _ if !has_failover => "None, because ottla.stall.failover.enable is false.",
        StallKind::HungLogDir | StallKind::Slow | StallKind::Unreachable | StallKind::BrokenLink => {
            "Leadership moves to other nodes where they have enough in-sync replicas. This node returns by itself \
             once it has worked for a while."
        }
        StallKind::Follower => {
            "The follower leaves the ISRs that have enough other members. It rejoins once it has kept up for a \
             while."
        }
    }
}
