//! A progress line on standard error.

use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use tokio::task::JoinHandle;

/// Progress appears only after this delay, so that quick commands do not flicker.
const DELAY: Duration = Duration::from_millis(300);
const REFRESH_INTERVAL: Duration = Duration::from_millis(100);

const WITH_TOTAL: &str = "{prefix}  {bar:24.cyan} {percent:>3}%  {eta} left  {wide_msg}";
const WITHOUT_TOTAL: &str = "{prefix}  {spinner:.cyan} {wide_msg}";

/// The progress of one task: a bar if its total is known, and a spinner otherwise. Dropping it erases the line.
#[derive(Debug)]
pub(crate) struct Progress {
    bar: ProgressBar,
    refresher: Option<JoinHandle<()>>,
    updated_at: std::cell::Cell<Option<Instant>>,
}

impl Progress {
    /// Shows the progress on `display`, or nowhere if that is `None`.
    pub(crate) fn start(display: Option<&MultiProgress>, label: String, total: Option<u64>) -> Self {
        let bar = ProgressBar::with_draw_target(total, ProgressDrawTarget::hidden()).with_prefix(label);
        bar.set_style(style(if total.is_some() { WITH_TOTAL } else { WITHOUT_TOTAL }));
        let refresher = display.map(|display| tokio::spawn(refresh(display.clone(), bar.clone())));
        Self { bar, refresher, updated_at: None.into() }
    }

    pub(crate) fn set_position(&self, position: u64) {
        self.bar.set_position(position);
    }

    pub(crate) fn set_total(&self, total: u64) {
        self.bar.set_length(total);
        self.bar.set_style(style(WITH_TOTAL));
    }

    pub(crate) fn set_message(&self, message: impl Into<String>) {
        self.bar.set_message(message.into());
    }

    /// Sets the position and the message from a hot loop: calls `state` only when the line is due to be redrawn.
    pub(crate) fn update(&self, state: impl FnOnce() -> (u64, String)) {
        if self.refresher.is_some() && self.updated_at.get().is_none_or(|at| at.elapsed() >= REFRESH_INTERVAL) {
            self.updated_at.set(Some(Instant::now()));
            let (position, message) = state();
            self.set_position(position);
            self.set_message(message);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.refresher.iter().for_each(JoinHandle::abort);
        self.bar.finish_and_clear();
    }
}

async fn refresh(display: MultiProgress, bar: ProgressBar) {
    tokio::time::sleep(DELAY).await;
    let bar = display.add(bar);
    loop {
        bar.tick();
        tokio::time::sleep(REFRESH_INTERVAL).await;
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the templates are valid")
}
