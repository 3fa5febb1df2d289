//! `ottla cluster heal`.

use clap::Args;
use ottla_operations::healing::Recommendation;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::partition::Execution;

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla cluster heal --dry-run"]))]
pub(super) struct HealArgs {
    #[command(flatten)]
    execution: Execution,
}

pub(super) async fn run(HealArgs { execution }: HealArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let recommendation = {
        let _progress = cx.progress("Planning", None);
        Recommendation::read(&admin, &admin).await?
    };

    let Recommendation { plan, pause, obstacles, .. } = &recommendation;
    if let Some(pause) = pause {
        return Err(Error::new(Exit::Unsafe, "the cluster cannot be healed now").why(pause));
    }

    let execution = execution.throttled_by_default(Some(recommendation.throttle_bytes_per_second));
    let report = execution.report(cx, plan).await?.with_warnings(obstacles);
    if !recommendation.has_changes() {
        return cx.print(&report.text("There is nothing that can be healed."));
    }

    cx.print(&report.text(format!("The plan is to {}.", recommendation.summary().join(", and to "))))?;
    let approved = execution.confirm.approve(cx, recommendation, &mut admin, "Apply the plan?").await?;
    let Some(approved) = approved else { return Ok(()) };

    approved.replace_voter(&admin).await?;
    if approved.plan.moves.is_empty() { Ok(()) } else { execution.execute(cx, &approved.moves()).await }
}
