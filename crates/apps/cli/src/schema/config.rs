//! `ottla schema config`.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use ottla_operations::registry::{LEVELS, Registry, escape, if_found, unexpected_response};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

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

    // A read-only scope rejects config changes. So set the mode last when entering read-only mode, and first otherwise.
    let is_mode_last = args.mode.as_ref().is_some_and(|mode| mode.eq_ignore_ascii_case("readonly"));
    if !is_mode_last {
        change_mode(&args, &scope, registry).await.map_err(|error| error.context("cannot change the mode"))?;
    }

    change_level(&args, &scope, registry).await.map_err(|error| error.context("cannot change the level"))?;
    if is_mode_last {
        change_mode(&args, &scope, registry).await.map_err(|error| error.context("cannot change the mode"))?;
    }

    let mut settings = Vec::new();
    for (name, path, field) in [("compatibility", "/config", "compatibilityLevel"), ("mode", "/mode", "mode")] {
        let (value, source) = read(path, &scope, field, registry).await?;
        settings.push(Setting { subject: args.subject.clone(), name, value, source });
    }

    let rows = settings.iter().map(|it| [Cell::from(it.name), Cell::from(&it.value), Cell::from(it.source)]);
    cx.print(&Report::new("SchemaSetting", &settings).table(Table::new(["SETTING", "VALUE", "SOURCE"], rows)))
}

async fn change_mode(args: &ConfigArgs, scope: &str, registry: &mut Registry) -> Result<()> {
    // Reset the global mode by setting it to its default, because not every registry can delete it.
    let default = (args.reset && scope.is_empty()).then_some("readwrite");
    if let Some(mode) = args.mode.as_deref().or(default) {
        let path = format!("/mode{scope}?force={}", args.force);
        registry.put::<IgnoredAny>(&path, &json!({ "mode": mode.to_uppercase() })).await?;
    } else if args.reset {
        if_found(registry.delete::<IgnoredAny>(&format!("/mode{scope}")).await)?;
    }
    Ok(())
}

async fn change_level(args: &ConfigArgs, scope: &str, registry: &mut Registry) -> Result<()> {
    if let Some(level) = &args.compatibility {
        registry.set_compatibility(args.subject.as_deref(), level).await?;
    } else if args.reset {
        if_found(registry.delete::<IgnoredAny>(&format!("/config{scope}")).await)?;
    }
    Ok(())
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
