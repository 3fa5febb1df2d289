//! The format of a scenario file: a cluster spec with steps, expectations and variants.

use ottla_collections::OrdMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::challenge::Challenge;
use super::command::{Command, TimedCommand};
use super::error::{Code, RequestError};
use super::filter::Filter;
use super::id::Name;
use super::spec::{ClusterSpec, GroupSpec, ProducerSpec, RegistrySpec, TopicSpec};
use super::state::ResultValue;

/// The specification of a simulation: the cluster, its clients and, for a scenario, its steps.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Spec {
    pub v: u32,
    pub name: String,
    #[serde(default)]
    pub summary: String,
    #[serde(default = "default_seed")]
    pub seed: u64,
    #[serde(default)]
    pub stage: Stage,
    /// The initial length of the timeline. All steps must finish within it.
    #[serde(default = "default_duration_us")]
    pub duration_us: u64,
    pub cluster: ClusterSpec,
    /// If set, the run has a schema registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub registry: Option<RegistrySpec>,
    pub topics: Vec<TopicSpec>,
    #[serde(default)]
    pub producers: Vec<ProducerSpec>,
    #[serde(default)]
    pub groups: Vec<GroupSpec>,
    /// Commands at fixed times.
    #[serde(default)]
    pub script: Vec<TimedCommand>,
    /// The scenario's steps, which run in order.
    #[serde(default)]
    pub steps: Vec<Step>,
    /// Conditions that must hold after the last step, or after `duration_us` if there are no steps.
    #[serde(default)]
    pub expect: Vec<Expectation>,
    /// Values reported at the end, for comparing variants. They may contain placeholders.
    #[serde(default)]
    pub results: Vec<ResultValue>,
    /// The first variant is the default.
    #[serde(default)]
    pub variants: Vec<Variant>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub challenge: Option<Challenge>,
}

/// The view in which the page displays the simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    #[default]
    Cluster,
    Replication,
    Groups,
    Offsets,
    Produce,
    Pipeline,
}

/// One step of a scenario.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Step {
    pub id: Name,
    /// Restricts the step to these variants. Empty means all variants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    #[serde(default)]
    pub when: Trigger,
    /// Two sentences of narration: the current situation and its cause. A placeholder such as
    /// `{groups.billing.lag}` shows the value in the current frame, and `{groups.billing.lag|record}` appends a noun.
    /// `{then.groups.billing.lag}` is the value when the step began, and `{event.to}` is a field of its trigger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<[String; 2]>,
    /// The conditions under which `text` is true. They are checked in every frame.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requires: Vec<String>,
    /// The subject of the narration: an entity id, or a record such as `rec:17`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub highlight: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quiz: Option<Quiz>,
    #[serde(default, rename = "do")]
    pub commands: Vec<Command>,
}

/// A multiple-choice question shown during a step. Only the page uses it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Quiz {
    pub question: String,
    pub choices: Vec<String>,
    /// The later step whose narration gives the answer.
    pub answered_in: Name,
}

/// The conditions for starting a step. The step starts once all of them hold. Events that occur before `after_us` has
/// elapsed do not count.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Trigger {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<Filter>,
    /// A condition, such as `groups.billing.lag > 20`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub that: Option<String>,
    /// The minimum time since the previous step.
    #[serde(default)]
    pub after_us: u64,
}

/// A condition that must hold at the end of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Expectation {
    /// A condition, such as `ledger.lost_acked == 0`.
    pub that: String,
    /// A human-readable description of the condition.
    pub description: String,
    /// A sentence that explains a failure. It may contain placeholders.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otherwise: Option<String>,
    /// Restricts the expectation to these variants. Empty means all variants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
}

/// A version of a scenario with different settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Variant {
    pub id: String,
    pub name: String,
    /// The spec fields to override. Each key is a JSON pointer (RFC 6901) to a field, and each value replaces that
    /// field's value.
    #[serde(default)]
    pub set: OrdMap<String, Value>,
}

impl Spec {
    /// Applies a variant's settings, and drops the steps and expectations that belong only to other variants. `None`
    /// selects the first variant, if there is one.
    ///
    /// # Errors
    ///
    /// Fails if the variant does not exist or does not produce a valid spec.
    pub fn with_variant(self, id: Option<&str>) -> Result<Self, RequestError> {
        let Some(variant) = self.variants.iter().find(|variant| id.is_none_or(|id| id == variant.id)) else {
            let Some(id) = id else { return Ok(self) };
            return Err(Code::InvalidSpec.error(format!("{} has no variant {id:?}.", self.name)));
        };

        let invalid =
            |reason: String| Code::InvalidSpec.error(format!("The variant {} is invalid: {reason}.", variant.id));
        let mut json = serde_json::to_value(&self).map_err(|error| invalid(error.to_string()))?;
        for (pointer, value) in &variant.set {
            // Limit the pointer length. Otherwise a malicious variant could nest each value inside the previous one,
            // until the JSON is deep enough to overflow the stack.
            let field = if pointer.len() < 100 { pointer.rsplit_once('/') } else { None };
            let field = field.and_then(|(parent, key)| Some((json.pointer_mut(parent)?.as_object_mut()?, key)));
            let (object, key) = field.ok_or_else(|| invalid(format!("the spec has no field {pointer}")))?;
            object.insert(key.to_owned(), value.clone());
        }

        let mut spec: Self = serde_json::from_value(json).map_err(|error| invalid(error.to_string()))?;
        let applies = |only: &[String]| only.is_empty() || only.contains(&variant.id);
        spec.steps.retain(|step| applies(&step.only));
        spec.expect.retain(|expectation| applies(&expectation.only));
        Ok(spec)
    }
}

const fn default_seed() -> u64 {
    7
}

const fn default_duration_us() -> u64 {
    60_000_000
}
