//! Rate limiting for warnings that clients can trigger repeatedly.

use alloc::string::String;

use ottla_collections::OrdMap;

use crate::primitives::time::Mono;

/// The minimum time between two warnings about the same subject.
const REPEAT_INTERVAL_MS: i64 = 600_000;
/// The maximum number of subjects per interval. Clients choose the names, so the map needs a bound.
const MAX_SUBJECTS: usize = 100;

/// For each recently logged subject, when its warning may be repeated.
#[derive(Debug, Default)]
pub(super) struct WarningLimiter(OrdMap<String, Mono>);

impl WarningLimiter {
    /// Returns whether to log a warning about `subject` (such as `topic:orders`), and if so records it as logged.
    pub(super) fn should_warn(&mut self, subject: String, now: Mono) -> bool {
        self.0.retain(|_, repeat_at| now < *repeat_at);
        if self.0.contains_key(&subject) || self.0.len() == MAX_SUBJECTS {
            return false;
        }

        self.0.insert(subject, now.plus_ms(REPEAT_INTERVAL_MS));
        true
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn warnings_are_limited_per_subject_and_in_total() {
        let mut limiter = WarningLimiter::default();
        let at = |ms: u64| Mono::from_micros(ms * 1000);
        assert!(limiter.should_warn("orders".into(), at(0)));
        assert!(!limiter.should_warn("orders".into(), at(599_999)));
        assert!(limiter.should_warn("orders".into(), at(600_000)));
        let count = (0..1000).filter(|number| limiter.should_warn(format!("topic-{number}"), at(600_001))).count();
        assert_eq!(count, MAX_SUBJECTS - 1);
    }
}
