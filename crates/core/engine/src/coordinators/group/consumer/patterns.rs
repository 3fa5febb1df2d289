//! Regular expression subscriptions, in RE2 syntax and matched against whole topic names.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;

use super::{Change, ConsumerGroup, Context, Outcome, VisibleTopics};
use crate::api::ApiError;
use crate::primitives::regex::{GROWTH_LIMIT_BYTES, Regex};
use crate::primitives::time::Mono;

/// The minimum time between two rounds of matching all of a group's patterns against all topics.
const REFRESH_INTERVAL_MS: i64 = 10_000;

/// The cost of compiling a pattern. Costs in this module are estimates of CPU time. One unit is the time needed to grow
/// the regex engine's DFA by one byte. The DFA is built lazily, and building it dominates the matching time.
const COMPILE_COST_BYTES: usize = GROWTH_LIMIT_BYTES / 8;

/// Scanning this many bytes of topic names costs as much as growing the DFA by one byte.
const NAME_BYTES_PER_COST: usize = 4;

/// The pause between two steps of a round. A step ends once its cost reaches `GROWTH_LIMIT_BYTES`.
const PAUSE_MS: i64 = 50;

/// The state of matching a group's patterns against the topics.
#[derive(Debug, Default)]
pub(in crate::coordinators::group) struct Resolution {
    /// The [`Context::version`] of the last round.
    version: Option<u64>,
    /// When the last round started.
    at: Option<Mono>,
    /// The round in progress, if any.
    round: Option<Round>,
}

impl Resolution {
    pub(super) const fn is_in_progress(&self) -> bool {
        self.round.is_some()
    }

    /// Records that a round has just run. Called after the group's first pattern is added, because matching the only
    /// pattern amounts to a full round.
    pub(super) const fn begin(&mut self, cx: &Context<'_>) {
        self.version = Some(cx.version);
        self.at = Some(cx.now.mono);
    }
}

/// One pass of matching all patterns against all topics, which may span several steps.
#[derive(Debug)]
struct Round {
    /// The last pattern matched. Patterns are processed in sorted order.
    last: String,
    /// When the round may resume.
    next_at: Mono,
    has_changed: bool,
    /// Whether this is the first round since the group was loaded.
    is_first: bool,
}

/// The topics that a pattern matches.
#[derive(Debug)]
pub(super) struct Matches {
    pub(super) topics: OrdSet<String>,
    /// The cost of compiling the pattern and matching all names, in the same unit as `COMPILE_COST_BYTES`.
    cost_bytes: usize,
}

fn invalid_regex(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRegularExpression, message)
}

/// Finds the topics that a pattern matches. Rejects the pattern if matching is too expensive or the names do not fit in
/// a record.
pub(super) fn find(pattern: &str, cx: &Context<'_>) -> Result<Matches, ApiError> {
    let mut regex = Regex::new(pattern).map_err(|error| invalid_regex(format!("SubscribedTopicRegex {error}")))?;
    let mut topics = OrdSet::new();
    let mut name_bytes = 0;
    let mut found_bytes = 0;

    // Filter out hidden topics before matching. Otherwise the cost of matching would leak information about their
    // names.
    let is_visible = |name: &str| match cx.visible_topics {
        VisibleTopics::All => true,
        VisibleTopics::Describable(access) => access.may_describe_topic(name),
        VisibleTopics::Unknown => false,
    };

    for name in cx.topics.iter().map(|topic| &topic.name).filter(|name| is_visible(name)) {
        let is_match = regex.is_match(name).ok_or_else(|| {
            invalid_regex(format!(
                "SubscribedTopicRegex `{pattern}` takes too much time to match against the topic names. Use a simpler \
                 pattern."
            ))
        })?;

        name_bytes += name.len();
        if is_match {
            found_bytes += size_of::<i16>() + name.len();
            topics.insert(name.to_string());
        }
    }

    let max_bytes = cx.settings.common.member_max_bytes;
    if found_bytes > max_bytes {
        let count = topics.len();
        return Err(invalid_regex(format!(
            "SubscribedTopicRegex `{pattern}` matches {count} topics whose names total {found_bytes} bytes, but the \
             limit is {max_bytes}. Use a narrower pattern."
        )));
    }

    let cost_bytes = COMPILE_COST_BYTES + regex.growth_bytes() + name_bytes / NAME_BYTES_PER_COST;
    Ok(Matches { topics, cost_bytes })
}

impl ConsumerGroup {
    /// Returns one pattern that matches what any of the members' patterns does, if they have any.
    pub(in crate::coordinators::group) fn combined_pattern(&self) -> Option<String> {
        let alternatives = Vec::from_iter(self.durable.protocol.patterns.keys().map(|it| format!("(?:{it})")));
        (!alternatives.is_empty()).then(|| alternatives.join("|"))
    }

    /// Removes unused patterns and refreshes the rest. Returns `true` at the end of a round if any pattern's matches
    /// may have changed.
    ///
    /// A new pattern is matched when a member sends it. This method picks up topics that are created later.
    pub(super) fn update_patterns(&mut self, cx: &Context<'_>, out: &mut Outcome) -> bool {
        let is_stale = |pattern: &&String| !self.durable.protocol.patterns.contains_key(*pattern);
        let stale: Vec<_> = self.durable.protocol.resolved.keys().filter(is_stale).cloned().collect();
        for pattern in stale {
            self.write_pattern(&pattern, None, cx.version, cx.now.wall, out);
        }

        if matches!(cx.visible_topics, VisibleTopics::Unknown) {
            return false;
        }

        let Resolution { version, at, round } = &mut self.transient;
        let is_refresh_due = at.is_none_or(|at| cx.now.mono >= at.plus_ms(REFRESH_INTERVAL_MS));
        if round.is_none()
            && is_refresh_due
            && *version != Some(cx.version)
            && !self.durable.protocol.patterns.is_empty()
        {
            let is_first = version.is_none();
            *version = Some(cx.version);
            *at = Some(cx.now.mono);
            *round = Some(Round { last: String::new(), next_at: cx.now.mono, has_changed: false, is_first });
        }

        round.take_if(|round| cx.now.mono >= round.next_at).is_some_and(|round| self.continue_round(round, cx, out))
    }

    /// Continues a round. Returns `true` if the round completes and any pattern's matches may have changed.
    fn continue_round(&mut self, mut round: Round, cx: &Context<'_>, out: &mut Outcome) -> bool {
        let mut cost_bytes = 0;
        while let Some(pattern) = self.pattern_after(&round.last) {
            if cost_bytes >= GROWTH_LIMIT_BYTES {
                round.next_at = cx.now.mono.plus_ms(PAUSE_MS);
                // If the first round after loading needs a pause, assume that the matches have changed. A round writes
                // new matches as it goes, but bumps the epoch only at its end. If the previous coordinator stopped
                // during a pause, it may have written new matches without the bump, and this round would not see them
                // as changes.
                round.has_changed |= round.is_first;
                self.transient.round = Some(round);
                return false;
            }

            match find(&pattern, cx) {
                Ok(found) => {
                    cost_bytes += found.cost_bytes;
                    round.has_changed |= self.update_resolved(&pattern, &found.topics, cx, out);
                }
                // The pattern is now rejected, for example because the coordinator that accepted it had different
                // limits. Keep its previous matches.
                Err(ApiError { message, .. }) => {
                    cost_bytes += GROWTH_LIMIT_BYTES;
                    out.changes.push(Change::PatternFailed { reason: message });
                }
            }

            round.last = pattern;
        }

        round.has_changed
    }

    fn pattern_after(&self, last: &str) -> Option<String> {
        let rest = self.durable.protocol.patterns.range::<str, _>((Bound::Excluded(last), Bound::Unbounded));
        rest.map(|(pattern, _)| pattern.clone()).next()
    }

    /// Writes a pattern's matching topics unless they are already stored. Returns whether the set of matches changed.
    pub(super) fn update_resolved(
        &mut self,
        pattern: &str,
        topics: &OrdSet<String>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> bool {
        let before = self.durable.protocol.resolved.get(pattern);
        if before == Some(topics) {
            return false;
        }

        let has_changed = before.is_some() || !topics.is_empty();
        self.write_pattern(pattern, Some(topics), cx.version, cx.now.wall, out);
        has_changed
    }
}
