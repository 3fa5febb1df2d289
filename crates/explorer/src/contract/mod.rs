//! What the page and a world say to each other (`docs/explorer-contract.md`; in TypeScript: `web/src/contract/`).
//!
//! Times are µs since the run began. End offsets are exclusive.

mod command;
mod event;
mod filter;
mod frame;
mod id;
mod limits;
mod lookup;
mod refusal;
mod sentences;
mod spec;
mod state;
mod story;

pub(crate) use command::present;
pub use command::{Addition, Author, Command, Fault, Peers, SeekTo, TimedCommand};
pub use event::{Detail, Event, EventView, Level};
pub use filter::Filter;
pub use frame::{Flag, Frame, Run, Stopped, Trouble};
pub use id::{Id, Name, Part, Rec, Seq, Target};
pub(crate) use limits::{LATENCY_MAX_US, check_text, check_topic_config, within};
pub use limits::{LIMITS, Limits};
pub use refusal::{Code, Refusal};
pub(crate) use sentences::thousands;
pub use spec::{ClusterSpec, CommitMode, Config, GroupSpec, Keys, ProducerSpec, TopicSpec};
pub use state::{
    ActiveFault, Batch, Broker, Cell, CommitRecord, Controller, Ending, Group, GroupOffset, Ledger, Member,
    MemberState, MetadataRecord, Metric, Moved, Partition, Producer, Reading, Rebalance, Replica, Source, State, Story,
    Topic, Verdict, Voter,
};
pub use story::{Act, Expectation, Question, Spec, Stage, Variant, When};

/// The version of the contract. It rises only with a change that breaks its readers.
pub const VERSION: u32 = 1;
