use ottla_access::Principal;

use super::clients::MAX_CLIENTS;
use super::*;

/// A budget of 64,000 bytes, and the state that it has admitted.
#[derive(Default)]
struct Fixture {
    budget: Budget,
    used_bytes: u64,
}

impl Fixture {
    fn usage(&self) -> Usage {
        Usage { kind: StateKind::ProducerIds, used_bytes: self.used_bytes, max_bytes: 64_000 }
    }

    fn admits(&mut self, host: &str, id: &str, growth: Growth) -> bool {
        let result = self.budget.admit(self.usage(), growth, Client { principal: &Principal::anonymous(), host, id });
        if let (Ok(()), Growth::New(bytes) | Growth::Existing(bytes)) = (result, growth) {
            self.used_bytes += bytes;
        }
        result.is_ok()
    }

    /// Adds state under ever new client ids until that is rejected.
    fn flood(&mut self, host: &str) {
        assert!((0..1000).any(|number| !self.admits(host, &format!("producer-{number}"), Growth::New(100))));
    }
}

#[test]
fn flooding_client_is_named_and_rejected_before_the_others() {
    let mut it = Fixture::default();
    it.flood("a");
    assert_eq!(it.used_bytes, 48_000);
    assert!(it.admits("a", "billing", Growth::New(100)));
    for host in 0..2 * MAX_CLIENTS {
        assert!(it.admits(&format!("{host}"), "producer-1", Growth::New(1)));
    }
    assert!(!it.admits("a", "producer-1", Growth::New(1)), "small clients do not displace it");
    let report = it.budget.report(it.usage());
    assert_eq!(report.top_client.unwrap(), "client producer-320 of User:ANONYMOUS at a");
    assert_eq!(report.rejections, 2);
}

#[test]
fn ids_that_are_uuids_count_as_one_client() {
    let mut it = Fixture::default();
    let id = |number: u32| format!("{:08x}-4a7c-4be1", number.wrapping_mul(0x9e37_79b9));
    let admitted = (0..1000).filter(|number| it.admits("a", &id(*number), Growth::New(100))).count();
    assert_eq!(admitted, 480);
}

#[test]
fn many_flooding_clients_leave_memory_for_existing_state() {
    let mut it = Fixture::default();
    (0..200).for_each(|host| it.flood(&format!("{host}")));
    assert_eq!(it.used_bytes, 63_300);
    assert!(it.admits("0", "producer", Growth::Existing(700)));
    assert!(!it.admits("0", "producer", Growth::Existing(1)));
    it.used_bytes *= 2;
    assert!(it.admits("0", "producer", Growth::Existing(0)));
}

#[test]
fn earlier_growth_is_forgotten_as_the_state_is_replaced() {
    let mut it = Fixture::default();
    it.flood("a");
    for _ in 0..200 {
        it.used_bytes -= 1000;
        assert!(it.admits("b", "producer", Growth::New(1000)));
    }
    assert!(it.admits("a", "producer", Growth::New(100)));
}
