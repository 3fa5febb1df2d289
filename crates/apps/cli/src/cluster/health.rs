//! `ottla cluster health`.

use clap::Args;
use futures_util::future::join;
use ottla_health::{Health, Problem, Severity, Status};
use ottla_operations::{group_health, health};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table, explain_problem, explain_problems};
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla cluster health  # exits with 10 if the cluster has failed in part",
    "ottla cluster health --detail --watch",
]))]
pub(super) struct HealthArgs {
    /// Explain every problem, with all its subjects, including the problems that others cause.
    #[arg(long)]
    detail: bool,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(HealthArgs { detail, watch }: HealthArgs, cx: &Context) -> Result<()> {
    let mut status = Status::Healthy;
    let query = async || {
        let health = check(cx).await?;
        status = health.status;
        Ok(report(&health, detail))
    };
    watch.run(cx, query).await?;

    match status {
        Status::Healthy | Status::PartlyChecked => Ok(()),
        Status::Degraded => {
            Err(Error::new(Exit::CheckFailed, "the cluster is degraded: it tolerates fewer failures than it should"))
        }
        Status::Failing => Err(Error::new(Exit::CheckFailed, "the cluster is failing: it cannot serve all requests")),
    }
}

async fn check(cx: &Context) -> Result<Health> {
    let (admin, forwarder) = cx.responsive_admins().await?;
    let (found, groups) =
        join(health::check(&admin, &forwarder), Box::pin(group_health::check_retention(&admin))).await;
    let found = found?;

    let mut health = Health::new([found.items, groups.items].concat(), [found.warnings, groups.warnings].concat());
    health.select_cluster(&cx.cluster_flags()?);
    Ok(health)
}

fn report(health: &Health, has_detail: bool) -> Report {
    let table = Table::new(["PROBLEM", "SEVERITY", "SUBJECTS"], health.problems.iter().map(row));

    let explanation = if has_detail {
        Vec::from_iter(health.all().map(explain_with_subjects)).join(&String::new())
    } else {
        explain_problems(&health.problems)
    };

    let mut headline = health.impact.clone();
    headline.push(health.summary.clone());

    let report = Report::new("Problem", &health.problems).text(headline.join(" ")).table(table);
    report.lines(explanation).with_warnings(&health.warnings)
}

fn row(problem: &Problem) -> [Cell; 3] {
    let name = Cell::from(problem.severity.name());
    let severity = match problem.severity {
        Severity::Notice => name,
        Severity::Warning | Severity::Degraded => name.warn(),
        Severity::Failing => name.bad(),
    };
    [problem.kind.name().into(), severity, abbreviate(&problem.subjects).into()]
}

fn explain_with_subjects(problem: &Problem) -> Vec<String> {
    let subjects = Vec::from_iter(problem.subjects.iter().map(ToString::to_string));
    let mut lines = explain_problem(problem);
    lines.push(format!("  Subjects: {}", subjects.join(", ")));
    lines
}
