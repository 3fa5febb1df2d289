//! File names, and the formats of all files other than segments, indexes and the journal. Except for [`bounds`]
//! and [`kept`], they match Apache Kafka's.

pub(crate) mod bounds;
pub(crate) mod checkpoint;
pub(crate) mod checksummed;
pub(crate) mod clean_shutdown;
pub(crate) mod kept;
pub(crate) mod names;
pub(crate) mod partition_metadata;
pub(crate) mod producer_snapshot;
pub(crate) mod properties;
