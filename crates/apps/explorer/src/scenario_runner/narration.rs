//! Keeps a step's narration consistent with the state on screen.
//!
//! The user can change a run at any time, so the sentences are filled in again for every frame, and are withheld while
//! their preconditions do not hold.

use std::sync::Arc;

use serde_json::Value;

use super::expression::{Condition, Scope, placeholders};
use crate::contract::{Author, Detail, Id, Script, State, Step};

/// Builds the event that starts a step's narration. Call this after executing the step's commands. `trigger` is the
/// scope in which the step's trigger fired, before the commands ran.
pub(super) fn start(step: Step, trigger: &Scope, state: &State, t_us: u64) -> Option<Detail> {
    let Step { id, text, requires, highlight, .. } = step;
    let text = text?;

    let then = Scope::of(state, t_us);
    let operands = requires.iter().filter_map(|it| Condition::parse(it).ok()).flat_map(|it| it.operands());
    let bindings = text.iter().chain(&highlight).flat_map(|it| placeholders(it)).chain(operands).filter_map(|path| {
        let value = match path.split_once('.')? {
            ("event", _) => trigger.get(path)?,
            ("then", rest) => then.get(rest)?,
            _ => return None,
        };
        is_small(&value).then(|| (path.to_owned(), value.into_owned()))
    });

    let bindings = bindings.collect();
    let script = Arc::new(Script { text, requires, bindings });
    let scope = then.with_bindings(script.bindings.clone());

    // Fall back to the state before the commands if a placeholder no longer resolves. For example, if the commands
    // crashed the active controller, highlight the controller that was active before.
    let highlight = highlight.map(|it| trigger.interpolate_id(&scope.interpolate_id(&it)));
    Some(Detail::ScenarioStep {
        id,
        text: fill_in(&script, highlight.as_deref(), t_us, &scope, state),
        highlight,
        script,
    })
}

/// Returns whether a value is a scalar or a short list of scalars, such as an ISR. The recording keeps every binding,
/// so a spec must not be able to bind large parts of the state.
fn is_small(value: &Value) -> bool {
    let is_scalar = |value: &Value| !value.is_array() && !value.is_object();
    is_scalar(value) || value.as_array().is_some_and(|items| items.len() <= 16 && items.iter().all(is_scalar))
}

/// Updates the text of a state's narration.
pub(crate) fn refresh(state: &mut State, t_us: u64) {
    let Some(mut narration) = state.narration.take() else { return };
    let scope = Scope::of(state, t_us).with_bindings(narration.script.bindings.clone());
    narration.text = fill_in(&narration.script, narration.highlight.as_deref(), narration.t_us, &scope, state);
    state.narration = Some(narration);
}

fn fill_in(
    script: &Script,
    highlight: Option<&str>,
    started_us: u64,
    scope: &Scope,
    state: &State,
) -> Option<[String; 2]> {
    let mut paths = script.text.iter().flat_map(|sentence| placeholders(sentence));

    // Hide the narration while a user-injected fault is active, because the fault may make the text untrue. The story
    // continues with the next step once a stopped broker is fenced: the preconditions can then see all the effects.
    let is_gone = |id: &Id| state.brokers.iter().any(|it| *id == Id::Broker(it.id) && it.is_fenced && !it.is_running);
    let holds = state.faults().all(|(id, it)| it.by == Author::Scenario || (is_gone(&id) && it.since_us < started_us))
        && highlight.and_then(Id::parse).is_none_or(|id| state.has(&id))
        && paths.all(|path| scope.get(path).is_some_and(|value| !value.is_null()))
        && script.requires.iter().all(|condition| scope.evaluate(condition).0);
    holds.then(|| script.text.each_ref().map(|sentence| scope.interpolate(sentence)))
}
