//! `ottla partition throttle`, and the removal of throttles by the other commands.

use clap::Args;
use ottla_operations::changes::ThrottleEdit;
use ottla_operations::plan::Approved;
use ottla_operations::reassign::{Move, throttle};

use super::{moves_report, running_moves};
use crate::confirm::DryRun;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::units::{format_bytes, parse_bytes, plural};

pub(super) const REMOVE_HINT: &str = "run `ottla partition throttle off` after the moves complete";

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla partition throttle 100MiB", "ottla partition throttle off --topic orders"]))]
pub(super) struct ThrottleArgs {
    /// Bytes per second for each broker, such as 50MiB, or `off`.
    #[arg(value_name = "RATE", value_parser = parse_limit)]
    limit: Limit,
    /// Change only the moves of this topic; may be repeated [default: all topics].
    #[arg(short, long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    dry_run: DryRun,
}

#[derive(Debug, Clone, Copy)]
enum Limit {
    BytesPerSecond(u64),
    Off,
}

pub(super) async fn run(args: ThrottleArgs, cx: &Context) -> Result<()> {
    let rate = match args.limit {
        Limit::BytesPerSecond(rate) => Some(rate),
        Limit::Off => None,
    };

    let mut moves = running_moves(cx, &args.topics).await?;
    moves.iter_mut().for_each(|it| it.set_throttle(rate));
    cx.print(&moves_report(&moves))?;

    if args.dry_run.stops(cx) {
        return Ok(());
    }
    let Some(rate) = rate else { return remove_all(cx, args.topics).await };
    if !moves.is_empty() {
        set(cx, &moves, rate).await?;
        cx.note(format!("Throttled the moves to {}. If no command waits for them, {REMOVE_HINT}.", format_rate(rate)));
        // Remove the throttles of moves that ended in the meantime. Otherwise those throttles would stay in place.
        remove_ended(cx, &moves).await;
    }

    Ok(())
}

async fn remove_all(cx: &Context, mut topics: Vec<String>) -> Result<()> {
    let admin = cx.admin().await?;
    if topics.is_empty() {
        topics = admin.metadata_with_hidden_topics().await?.topics.iter().map(|it| it.name.to_string()).collect();
    }

    let removed = Approved::without_review(ThrottleEdit::Remove(topics)).apply(&admin).await;
    match removed.map_err(|error| Error::from(error).context("cannot remove the throttles"))? {
        0 => cx.note("There are no reassignment throttles to remove."),
        count => note_removed(cx, count),
    }

    Ok(())
}

/// Throttles `moves`. On failure, removes the throttles again from the moves that are not running.
pub(super) async fn set(cx: &Context, moves: &[Move], bytes_per_second: u64) -> Result<()> {
    let plan = Approved::without_review(ThrottleEdit::Set(moves.to_vec(), bytes_per_second));
    let result = plan.apply(&cx.admin().await?).await.map(drop);
    if result.is_err() {
        remove_ended(cx, moves).await;
    }
    result.map_err(|error| Error::from(error).context("cannot set the throttle"))
}

/// Removes the throttle of each move in `moves` that is not running. A failure is only a warning, because it does not
/// change the outcome of the moves.
pub(super) async fn remove_ended(cx: &Context, moves: &[Move]) {
    let removed: Result<usize> = async { Ok(throttle::remove_ended(&cx.admin().await?, moves).await?) }.await;
    match removed {
        Ok(0) => {}
        Ok(count) => note_removed(cx, count),
        Err(error) => cx.warn(format!("cannot remove throttles: {error}; if any remain, {REMOVE_HINT}")),
    }
}

fn note_removed(cx: &Context, count: usize) {
    cx.note(format!("Removed the throttle of {}.", plural(count, "partition")));
}

/// Parses `50MiB` or `50MiB/s` into bytes per second.
pub(crate) fn parse_rate(text: &str) -> Result<u64, String> {
    let rate = parse_bytes(text.strip_suffix("/s").unwrap_or(text)).ok();
    rate.filter(|rate| (1..i64::MAX.unsigned_abs()).contains(rate))
        .ok_or_else(|| "expected a positive number of bytes per second, such as 50MiB".to_owned())
}

fn parse_limit(text: &str) -> Result<Limit, String> {
    if text == "off" { Ok(Limit::Off) } else { parse_rate(text).map(Limit::BytesPerSecond) }
}

pub(super) fn format_rate(bytes_per_second: u64) -> String {
    format!("{}/s", format_bytes(bytes_per_second))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_is_positive_and_fits_the_config() {
        assert_eq!([parse_rate("2KiB"), parse_rate("2KiB/s")], [Ok(2048), Ok(2048)]);
        for text in ["0", "off", "-1", "9223372036854775808"] {
            assert!(parse_rate(text).is_err(), "{text}");
        }
    }
}
