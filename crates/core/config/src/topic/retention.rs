//! The one value that says which records a topic keeps (ADR 0053).

use super::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS, Hold};
use super::{CLEANUP_POLICY, RETENTION_BYTES, RETENTION_MS};

/// What a topic keeps, according to its configs.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RetentionPolicy {
    /// Whether `cleanup.policy` includes `delete`.
    pub deletes: bool,
    /// Whether it includes `compact`.
    pub compacts: bool,
    /// `retention.ms`, unless that deletes nothing.
    pub max_age_ms: Option<u64>,
    /// `retention.bytes`, unless that deletes nothing.
    pub max_bytes: Option<u64>,
    /// The groups whose unread records stay beyond those limits.
    pub hold: Option<Hold>,
}

impl RetentionPolicy {
    /// The topic configs that a policy consists of. The first three inherit broker configs whose names start with
    /// `log.`. Apache Kafka lacks the others.
    pub const CONFIGS: [&'static str; 5] =
        [CLEANUP_POLICY.name, RETENTION_MS.name, RETENTION_BYTES.name, HOLD_GROUPS, HOLD_ACTIVE_MS];

    /// Combines the values of [`Self::CONFIGS`]. A negative limit stands for none.
    #[must_use]
    pub fn new(cleanup_policy: &[String], retention_ms: i64, retention_bytes: i64, hold: Option<Hold>) -> Self {
        let has_policy = |name| cleanup_policy.iter().any(|item| item.trim() == name);
        let deletes = has_policy("delete");
        let limit = |value: i64| if deletes { u64::try_from(value).ok() } else { None };

        let max_age_ms = limit(retention_ms);
        let max_bytes = limit(retention_bytes);
        let policy = Self { deletes, compacts: has_policy("compact"), max_age_ms, max_bytes, hold };
        if policy.expires() { policy } else { policy.without_limits() }
    }

    /// Reads the effective configs of a topic, as a broker describes them. Returns `None` if one of Apache Kafka's is
    /// missing, or if a number is invalid.
    pub fn of<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let cleanup_policy = Vec::from_iter(value_of(CLEANUP_POLICY.name)?.split(',').map(str::to_owned));
        let retention_ms = value_of(RETENTION_MS.name)?.trim().parse().ok()?;
        let retention_bytes = value_of(RETENTION_BYTES.name)?.trim().parse().ok()?;

        let active_ms = value_of(HOLD_ACTIVE_MS).unwrap_or("0").trim().parse().ok()?;
        let hold = Hold::parse(value_of(HOLD_GROUPS).unwrap_or_default(), active_ms);
        Some(Self::new(&cleanup_policy, retention_ms, retention_bytes, hold))
    }

    /// Returns the policy of a topic whose start only a request moves. Its list of groups stays.
    #[must_use]
    pub fn without_limits(self) -> Self {
        let hold = self.hold.filter(Hold::has_list).map(|hold| Hold { max_idle_ms: None, ..hold });
        Self { max_age_ms: None, max_bytes: None, hold, ..self }
    }

    /// Returns whether age or size ever deletes a record.
    #[must_use]
    pub const fn expires(&self) -> bool {
        self.max_age_ms.is_some() || self.max_bytes.is_some()
    }

    /// Returns whether this policy can remove a record that `other` keeps.
    #[must_use]
    pub fn keeps_less_than(&self, other: &Self) -> bool {
        let is_lower = |own: Option<u64>, other: Option<u64>| own.unwrap_or(u64::MAX) < other.unwrap_or(u64::MAX);
        let has_lower_limit = is_lower(self.max_age_ms, other.max_age_ms) || is_lower(self.max_bytes, other.max_bytes);

        let lacks_holder = match (&self.hold, &other.hold) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(own), Some(other)) => !own.covers(other),
        };

        has_lower_limit || (lacks_holder && self.expires()) || (self.compacts && !other.compacts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn policy(cleanup_policy: &str, retention_ms: &str, groups: &str, active_ms: &str) -> RetentionPolicy {
        let values = [cleanup_policy, retention_ms, "-1", groups, active_ms];
        RetentionPolicy::of(|name| Some(values[RetentionPolicy::CONFIGS.iter().position(|it| *it == name)?])).unwrap()
    }

    #[test]
    fn a_lower_limit_compaction_or_a_missing_holder_keeps_less() {
        let plain = |cleanup_policy, retention_ms| policy(cleanup_policy, retention_ms, "", "0");
        let held = |groups, active_ms| policy("delete", "5", groups, active_ms);

        for (less, more) in [
            (plain("delete", "5"), plain("delete", "6")),
            (plain("delete", "5"), plain("delete", "-1")),
            (plain("compact,delete", "5"), plain("compact", "5")),
            (plain("compact", "5"), plain("delete", "-1")),
            (plain("delete", "5"), held("a", "0")),
            (held("a", "0"), held("a,b", "0")),
            (held("", "9"), held("*", "0")),
            (held("", "8"), held("", "9")),
        ] {
            assert!(less.keeps_less_than(&more), "{less:?} and {more:?}");
            assert!(!more.keeps_less_than(&less), "{more:?} and {less:?}");
        }

        assert!(!plain("delete", "-1").keeps_less_than(&held("a", "9")), "nothing expires");
    }
}
