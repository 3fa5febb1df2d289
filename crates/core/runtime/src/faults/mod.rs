//! Rules that inject faults into the requests of clients. Test mode and the simulator share them.
//!
//! A driver passes each request to [`Rules::intercept`] before it admits it, and carries out the resulting [`Fault`].

mod errors;
mod positions;
mod rule;
mod selection;
#[cfg(test)]
mod tests;

use ottla_engine::effect::Response;
use ottla_engine::input::Request;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use ottla_random::split_mix;
use serde::Serialize;

pub use self::positions::{FetchOffsets, Positions};
pub use self::rule::{Effect, InvalidRule, Rule, When};
pub use self::selection::TopicIds;
use self::selection::{PARTITION_APIS, TopicKey, is_same, names_group, names_transaction};

/// The last version of Fetch that reports every error by partition.
const FETCH_WITHOUT_SESSIONS: i16 = 6;

/// A rule that is in force, and its counters.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ActiveRule {
    /// Counts from 1, and is never reused.
    pub id: u64,
    /// The definition.
    #[serde(flatten)]
    pub rule: Rule,
    /// The number of requests that the rule has selected while it could still fire.
    pub matches: u64,
    /// The number of requests on which it has fired.
    pub hits: u64,
    #[serde(skip)]
    random: u64,
}

/// The rules of a cluster, oldest first.
#[derive(Debug, Default)]
pub struct Rules {
    active: Vec<ActiveRule>,
    last_id: u64,
}

/// What a driver must do with a request.
#[derive(Debug)]
pub enum Fault {
    /// Complete the request without passing it to the engine.
    Respond(Response),
    /// Serve the request, and change its response.
    Amend(Amendment),
    /// Serve the request, and wait before or after that.
    Wait(Wait),
    /// Serve the request, and then mute its connection for this many ms.
    Throttle(u32),
}

/// What a driver must do with a login, or with a request to the schema registry.
#[derive(Debug, Clone, Copy)]
pub enum Interruption {
    /// Reject it. For the schema registry, this has the HTTP status.
    Fail(Option<u16>),
    /// Close its connection without a response.
    Close,
    /// Wait, and then continue.
    Wait(Wait),
}

/// A change to the response of a request that has been served.
#[derive(Debug)]
pub enum Amendment {
    /// Fails the partitions in this response, or everything if the API has no partitions.
    Fail(Box<ResponseBody>),
    /// Closes the connection, for this reason.
    Close(String),
}

/// A wait that ends after some time, or when its rule is removed.
#[derive(Debug, Clone, Copy)]
pub struct Wait {
    /// The id of the rule.
    pub rule: u64,
    /// Whether the request or its response waits.
    pub when: When,
    /// The longest wait.
    pub ms: Option<u32>,
}

impl Rules {
    /// Adds a rule.
    ///
    /// # Errors
    /// The rule is invalid.
    pub fn add(&mut self, rule: Rule) -> Result<ActiveRule, InvalidRule> {
        rule.check()?;
        self.last_id += 1;
        let added = ActiveRule { id: self.last_id, random: rule.seed, rule, matches: 0, hits: 0 };
        self.active.push(added.clone());
        Ok(added)
    }

    /// Removes and returns the rules whose ids `select` accepts.
    pub fn remove(&mut self, select: impl Fn(u64) -> bool) -> Vec<ActiveRule> {
        self.active.extract_if(.., |it| select(it.id)).collect()
    }

    /// Returns all rules, including those that have reached their limit.
    #[must_use]
    pub fn list(&self) -> &[ActiveRule] {
        &self.active
    }

    /// Returns a rule, unless it has been removed.
    #[must_use]
    pub fn get(&self, id: u64) -> Option<&ActiveRule> {
        self.active.iter().find(|it| it.id == id)
    }

    /// Returns whether any rule can still fire.
    #[must_use]
    pub fn can_fire(&self) -> bool {
        self.active.iter().any(ActiveRule::can_fire)
    }

    /// Applies the oldest rule that fires on a client's request to `node`. Removes the partitions that must not be
    /// served from the request.
    pub fn intercept(&mut self, node: NodeId, request: &mut Request, topic_ids: TopicIds<'_>) -> Option<Fault> {
        if errors::EXEMPT_APIS.contains(&request.body.api_key()) {
            return None;
        }

        let mut candidates =
            Vec::from_iter(self.active.iter_mut().filter(|it| it.can_fire() && it.rule.selects(node, request)));

        // An incremental Fetch does not list its partitions, so make the consumer do without a session (KIP-227).
        if let RequestBody::Fetch(fetch) = &mut request.body
            && candidates.iter().any(|it| it.rule.needs_partitions())
        {
            if fetch.session_epoch > 0 {
                let body = failure(&request.body, request.version, ErrorCode::FetchSessionIdNotFound);
                return Some(Fault::Respond(Response::Body(Box::new(body))));
            }
            fetch.session_epoch = -1;
        }

        candidates.iter_mut().find_map(|it| it.apply(request, topic_ids))
    }

    /// Applies the oldest rule that fires on a login that `node` is about to accept.
    pub fn intercept_login(&mut self, node: NodeId, client_id: &str) -> Option<Interruption> {
        let selects = |rule: &Rule| rule.is_for_logins() && rule.client_id.as_deref().is_none_or(|id| id == client_id);
        self.interrupt(node, selects).map(|(_, interruption)| interruption)
    }

    /// Applies the oldest rule that fires on a request to the schema registry of `node`.
    pub fn intercept_registry(&mut self, node: NodeId, path: &str) -> Option<(When, Interruption)> {
        self.interrupt(node, |rule| rule.registry_path.as_deref().is_some_and(|prefix| path.starts_with(prefix)))
    }

    fn interrupt(&mut self, node: NodeId, selects: impl Fn(&Rule) -> bool) -> Option<(When, Interruption)> {
        for active in &mut self.active {
            if active.can_fire() && active.rule.selects_node(node) && selects(&active.rule) && active.count_match() {
                let interruption = match active.rule.effect {
                    Effect::Error => Interruption::Fail(active.rule.status),
                    Effect::Disconnect => Interruption::Close,
                    Effect::Delay | Effect::Hold => Interruption::Wait(active.wait()),
                    Effect::Throttle => unreachable!("a valid rule throttles only Kafka requests"),
                };
                return Some((active.rule.when, interruption));
            }
        }

        None
    }
}

impl Rule {
    fn selects_node(&self, node: NodeId) -> bool {
        self.node.is_none_or(|id| id == node.get())
    }

    /// Applies all selectors except the topic.
    fn selects(&self, node: NodeId, request: &Request) -> bool {
        self.selects_node(node)
            && self.registry_path.is_none()
            && self.api.is_none_or(|api| api == request.body.api_key())
            && self.client_id.as_deref().is_none_or(|id| id == request.client_id.as_deref().unwrap_or_default())
            && self.group.as_deref().is_none_or(|id| names_group(&request.body, id))
            && self.transactional_id.as_deref().is_none_or(|id| names_transaction(&request.body, id))
    }

    /// Returns whether the rule applies to the partitions or topics of a request, and not to the request as a whole.
    fn needs_partitions(&self) -> bool {
        let has_partitions = |api| api == ApiKey::Metadata || PARTITION_APIS.contains(&api);
        self.topic.is_some() || (self.effect == Effect::Error && self.api.is_some_and(has_partitions))
    }
}

impl ActiveRule {
    fn can_fire(&self) -> bool {
        self.rule.times.is_none_or(|times| self.hits < times)
    }

    /// Counts a selected request, and returns whether the rule fires on it.
    fn count_match(&mut self) -> bool {
        self.matches += 1;

        // The upper 53 bits give a uniform number in [0, 1).
        let mut draw = || (split_mix(&mut self.random) >> 11) as f64 / (1_u64 << 53) as f64;
        if self.matches <= self.rule.skip || self.rule.probability.is_some_and(|probability| draw() >= probability) {
            return false;
        }

        self.hits += 1;
        true
    }

    const fn wait(&self) -> Wait {
        Wait { rule: self.id, when: self.rule.when, ms: self.rule.ms }
    }

    fn apply(&mut self, request: &mut Request, topic_ids: TopicIds<'_>) -> Option<Fault> {
        let rule = self.rule.clone();
        let topic = rule.topic.as_deref().map(|name| (name, topic_ids(name).unwrap_or_default()));
        let is_selected = |key: TopicKey<'_>, index| {
            topic.is_none_or(|topic| is_same(topic, key)) && (rule.partition.is_none() || rule.partition == index)
        };

        let mut selected = request.body.clone();
        if rule.needs_partitions() && !selection::retain(&mut selected, &is_selected) {
            return None;
        }
        if !self.count_match() {
            return None;
        }

        let close = || Amendment::Close(format!("fault rule {} has fired", self.id));
        let (amendment, has_rest) = match rule.effect {
            Effect::Delay | Effect::Hold => return Some(Fault::Wait(self.wait())),
            Effect::Throttle => return Some(Fault::Throttle(rule.ms.expect("a valid throttle has a duration"))),
            Effect::Disconnect => (close(), false),
            Effect::Error => {
                let version = if rule.api == Some(ApiKey::Fetch) { FETCH_WITHOUT_SESSIONS } else { request.version };
                let code = rule.error.expect("a valid error rule has a code");
                let failed = failure(&selected, version, errors::at_version(code, selected.api_key(), version));

                // Without a response, closing the connection is the only way to report an error.
                let is_silent = matches!(&selected, RequestBody::Produce(it) if it.acks == 0);
                let has_rest = rule.when == When::Before && remove(&mut request.body, &is_selected);
                (if is_silent { close() } else { Amendment::Fail(Box::new(failed)) }, has_rest)
            }
        };

        Some(match amendment {
            _ if has_rest || rule.when == When::After => Fault::Amend(amendment),
            Amendment::Fail(body) => Fault::Respond(Response::Body(body)),
            Amendment::Close(reason) => Fault::Respond(Response::close(reason)),
        })
    }
}

fn failure(body: &RequestBody, version: i16, code: ErrorCode) -> ResponseBody {
    ottla_engine::api::failure(body, version, code).expect("a valid rule fails only a supported API")
}

/// Removes the selected partitions from a request, and returns whether the rest must be served.
fn remove(body: &mut RequestBody, is_selected: &dyn Fn(TopicKey<'_>, Option<i32>) -> bool) -> bool {
    if let RequestBody::Fetch(fetch) = body {
        // A Fetch with an error does not wait.
        fetch.max_wait_ms = 0;
    }
    // Even without topics, a Metadata response lists the brokers.
    selection::retain(body, &|key, index| !is_selected(key, index)) || body.api_key() == ApiKey::Metadata
}

impl Amendment {
    /// Changes the engine's response.
    pub fn apply(self, response: &mut Response) {
        match (self, response) {
            (Self::Fail(failed), Response::Body(body)) => selection::replace(body, *failed),
            (Self::Fail(_), Response::Silent | Response::Close(_)) => {}
            (Self::Close(reason), response) => *response = Response::close(reason),
        }
    }
}
