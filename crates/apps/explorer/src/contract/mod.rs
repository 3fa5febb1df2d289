//! The JSON protocol between the page and a simulation. See `docs/internals/explorer-contract.md`.
//!
//! `cargo xtask docs` describes these types in `docs/reference/explorer.json`, from which the page's TypeScript types
//! are generated. They derive `JsonSchema` only in this crate's tests, so that no other build pays for it.
//!
//! Times are in µs since the start of the run. End offsets are exclusive.

mod challenge;
mod command;
mod describe;
mod error;
mod event;
mod filter;
mod frame;
mod group;
mod id;
mod limits;
mod live;
mod lookup;
mod message;
mod registry;
mod result;
mod scenario;
mod script;
mod spec;
mod state;
mod transaction;

pub use challenge::{Challenge, ChallengeOption};
pub(crate) use command::present;
pub use command::{ActiveFault, Addition, Author, Command, Fault, Peers, SeekTo, TimedCommand};
pub(crate) use describe::format_thousands;
pub use error::{Code, RequestError};
pub use event::{Detail, Event, EventView, Level, RecordHeader};
pub use filter::Filter;
pub use frame::{FaultSpan, Flag, Frame, Run, StepMark, StopReason};
pub use group::{
    CommitRecord, Group, GroupOffset, Member, MemberState, OffsetRange, PartitionMove, Rebalance, RecordLock,
};
pub use id::{Id, Name, Part, Rec, Seq, Target};
pub(crate) use limits::{LATENCY_MAX_US, SCHEMAS_TOPIC, check_range, check_text, check_topic_config};
pub use limits::{LIMITS, Limits};
pub use live::{LiveCluster, LiveState, Omitted};
pub use message::{Message, MessageField, MessageFilter};
pub use registry::{Registry, SchemaRejection, SchemaVersion, Subject};
pub use result::{GroupResult, ResultEntry, ResultRow};
pub use scenario::{Expectation, Quiz, Spec, Stage, Step, Trigger, Variant};
pub use script::Script;
pub use spec::{
    ClusterSpec, CommitMode, Compatibility, Config, ErrorPolicy, GroupRole, GroupSpec, Keys, OrderSchema, OutputSpec,
    ProducerSpec, RegistrySpec, ResultKind, TopicSpec,
};
pub use state::{
    Batch, Broker, Cell, Controller, Damage, DamageStatus, Ending, ExpectationResult, Ledger, MetadataRecord, Metric,
    Narration, Partition, Producer, Replica, ResultValue, Source, SourceProgress, State, TopKey, Topic, Voter,
};
pub use transaction::{BlockingTransaction, Transaction, TransactionStatus};

/// The contract version. It is incremented only for breaking changes.
pub const VERSION: u32 = 1;
