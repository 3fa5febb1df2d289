use ottla_access::Principal;
use ottla_storage_api::memory::PoolLimits;

use super::clients::MAX_CLIENTS;
use super::*;

/// A pool of 64,000 bytes, and the state that one budget has admitted to it.
#[derive(Default)]
struct Fixture {
    budget: Budget,
    used_bytes: u64,
    other_bytes: u64,
}

impl Fixture {
    fn usage(&self) -> Usage {
        let limits = PoolLimits { state_bytes: Some(64_000), ..PoolLimits::default() };
        limits.usage(StateKind::ProducerIds, self.used_bytes, self.used_bytes + self.other_bytes)
    }

    fn admits(&mut self, host: u8, client_id: &str, growth: Growth) -> bool {
        let address = [10, 0, 0, host].into();
        let sender = Sender { principal: &Principal::anonymous(), address, client_id: Some(client_id) };
        let result = self.budget.admit(self.usage(), growth, sender);
        if result.is_ok() {
            self.used_bytes += growth.bytes();
        }
        result.is_ok()
    }

    /// Adds state under ever new client ids until that is rejected.
    fn flood(&mut self, host: u8, growth: fn(u64) -> Growth) {
        assert!((0..1000).any(|number| !self.admits(host, &format!("{number}-leaky"), growth(100))));
    }
}

#[test]
fn flooding_client_is_named_and_rejected_before_the_others() {
    let mut it = Fixture::default();
    it.flood(0, Growth::New);
    assert_eq!(it.used_bytes, 48_000);

    for host in (1..).take(2 * MAX_CLIENTS) {
        assert!(it.admits(host, "producer-1", Growth::New(1)));
    }
    assert!(!it.admits(0, "billing", Growth::New(1)), "neither small clients nor another id help it");

    let report = it.budget.report(it.usage());
    assert_eq!(report.top_client.unwrap(), "the clients at 10.0.0.0 (such as 401-leaky)");
    assert_eq!(report.rejections, 2);
}

#[test]
fn existing_state_of_one_client_leaves_as_much_as_it_takes() {
    let mut it = Fixture::default();
    it.flood(0, Growth::New);
    it.flood(0, Growth::Existing);
    assert_eq!(it.used_bytes, 56_000);
    assert!(it.admits(1, "other", Growth::Existing(8000)));
}

#[test]
fn many_flooding_clients_leave_memory_for_existing_state_and_the_operator() {
    let mut it = Fixture::default();
    (0..200).for_each(|host| it.flood(host, Growth::New));
    assert_eq!(it.used_bytes, 60_900);

    assert!(it.admits(0, "producer", Growth::Existing(3100)));
    assert!(!it.admits(0, "producer", Growth::Existing(1)));

    it.used_bytes *= 2;
    assert!(it.admits(0, "producer", Growth::Existing(0)));
    assert!(it.admits(255, "admin", Growth::Administrative(1000)));
    assert!(!it.admits(255, "admin", Growth::Administrative(1)));
}

#[test]
fn a_client_that_only_replaces_its_state_is_not_stopped_by_a_flood_of_another_kind() {
    let mut it = Fixture { used_bytes: 10_000, other_bytes: 45_000, ..Fixture::default() };
    for _ in 0..2000 {
        assert!(it.admits(0, "consumer", Growth::New(100)));
        it.used_bytes -= 100;
    }
}

#[test]
fn earlier_growth_is_forgotten_as_the_state_is_replaced() {
    let mut it = Fixture::default();
    it.flood(0, Growth::New);
    for _ in 0..200 {
        it.used_bytes -= 1000;
        assert!(it.admits(1, "producer", Growth::New(1000)));
    }
    assert!(it.admits(0, "producer", Growth::New(100)));
}
