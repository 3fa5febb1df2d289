//! `ottla schema config`.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_operations::changes::SettingsEdit;
use ottla_operations::plan::Approved;
use ottla_operations::registry::{LEVELS, Registry, escape, if_found, unexpected_response};
use serde::Serialize;
use serde_json::Value;

use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla schema config",
    "ottla schema config orders-value --compatibility full_transitive",
    "ottla schema config orders-value --mode readonly",
    "ottla schema config orders-value --reset",
]))]
pub(super) struct ConfigArgs {
    /// The subject [default: the global settings, which apply to subjects without their own].
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// Set the compatibility level that new versions must meet.
    #[arg(long, value_name = "LEVEL", value_parser = LEVELS, ignore_case = true)]
    compatibility: Option<String>,
    /// Set the mode.
    #[arg(long, value_parser = ["readwrite", "readonly", "import"], ignore_case = true)]
    mode: Option<String>,
    /// Enter import mode even if there are schemas.
    #[arg(long, requires = "mode")]
    force: bool,
    /// Remove the mode and the whole configuration, so that the global settings or the defaults apply.
    #[arg(long, conflicts_with_all = ["compatibility", "mode"])]
    reset: bool,
}

impl ConfigArgs {
    pub(super) const fn is_change(&self) -> bool {
        self.compatibility.is_some() || self.mode.is_some() || self.reset
    }
}

#[derive(Debug, Serialize)]
struct Setting {
    subject: Option<String>,
    name: &'static str,
    value: String,
    /// `subject` or `global`.
    source: &'static str,
}

pub(super) async fn run(args: ConfigArgs, registry: &mut Registry, cx: &Context) -> Result<()> {
    let scope = args.subject.as_deref().map(|subject| format!("/{}", escape(subject))).unwrap_or_default();

    let ConfigArgs { subject, compatibility: level, mode, force, reset } = args;
    let edit = SettingsEdit { subject: subject.clone(), level, mode, force, reset, previewed: None };
    Approved::without_review(edit).apply(registry).await?;

    let mut settings = Vec::new();
    for (name, path, field) in [("compatibility", "/config", "compatibilityLevel"), ("mode", "/mode", "mode")] {
        let (value, source) = read(path, &scope, field, registry).await?;
        settings.push(Setting { subject: subject.clone(), name, value, source });
    }

    let rows = settings.iter().map(|it| [Cell::from(it.name), Cell::from(&it.value), Cell::from(it.source)]);
    cx.print(&Report::new("SchemaSetting", &settings).table(Table::new(["SETTING", "VALUE", "SOURCE"], rows)))
}

/// Returns the value that is in effect, and its source.
async fn read(path: &str, scope: &str, field: &str, registry: &mut Registry) -> Result<(String, &'static str)> {
    let value_in = |object: Value| object.get(field).and_then(Value::as_str).map(str::to_owned);
    if !scope.is_empty()
        && let Some(value) = if_found(registry.get::<Value>(&format!("{path}{scope}")).await)?.and_then(value_in)
    {
        return Ok((value, "subject"));
    }

    let inherited = registry.get::<Value>(&format!("{path}{scope}?defaultToGlobal=true")).await?;
    Ok((value_in(inherited).ok_or_else(unexpected_response)?, "global"))
}
