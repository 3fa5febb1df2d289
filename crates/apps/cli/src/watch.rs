//! `--watch`: repeats a query until Ctrl-C.

use std::io::{IsTerminal as _, stdout};
use std::time::Duration;

use anstream::adapter::strip_str;
use clap::Args;
use rustix::termios::tcgetwinsize;
use tokio::time::MissedTickBehavior;
use unicode_width::UnicodeWidthChar as _;

use crate::context::Context;
use crate::error::Result;
use crate::output::{self, Report};
use crate::terminal::{Format, warning_line};
use crate::units::{format_duration, format_time, now_ms, parse_positive_duration, plural};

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
    /// If the first query fails, the command ends with that error. Later errors are shown in place of the report,
    /// because users watch a cluster precisely when it is failing.
    pub(crate) async fn run(self, cx: &Context, mut query: impl AsyncFnMut() -> Result<Report>) -> Result<()> {
        let mut result: Result<Report> = Ok(query().await?);
        cx.end_wait();

        let Some(interval) = self.watch else { return cx.print(&result?) };
        let is_table = cx.format() == Format::Table;
        let mut ticks = tokio::time::interval(interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks.reset();

        loop {
            let is_screen = is_table && stdout().is_terminal();
            if is_screen {
                redraw(interval, result.as_ref().ok())?;
            }

            match &result {
                Ok(report) if is_screen => report.empty_note().into_iter().for_each(|note| cx.note(note)),
                Ok(report) => cx.print_to_reader(report)?,
                Err(error) => error.report(cx.format()),
            }

            if is_table && !is_screen {
                output::write("\n")?;
            }

            ticks.tick().await;
            result = query().await;
        }
    }
}

/// Replaces the screen with a heading and as much of the report as fits. Warnings come first, so that a long table does
/// not hide them.
fn redraw(interval: Duration, report: Option<&Report>) -> Result<()> {
    let mut text = format!("Every {}, last at {}\n\n", format_duration(interval), format_time(now_ms()));
    if let Some(report) = report {
        text.extend(report.warnings().iter().map(|warning| warning_line(warning) + "\n"));
        text.push_str(&report.render(Format::Table, None, jiff::Timestamp::now()));
    }

    // A terminal that does not know its size reports zeros.
    if let Some(size) = tcgetwinsize(stdout()).ok().filter(|size| size.ws_row > 0 && size.ws_col > 0) {
        text = fit(&text, size.ws_row.into(), size.ws_col.into());
    }

    output::write_bytes(CLEAR_SCREEN.as_bytes())?;
    output::write(&text)
}

/// Returns the first lines of `text` that fit on a screen without scrolling, and a line that counts the others.
fn fit(text: &str, rows: usize, columns: usize) -> String {
    // The cursor needs the last row.
    let rows = rows.saturating_sub(1);
    let lines: Vec<&str> = text.lines().collect();
    let count_within = |limit: usize| {
        let mut used = 0;
        let fitting = lines.iter().take_while(|line| {
            used += height(line, columns);
            used <= limit
        });
        fitting.count()
    };

    if count_within(rows) == lines.len() {
        return text.to_owned();
    }

    let footer = |hidden: usize| format!("({} hidden)", plural(hidden, "line"));
    let shown = count_within(rows.saturating_sub(height(&footer(lines.len()), columns)));
    let footer = footer(lines.len() - shown);
    lines.iter().copied().take(shown).chain([footer.as_str()]).flat_map(|line| [line, "\n"]).collect()
}

/// Returns the number of rows that a line takes once the terminal has wrapped it.
fn height(line: &str, columns: usize) -> usize {
    let mut rows = 1;
    let mut column = 0;
    for width in strip_str(line).flat_map(str::chars).filter_map(|c| c.width()) {
        if column + width > columns {
            rows += 1;
            column = 0;
        }
        column += width;
    }

    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_report_keeps_its_top_and_counts_the_hidden_lines() {
        let text = "a\nb\nc\nd\n";
        assert_eq!(fit(text, 5, 20), text);
        assert_eq!(fit(text, 4, 20), "a\nb\n(2 lines hidden)\n");
        assert_eq!(fit(text, 1, 1), "(4 lines hidden)\n");
        assert_eq!(fit(&format!("a\n{}\nc\n", "b".repeat(21)), 4, 20), "a\n(2 lines hidden)\n");
    }

    #[test]
    fn lines_wrap_by_display_width() {
        let lines = ["", "abc", "abcd", "\x1b[1mabc\x1b[0m", "注文書"];
        assert_eq!(lines.map(|line| height(line, 3)), [1, 1, 2, 1, 3]);
    }
}
