//! The metrics of the memory limit, and of the budgets for the state that clients create.

use ottla_engine::memory::BudgetReport;

use super::definition::{Metric, counter, gauge};
use super::page::Page;
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_memory_max_bytes", "Memory from which the node derives its limits", |s, out| {
        out.value(s.node.config.memory.max_bytes)
    }),
    gauge(
        "ottla_state_memory_bytes",
        "Estimated memory of one kind of state that clients create, with a coordinator's reserve for a failover",
        |s, out| by_kind(s, out, |it| it.usage.used_bytes),
    )
    .labels(&["kind"]),
    gauge(
        "ottla_state_memory_max_bytes",
        "Memory that one kind of state would have if it took all that the other kinds leave free",
        |s, out| by_kind(s, out, |it| it.usage.used_bytes + it.usage.free_bytes()),
    )
    .labels(&["kind"]),
    counter("ottla_state_rejections_total", "Times that new state was rejected for lack of memory", |s, out| {
        by_kind(s, out, |it| it.rejections)
    })
    .labels(&["kind"]),
];

fn by_kind(scrape: &Scrape, out: &mut Page, value: fn(&BudgetReport) -> u64) {
    for budget in &scrape.budgets {
        out.labeled(&[&budget.usage.kind.name()], value(budget));
    }
}
