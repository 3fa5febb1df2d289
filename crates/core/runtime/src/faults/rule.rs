//! The definition of a rule, and what makes one invalid.

use ottla_engine::api::ListenerType;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;
use serde::{Deserialize, Serialize};

use super::errors;
use super::selection::{GROUP_APIS, PARTITION_APIS, TRANSACTION_APIS};

/// What a rule does to a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// The response has the code [`Rule::error`], or the HTTP status [`Rule::status`].
    #[default]
    Error,
    /// The connection closes without a response.
    Disconnect,
    /// The request waits for [`Rule::ms`].
    Delay,
    /// The request waits until the rule is removed.
    Hold,
    /// The response has a throttle time of [`Rule::ms`], for which the connection is muted (KIP-219).
    Throttle,
}

/// Whether an effect precedes or follows the work of the broker.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum When {
    /// The broker has not applied the request.
    #[default]
    Before,
    /// The broker has applied the request.
    After,
}

/// Changes how the requests that match all of its selectors are answered. `None` selects everything.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// What happens to a request.
    pub effect: Effect,
    /// When it happens.
    #[serde(default)]
    pub when: When,
    /// The code of [`Effect::Error`].
    #[serde(default, with = "by_name")]
    pub error: Option<ErrorCode>,
    /// The HTTP status of [`Effect::Error`] in the schema registry, from 400 to 599.
    pub status: Option<u16>,
    /// The duration of [`Effect::Delay`] and [`Effect::Throttle`].
    pub ms: Option<u32>,
    /// Selects an API. Only a rule for SaslAuthenticate selects logins.
    #[serde(default, with = "by_name")]
    pub api: Option<ApiKey>,
    /// Selects the requests to the schema registry whose path starts with this, instead of Kafka requests.
    pub registry_path: Option<String>,
    /// Selects the requests that list this topic. An error fails only its partitions.
    pub topic: Option<String>,
    /// Narrows `topic` to one partition.
    pub partition: Option<i32>,
    /// Selects the requests that name this group.
    pub group: Option<String>,
    /// Selects the requests that name this transactional id.
    pub transactional_id: Option<String>,
    /// Selects the requests with this `client.id`.
    pub client_id: Option<String>,
    /// Selects the requests to the node with this id.
    pub node: Option<i32>,
    /// The number of selected requests that pass before the rule can fire.
    #[serde(default)]
    pub skip: u64,
    /// The highest number of hits.
    pub times: Option<u64>,
    /// The probability with which the rule fires, in (0, 1].
    pub probability: Option<f64>,
    /// Determines the sequence of decisions for `probability`.
    #[serde(default)]
    pub seed: u64,
}

/// Explains why a rule could never fire, or would simulate something that no broker does.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidRule(pub String);

impl Rule {
    pub(super) fn check(&self) -> Result<(), InvalidRule> {
        self.check_fields().map_err(InvalidRule)?;
        match &self.registry_path {
            Some(path) => self.check_registry(path).map_err(InvalidRule),
            None => self.check_apis().map_err(InvalidRule),
        }
    }

    pub(super) fn is_for_logins(&self) -> bool {
        self.api == Some(ApiKey::SaslAuthenticate)
    }

    fn check_fields(&self) -> Result<(), String> {
        let is_timed = matches!(self.effect, Effect::Delay | Effect::Throttle);
        first_violation([
            (self.effect != Effect::Error && self.error.is_some(), "`error` applies only to the effect error"),
            (is_timed && self.ms.is_none_or(|ms| ms == 0), "a delay or a throttle needs `ms`, of at least 1"),
            (!is_timed && self.ms.is_some(), "`ms` applies only to the effects delay and throttle"),
            (self.partition.is_some() && self.topic.is_none(), "`partition` needs `topic`"),
            (self.partition.is_some_and(i32::is_negative), "`partition` cannot be negative"),
            (self.times == Some(0), "`times` must be at least 1; omit it for no limit"),
            (self.probability.is_some_and(|it| !(it > 0.0 && it <= 1.0)), "`probability` must be above 0 and up to 1"),
            (self.seed != 0 && self.probability.is_none(), "`seed` needs `probability`"),
        ])
    }

    fn check_registry(&self, path: &str) -> Result<(), String> {
        let names = [&self.topic, &self.group, &self.transactional_id, &self.client_id];
        let has_kafka_selector = self.api.is_some() || names.into_iter().any(Option::is_some);
        let is_rejection = self.status.is_some_and(|status| status < 500);
        first_violation([
            (!path.starts_with('/'), "`registry_path` must start with /"),
            (has_kafka_selector, "`node` is the only selector that can be combined with `registry_path`"),
            (self.effect == Effect::Throttle, "the schema registry has no throttle time; use an error with status 429"),
            (self.error.is_some(), "an error of the schema registry has a `status` instead of an `error`"),
            (self.effect == Effect::Error && self.status.is_none(), "an error of the schema registry needs `status`"),
            (self.effect != Effect::Error && self.status.is_some(), "`status` applies only to the effect error"),
            (self.status.is_some_and(|status| !(400..600).contains(&status)), "`status` must be from 400 to 599"),
            (is_rejection && self.when == When::After, "a status below 500 means that nothing was applied"),
        ])
    }

    /// Checks that some request can match all selectors, and that it can fail with the rule's error.
    fn check_apis(&self) -> Result<(), String> {
        first_violation([
            (self.status.is_some(), "`status` needs `registry_path`"),
            (self.effect == Effect::Error && self.error.zip(self.api).is_none(), "an error needs `api` and `error`"),
            (self.is_for_logins() && self.effect == Effect::Throttle, "a login has no throttle time; use a delay"),
            (self.is_for_logins() && self.when == When::After, "a login changes nothing, so it has no `after`"),
        ])?;

        let mut apis = self.api.map_or_else(|| ApiKey::ALL.to_vec(), |api| vec![api]);
        if !self.is_for_logins() {
            apis.retain(|api| ListenerType::Broker.supports(*api) && !errors::EXEMPT_APIS.contains(api));
        }

        if apis.is_empty() {
            return Err("rules apply only to the APIs that clients use; for logins, select SaslAuthenticate".to_owned());
        }

        let topic_apis = [PARTITION_APIS, &[ApiKey::Metadata]].concat();
        for (field, is_set, selectable) in [
            ("topic", self.topic.is_some(), &*topic_apis),
            ("partition", self.partition.is_some(), PARTITION_APIS),
            ("group", self.group.is_some(), GROUP_APIS),
            ("transactional_id", self.transactional_id.is_some(), TRANSACTION_APIS),
        ] {
            apis.retain(|api| !is_set || selectable.contains(api));
            if apis.is_empty() {
                let selectable = list(selectable);
                return Err(format!("no request can match, because `{field}` selects only these APIs: {selectable}"));
            }
        }

        self.api.zip(self.error).map_or(Ok(()), |(api, error)| self.check_error(api, error))
    }

    fn check_error(&self, api: ApiKey, error: ErrorCode) -> Result<(), String> {
        let mut possible = errors::possible(api).ok_or_else(|| {
            let apis = Vec::from_iter(ApiKey::ALL.iter().copied().filter(|api| errors::possible(*api).is_some()));
            format!("an error cannot be injected into {}, but only into {}", api.name(), list(&apis))
        })?;
        if !possible.contains(&error) {
            // The list for a share session has only the errors that fail the whole request.
            let scope = if matches!(api, ApiKey::ShareFetch | ApiKey::ShareAcknowledge) { " as a whole" } else { "" };
            let api = api.name();
            let error = error.name();
            return Err(format!("{api}{scope} cannot return {error}; it can return {}", list(&possible)));
        }

        possible.retain(|code| errors::may_follow_effect(*code));
        if self.when == When::After && !possible.contains(&error) {
            let error = error.name();
            let possible = list(&possible);
            return Err(format!("{error} means that nothing was applied; use `before`, or one of {possible}"));
        }

        Ok(())
    }
}

/// Fails with the message of the first condition that is true.
fn first_violation<const N: usize>(violations: [(bool, &str); N]) -> Result<(), String> {
    match violations.into_iter().find(|(is_violated, _)| *is_violated) {
        Some((_, message)) => Err(message.to_owned()),
        None => Ok(()),
    }
}

/// A value that JSON refers to by its name in the protocol.
trait Named: Copy + 'static {
    const ALL: &[Self];
    /// Other names that are accepted.
    const ALIASES: &[(&str, Self)] = &[];
    /// Completes "expected ...".
    const EXPECTED: &str;

    fn name(self) -> &'static str;
}

impl Named for ApiKey {
    const ALL: &[Self] = Self::ALL;
    const EXPECTED: &str = "the name of an API, such as Produce or OffsetCommit";

    fn name(self) -> &'static str {
        Self::name(self)
    }
}

impl Named for ErrorCode {
    const ALL: &[Self] = Self::ALL;
    const ALIASES: &[(&str, Self)] = errors::LIBRDKAFKA_NAMES;
    const EXPECTED: &str = "the name of an error code, such as NOT_LEADER_OR_FOLLOWER";

    fn name(self) -> &'static str {
        Self::name(self)
    }
}

fn list<T: Named>(values: &[T]) -> String {
    Vec::from_iter(values.iter().map(|it| it.name())).join(", ")
}

mod by_name {
    use serde::de::{Error as _, Unexpected};
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    use super::Named;

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(super) fn serialize<T: Named, S: Serializer>(value: &Option<T>, to: S) -> Result<S::Ok, S::Error> {
        value.map(T::name).serialize(to)
    }

    pub(super) fn deserialize<'de, T: Named, D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
        let Some(name) = Option::<String>::deserialize(from)? else { return Ok(None) };
        let short_name = name.trim_start_matches("RD_KAFKA_RESP_ERR_");
        let mut names = T::ALL.iter().map(|it| (it.name(), *it)).chain(T::ALIASES.iter().copied());
        let value = names.find(|(known, _)| known.eq_ignore_ascii_case(short_name)).map(|(_, value)| value);
        value.map(Some).ok_or_else(|| D::Error::invalid_value(Unexpected::Str(&name), &T::EXPECTED))
    }
}
