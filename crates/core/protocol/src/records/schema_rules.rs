//! A topic's settings for broker-side schema validation.

/// Determines the subject under which a record's schema must be registered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubjectNameStrategy {
    /// `<topic>-key` or `<topic>-value`.
    Topic,
    /// The full name of the record type.
    Record,
    /// `<topic>-<full name of the record type>`.
    TopicRecord,
}

impl SubjectNameStrategy {
    /// The values of the topic config, in the order of the variants. They are the names of Confluent's classes.
    pub const CLASS_NAMES: [&'static str; 3] = [
        "io.confluent.kafka.serializers.subject.TopicNameStrategy",
        "io.confluent.kafka.serializers.subject.RecordNameStrategy",
        "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
    ];

    /// Parses one of [`Self::CLASS_NAMES`].
    #[must_use]
    pub fn from_class_name(name: &str) -> Option<Self> {
        let mut all = Self::CLASS_NAMES.into_iter().zip([Self::Topic, Self::Record, Self::TopicRecord]);
        all.find(|(class, _)| *class == name).map(|(_, strategy)| strategy)
    }
}

/// How the keys or the values of a topic are validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SchemaRule {
    /// Where the schema must be registered.
    pub strategy: SubjectNameStrategy,
    /// Whether the payload must also match the schema.
    pub validates_payload: bool,
}

/// How a topic's records are validated against the schema registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaRules {
    /// The topic's name.
    pub topic: String,
    /// The rule for keys, or `None` if they are not validated.
    pub key: Option<SchemaRule>,
    /// The rule for values, or `None` if they are not validated.
    pub value: Option<SchemaRule>,
}

impl SchemaRules {
    /// Whether validation needs parsed schemas. If not, validation only looks up ids, which is cheap.
    #[must_use]
    pub fn needs_schemas(&self) -> bool {
        let mut rules = self.key.iter().chain(&self.value);
        rules.any(|rule| rule.validates_payload || rule.strategy != SubjectNameStrategy::Topic)
    }
}
