//! The tools that prepare the files of a stopped node. No running node uses them.

pub mod quorum_recovery;
pub mod restore;
