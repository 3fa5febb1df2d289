//! Skews and steps the wall clocks of the machines. Monotonic clocks and the clocks of clients stay exact.

use super::Simulation;

/// The largest errors to choose from, in ms. A broker would reject the clients' records if its clock were an hour
/// behind (`message.timestamp.after.max.ms`).
const MAX_ERRORS_MS: [u64; 6] = [0, 100, 3_000, 3_000, 10_000, 1_800_000];
/// The largest error at the start of the work phase, in ms.
const MAX_SKEW_MS: u64 = 1_000;

impl Simulation {
    /// Gives each machine an error of its own.
    pub(super) fn skew_clocks(&mut self) {
        for at in 0..self.machines.len() {
            let error_ms = self.random_clock_error(MAX_SKEW_MS);
            self.machines[at].set_clock_error(self.now, error_ms);
        }
    }

    /// Sometimes steps the clocks of a random subset of the machines.
    pub(super) fn maybe_step_clocks(&mut self) {
        if !self.probe_random.chance(1, 10) {
            return;
        }

        let max_ms = *self.probe_random.pick(&MAX_ERRORS_MS);
        let error_ms = self.random_clock_error(max_ms);
        for machine in &mut self.machines {
            if self.probe_random.chance(1, 2) {
                machine.set_clock_error(self.now, error_ms);
            }
        }
    }

    /// Steps all clocks to the true time.
    pub(super) fn correct_clocks(&mut self) {
        for machine in self.machines.iter_mut().filter(|machine| machine.clock_error_ms != 0) {
            machine.set_clock_error(self.now, 0);
        }
    }

    /// Returns the most that any broker's clock has been ahead, in ms.
    pub(super) fn max_clock_error_ms(&self) -> i64 {
        self.machines[self.plan.brokers()].iter().map(|machine| machine.max_clock_error_ms).max().unwrap_or(0)
    }

    fn random_clock_error(&mut self, max_ms: u64) -> i64 {
        self.probe_random.below(2 * max_ms).cast_signed() - max_ms.cast_signed()
    }
}
