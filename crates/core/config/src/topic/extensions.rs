//! The topic configs that Apache Kafka does not have. The `confluent.*` names are those of Confluent Server.

use ottla_protocol::records::SubjectNameStrategy;

use crate::Cost::Nothing;
use crate::Owner::{Operation, Portable};
use crate::Validator::{Any, AtLeast, Ids, OneOf};
use crate::inherited::{key, same};
use crate::typed::keys;
use crate::{broker, cost};

const STRATEGIES: [&str; 3] = SubjectNameStrategy::CLASS_NAMES;

keys! {
    /// DescribeConfigs lists these only if they are set or requested by name, so that tools which copy all of a topic's
    /// configs to Apache Kafka keep working.
    pub const EXTENSIONS;

    CONFLUENT_KEY_SCHEMA_VALIDATION: Boolean = "confluent.key.schema.validation",
        "false", Any, (Portable, Nothing), &[],
        "Whether every non-null key must have the id of a schema that is registered under its subject.";
    CONFLUENT_KEY_SUBJECT_NAME_STRATEGY: String = "confluent.key.subject.name.strategy",
        STRATEGIES[0], OneOf(&STRATEGIES), (Portable, Nothing), &[],
        "The subject of a key: TOPIC-key (TopicNameStrategy), the record type's full name (RecordNameStrategy), or \
         TOPIC-NAME (TopicRecordNameStrategy).";
    OTTLA_KEY_PAYLOAD_VALIDATION: Boolean = "ottla.key.payload.validation",
        "false", Any, (Portable, Nothing), &[],
        "Whether every non-null key must also match its schema. Implies validation of the id.";
    CONFLUENT_VALUE_SCHEMA_VALIDATION: Boolean = "confluent.value.schema.validation",
        "false", Any, (Portable, Nothing), &[],
        "Whether every non-null value must have the id of a schema that is registered under its subject.";
    CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY: String = "confluent.value.subject.name.strategy",
        STRATEGIES[0], OneOf(&STRATEGIES), (Portable, Nothing), &[],
        "The subject of a value: TOPIC-value (TopicNameStrategy), the record type's full name (RecordNameStrategy), \
         or TOPIC-NAME (TopicRecordNameStrategy).";
    OTTLA_VALUE_PAYLOAD_VALIDATION: Boolean = "ottla.value.payload.validation",
        "false", Any, (Portable, Nothing), &[],
        "Whether every non-null value must also match its schema. Implies validation of the id.";
    OTTLA_BALANCER_MOVING_PARTITIONS: List = crate::balancer::MOVING_PARTITIONS,
        "", Ids, (Operation("self-healing"), Nothing), &[],
        "Set by self-healing: the partitions that it is moving. Their new replicas are throttled.";
    OTTLA_RESTORE_ID: String = "ottla.restore.id",
        "", Any, (Operation("`ottla restore --topic` or `ottla mirror`"), Nothing), &[],
        "Set by `ottla restore --topic` or `ottla mirror` until the topic is complete. Meanwhile, other clients cannot \
         write to the topic, and see it only if it is a readable copy. Neither retention nor compaction applies.";
    OTTLA_MIRROR_GENERATION: Long = "ottla.mirror.generation",
        "0", Any, (Operation("`ottla mirror`"), Nothing), &[],
        "Raised by each process of `ottla mirror` in the topic that holds the mirror's state, to fence the earlier \
         ones.";
    OTTLA_MIRROR_ACCESS: String = "ottla.mirror.access",
        "hidden", OneOf(&["hidden", "readable", "failed"]), (Operation("`ottla mirror`"), Nothing), &[],
        "Set by `ottla mirror run --readable` in each copy. Clients can read a `readable` one, and their fetches from a \
         `failed` one get POLICY_VIOLATION. So do all writes.";
    OTTLA_MIRROR_SOURCE_TOPICS: List = "ottla.mirror.source.topics",
        "", Any, (Operation("`ottla mirror`"), Nothing), &[],
        "Set by `ottla mirror` in the topic that holds its state: the names of the source's topics, or `*` if they are \
         too many. No such topic is created automatically.";
    OTTLA_FLUSH_BEFORE_ACK: Boolean = "ottla.flush.before.ack",
        "true", Any, (Portable, cost::FLUSH_BEFORE_ACK), &[same(broker::OTTLA_FLUSH_BEFORE_ACK)],
        "Whether every in-sync replica flushes a record before it is acknowledged and consumers get it. With false, \
         a power loss can take recent records, and acks=1 waits only for the leader. Transactions are flushed in \
         either case.";
    OTTLA_RETENTION_HOLD_ACTIVE_MS: Long = "ottla.retention.hold.active.ms",
        "2592000000", AtLeast(0), (Portable, cost::RETENTION), &[],
        "Retention waits for every group that has been active in the topic within this time, until the disk gets \
         tight. 0 turns that off, and is the default once retention.ms or retention.bytes is set, in the topic or the \
         broker.";
    OTTLA_RETENTION_HOLD_GROUPS: List = "ottla.retention.hold.groups",
        "", Any, (Portable, cost::HOLD), &[],
        "The consumer groups and share groups whose unread records stay beyond retention.ms and retention.bytes. * \
         stands for every group that consumes the topic. While a group's position is unknown, all records stay. A \
         broker whose disk is nearly full applies ordinary retention again. AlterConfigs keeps the value unless it \
         names this config.";
}
