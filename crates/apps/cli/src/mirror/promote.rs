//! `ottla mirror promote`.

use std::time::Duration;

use clap::Args;
use ottla_mirror::{Phase, Promotion, Status};
use ottla_operations::changes::ForcedPromotion;
use ottla_operations::plan::Approved;
use ottla_operations::shell::Command;
use ottla_operations::text::plural;

use super::describe::stale_groups_warning;
use super::driver::{Driver, parse_name};
use super::source::SourceArgs;
use super::status;
use crate::confirm::Confirm;
use crate::context::Context;
use crate::endpoints::RegistryArgs;
use crate::error::{Error, Result};
use crate::output::{Report, format_age};
use crate::units::{format_time, parse_positive_duration};

#[derive(Debug, Args)]
pub(super) struct PromoteArgs {
    /// The name of the mirror.
    #[arg(value_parser = parse_name)]
    name: String,
    /// How long the source must receive no records and no commits.
    #[arg(long, value_name = "DURATION", default_value = "3s", value_parser = parse_positive_duration)]
    settle: Duration,
    /// Do not wait for the sessions of stopped consumers to time out. Kafka Streams stays in its group for 45 s.
    #[arg(long)]
    ignore_members: bool,
    /// Promote the copies as they are, without the source. What has not been copied is lost.
    #[arg(long, conflicts_with_all = ["settle", "ignore_members"])]
    force: bool,
    #[command(flatten)]
    confirm: Confirm,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    source: SourceArgs,
}

pub(super) async fn run(args: PromoteArgs, cx: &Context) -> Result<()> {
    let confirm = args.confirm;
    let driver = Driver::connect(cx, None).await?;
    let status = ottla_mirror::status(&driver, &args.name).await?;

    let approved = match status.phase {
        Phase::Copying if !args.force => {
            let promotion = Box::pin(planned(cx, &status, args)).await?;
            return promotion.map_or(Ok(()), |promotion| cx.print(&report(&promotion)));
        }
        Phase::Copying => approve_loss(cx, &driver, status, confirm).await?,
        // The copy has ended, so the source no longer matters.
        Phase::Promoting | Phase::Promoted | Phase::Deleting => confirm.dry_run.approve(cx, ForcedPromotion(status)),
    };
    let Some(plan) = approved else { return Ok(()) };

    cx.end_wait();
    cx.print(&report(&plan.apply(&driver).await?))
}

/// Returns `None` in a dry run.
async fn planned(cx: &Context, status: &Status, args: PromoteArgs) -> Result<Option<Promotion>> {
    let name = &status.name;
    let source = args.source.resolve(cx)?;
    let schemas = source.schemas(Some(status), args.registry, cx)?;

    let admin = source.admin(cx)?;
    let lost = "if the source is lost, `--force` promotes the copies as they are";
    source.check(&admin).await.map_err(|error| error.hint(lost))?;
    let driver = Driver::connect(cx, Some(admin)).await?;

    let not_promoted = |error| Error::from(error).context(format!("cannot promote the mirror {name}"));
    let hint = "stop all applications that use these topics, solve what `ottla mirror status` lists, and try again";
    let standstill = ottla_mirror::await_standstill(&driver, name, args.settle, args.ignore_members).await;
    let standstill = standstill.map_err(|error| not_promoted(error).hint(hint))?;

    cx.note("The source is quiet.");
    if args.confirm.dry_run.stops(cx) {
        return Ok(None);
    }

    // A producer registers its schema before it writes, so these are the last ones.
    if let Some(mut schemas) = schemas {
        let plan = schemas.copy(cx).await?;
        if let Some(warning) = plan.warning() {
            cx.warn(warning);
        }
    }

    driver.show_progress("Copying the rest");
    let promotion = ottla_mirror::promote(&driver, name, standstill).await;
    Ok(Some(promotion.map_err(|error| not_promoted(error).hint("run the command again"))?))
}

/// Shows what a forced promotion may lose, and asks.
async fn approve_loss(
    cx: &Context,
    driver: &Driver<'_>,
    status: Status,
    confirm: Confirm,
) -> Result<Option<Approved<ForcedPromotion>>> {
    if confirm.dry_run.is_set() || confirm.is_interactive() {
        cx.print(&status::report(&status))?;
    }

    cx.warn(
        "records and commits that have not been copied will be missing, and their offsets will be used again. A \
         transaction may remain in only some of its partitions",
    );

    let name = status.name.clone();
    let plan_again = async { Ok(ForcedPromotion(ottla_mirror::status(driver, &name).await?)) };
    let question = format!("Promote the mirror {name} without its source?");
    confirm.approve_against(cx, ForcedPromotion(status), plan_again, question).await
}

fn report(Promotion { status, aborted_transactions }: &Promotion) -> Report {
    let name = &status.name;
    let promoted = format!(
        "Promoted the mirror {name}: {}, and the offsets of {}.",
        plural(status.topics.len(), "topic"),
        plural(status.groups, "group")
    );
    let delete = Command::new("mirror delete").arg(name);
    let next = format!("Start the applications with this cluster's address. Later, run `{delete}`.");
    if !status.was_forced {
        return Report::new("Mirror", [status]).lines([promoted, next]).with_warnings(stale_groups_warning(status));
    }

    let mut missing = vec![match status.source_seen_at {
        Some(time) => format!(
            "the lag above, and whatever the source received after it was last read, {}",
            format_age(time.get())
        ),
        None => "any record, because some partitions were never read".to_owned(),
    }];
    missing.push(match status.groups_read_at {
        Some(time) => format!("commits after {}, so consumers repeat those records", format_time(time.get())),
        None => "the offsets of all groups, so consumers start where their auto.offset.reset says".to_owned(),
    });
    if *aborted_transactions > 0 {
        missing
            .push(format!("{}, aborted at the ends of partitions", plural(*aborted_transactions, "open transaction")));
    }
    if status.settings.copies_schemas {
        missing
            .push("schemas from the last minute of the copy, so records with their ids cannot be decoded".to_owned());
    }

    let missing = missing.iter().map(|item| format!("  - {item}"));
    status::report(status)
        .lines(["These may be missing:".to_owned()].into_iter().chain(missing))
        .lines([promoted, next])
}
