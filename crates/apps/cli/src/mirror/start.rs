//! `ottla mirror run`.

use std::future::pending;
use std::time::Duration;

use clap::Args;
use ottla_mirror::{Phase, Plan, PlannedTopic, Settings, Verdict};
use ottla_operations::text::{abbreviate, plural};

use super::driver::{Driver, parse_name};
use super::schemas::Schemas;
use super::source::SourceArgs;
use crate::confirm::DryRun;
use crate::context::Context;
use crate::endpoints::RegistryArgs;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table};

/// How often the schemas are copied.
const SCHEMA_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
pub(super) struct RunArgs {
    /// A name for the mirror.
    #[arg(value_parser = parse_name)]
    name: String,
    /// Copy this topic; * matches any text; may be repeated [default: all whose names do not start with _].
    #[arg(short, long = "topic", value_name = "PATTERN")]
    topics: Vec<String>,
    /// Leave out this topic; may be repeated.
    #[arg(long = "exclude-topic", value_name = "PATTERN")]
    excluded_topics: Vec<String>,
    /// Leave out the offsets of this group; may be repeated.
    #[arg(long = "exclude-group", value_name = "PATTERN")]
    excluded_groups: Vec<String>,
    /// The number of replicas of the copies [default: that of this cluster].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set a config of all copies, whatever the source has; may be repeated.
    #[arg(short = 'c', long = "topic-config", value_name = "KEY=VALUE", value_parser = crate::parse_setting)]
    configs: Vec<(String, String)>,
    /// Leave a config of all copies at this cluster's default; may be repeated.
    #[arg(long = "exclude-config", value_name = "KEY")]
    excluded_configs: Vec<String>,
    /// Fetch at most this many bytes per second, such as 50MiB.
    #[arg(long, value_name = "SIZE", value_parser = crate::partition::throttle::parse_rate)]
    throttle: Option<u64>,
    /// Let consumers read the copies before the promotion, so that groups can move one at a time. This cannot be undone.
    #[arg(long)]
    readable: bool,
    #[command(flatten)]
    dry_run: DryRun,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    source: SourceArgs,
}

pub(super) async fn run(args: RunArgs, cx: &Context) -> Result<()> {
    let name = &args.name;
    let source = args.source.resolve(cx)?;
    let admin = source.admin(cx)?;
    let driver = Driver::connect(cx, Some(admin.clone())).await?;
    let existing = match ottla_mirror::status(&driver, name).await {
        Err(ottla_mirror::Error::NotFound(_)) => None,
        status => Some(status?),
    };

    if existing.as_ref().is_some_and(|status| status.phase == Phase::Promoted) {
        cx.note(format!(
            "The mirror {name} has been promoted already. To copy again, delete it or choose another name."
        ));
        return Ok(());
    }

    let mut schemas = source.schemas(existing.as_ref(), args.registry, cx)?;
    let settings = Settings {
        topics: args.topics,
        excluded_topics: args.excluded_topics,
        excluded_groups: args.excluded_groups,
        replication_factor: args.replication_factor,
        configs: args.configs.into_iter().collect(),
        excluded_configs: args.excluded_configs,
        throttle_bytes_per_second: args.throttle,
        copies_schemas: schemas.is_some(),
        is_readable: args.readable || existing.as_ref().is_some_and(|status| status.settings.is_readable),
    };

    let selection = |it: &Settings| (it.topics.clone(), it.excluded_topics.clone());
    if existing.as_ref().is_some_and(|status| selection(&status.settings) != selection(&settings)) {
        cx.warn("the last run had other --topic or --exclude-topic flags, which no longer apply");
    }

    // A restart with the same flags must work even while the source is down.
    let has_new_settings = existing.is_none_or(|status| status.settings != settings);
    if args.dry_run.is_set() || has_new_settings {
        source.check(&admin).await?;
        check_plan(cx, &driver, name, &settings, schemas.as_mut()).await?;
    }
    if args.dry_run.stops(cx) {
        return Ok(());
    }

    // Records may arrive before their schemas.
    if has_new_settings && let Some(schemas) = &schemas {
        schemas.skip_ids(cx).await?;
    }

    driver.show_progress("Copying");
    let result = tokio::select! {
        result = Box::pin(ottla_mirror::run(&driver, name, &settings)) => result,
        never = Box::pin(follow_schemas(cx, &driver, name, schemas)) => match never {},
    };

    driver.hide_progress();
    match result {
        Ok(()) => cx.note(format!("The mirror {name} has been promoted.")),
        // After a failure, a supervisor would restart the command, and so create the mirror again.
        Err(ottla_mirror::Error::NotFound(_)) => cx.note(format!("The mirror {name} no longer exists.")),
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Prints the plan, and fails if anything blocks it.
async fn check_plan(
    cx: &Context,
    driver: &Driver<'_>,
    name: &str,
    settings: &Settings,
    schemas: Option<&mut Schemas>,
) -> Result<()> {
    let mut plan = ottla_mirror::plan(driver, name, settings).await?;

    let mut schema_text = "none; pass --source-registry if the records have schemas".to_owned();
    if let Some(schemas) = schemas {
        let planned = schemas.plan(cx).await?;
        schema_text = format!(
            "{}, with {} to copy",
            plural(planned.subjects, "subject"),
            plural(planned.missing_versions(), "version")
        );
        plan.warnings.extend(planned.warning());
        if !planned.conflicts.is_empty() {
            let conflicts = abbreviate(&planned.conflicts);
            plan.blockers
                .push(format!("this cluster's registry has other schemas as {conflicts}; delete them permanently"));
        }
    }

    cx.print(&report(&plan, schema_text))?;
    let blockers = plan.all_blockers();
    if blockers.is_empty() {
        return Ok(());
    }
    Err(Error::new(Exit::CheckFailed, "the mirror is blocked; nothing was changed").why(blockers.join("; ")))
}

fn report(plan: &Plan, schemas: String) -> Report {
    let report = Report::new("MirrorPlan", [plan]).with_warnings(&plan.warnings);
    if plan.topics.is_empty() {
        return report;
    }

    let groups = if plan.groups.is_empty() { "none".to_owned() } else { abbreviate(&plan.groups) };
    report.table(Table::new(["TOPIC", "PARTITIONS", "RECORDS", "ACTION", "NOTE"], plan.topics.iter().map(row))).fields(
        [
            ("Replicas", Cell::count(plan.replication_factor)),
            ("Groups", groups.into()),
            ("Schemas", schemas.into()),
            ("Not copied", "ACLs, users and quotas; see `ottla docs operate/mirror`".into()),
        ],
    )
}

fn row(topic: &PlannedTopic) -> [Cell; 5] {
    let (action, note) = match &topic.verdict {
        Verdict::Copy if topic.skipped_configs.is_empty() => (Cell::from("copy").good(), String::new()),
        Verdict::Copy => (Cell::from("copy").good(), format!("without {}", topic.skipped_configs.join(", "))),
        Verdict::Skip(reason) => (Cell::from("skip"), (*reason).to_owned()),
        Verdict::Blocked(reason) => (Cell::from("blocked").bad(), reason.clone()),
    };
    [
        topic.name.to_string().into(),
        Cell::count(topic.partitions),
        topic.offsets.map(Cell::count).into(),
        action,
        note.into(),
    ]
}

/// Copies the schemas for as long as the mirror copies. A failure becomes one of the mirror's problems.
async fn follow_schemas(cx: &Context, driver: &Driver<'_>, name: &str, schemas: Option<Schemas>) -> ! {
    let Some(mut schemas) = schemas else { pending::<!>().await };
    loop {
        // After a promotion, the subjects belong to this cluster's applications.
        if !ottla_mirror::status(driver, name).await.is_ok_and(|status| status.phase == Phase::Copying) {
            tokio::time::sleep(Duration::from_secs(1)).await;
            continue;
        }

        let result = schemas.copy(cx).await;
        driver.schema_problem.replace(result.err().map(|error| format!("cannot copy the schemas: {error}")));
        tokio::time::sleep(SCHEMA_INTERVAL).await;
    }
}
