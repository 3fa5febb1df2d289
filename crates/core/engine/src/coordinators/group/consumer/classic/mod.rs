//! Support for classic protocol members in a consumer group, which allows migrating a group one member at a time
//! (KIP-848).
//!
//! A classic member sends JoinGroup, SyncGroup and Heartbeat as usual. The group has no leader: the coordinator assigns
//! the partitions, and the member epoch serves as the generation id. REBALANCE_IN_PROGRESS prompts the member to
//! rejoin. If the migration policy allows it, the group changes type as follows:
//!
//! - Upgrade: when a consumer protocol member joins a `Stable` classic group, the group becomes a consumer group. The
//!   existing members stay in it as classic members.
//! - Downgrade: when the last consumer protocol member leaves and classic members remain, the group becomes a classic
//!   group and rebalances.

mod downgrade;
mod join;
mod leave;
mod sync;
mod upgrade;
