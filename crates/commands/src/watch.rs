//! `--watch`: repeats a query until Ctrl-C.

use std::io::{IsTerminal as _, stdout};
use std::time::Duration;

use clap::Args;
use tokio::time::MissedTickBehavior;

use crate::context::Context;
use crate::error::Result;
use crate::output::{self, Format, Report};
use crate::units::{format_duration, format_time, now_ms, parse_positive_duration};

/// Moves the cursor to the top left corner and erases the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[J";

/// The flag of a command that lists or describes something.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct Watch {
    /// Repeat until Ctrl-C, every 2 seconds or at the given interval.
    #[arg(short, long, value_name = "INTERVAL", value_parser = parse_positive_duration)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "2s")]
    watch: Option<Duration>,
}

impl Watch {
    /// Prints the result of `query`, once or repeatedly.
    ///
    /// The command ends with an error only if the first query fails. Later errors are shown in place of the report,
    /// because users watch a cluster precisely when it is failing.
    pub(crate) async fn run(self, cx: &Context, mut query: impl AsyncFnMut() -> Result<Report>) -> Result<()> {
        let mut result: Result<Report> = Ok(query().await?);
        let Some(interval) = self.watch else { return cx.print(&result?) };
        let is_table = cx.format() == Format::Table;
        let mut ticks = tokio::time::interval(interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks.reset();
        loop {
            if is_table && stdout().is_terminal() {
                let (interval, time) = (format_duration(interval), format_time(now_ms()));
                output::write_bytes(format!("{CLEAR_SCREEN}Every {interval}, last at {time}\n\n").as_bytes())?;
            }
            match &result {
                Ok(report) => cx.print_to_reader(report)?,
                Err(error) => error.report(cx.format()),
            }
            if is_table {
                output::write("\n")?;
            }
            ticks.tick().await;
            result = query().await;
        }
    }
}
