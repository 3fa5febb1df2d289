//! The memory budget shared by all in-flight requests and unsent responses.
//!
//! Bytes are charged when they *arrive*, not when a frame's length prefix declares them. There are two accounts: one
//! for small requests and one for everything else. When their sum reaches the limit, connections stop reading until
//! memory is released. Two exceptions guarantee progress:
//!
//! - Small requests may always use a fixed reserve of memory, however much the large requests use.
//! - One large frame at a time may be read to completion even above the limit, so that partially read frames cannot
//!   deadlock. This permission is called the *overdraft*.
//!
//! Requests therefore use at most `limit + reserve + one frame`, plus one socket read per network thread. Responses are
//! charged without checking the limit, so they can raise the total beyond that.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use crossbeam_utils::CachePadded;
use tokio::sync::Notify;

/// The maximum size of a small request.
pub const SMALL_REQUEST_BYTES: u64 = 64 * 1024;
/// The memory that small requests may always use, in bytes.
pub const RESERVE_BYTES: u64 = 16 * 1024 * 1024;

/// The account that bytes are charged to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SizeClass {
    /// Requests of up to [`SMALL_REQUEST_BYTES`], and requests whose size is not known yet.
    Small,
    /// Larger requests, and unsent responses.
    Large,
}

#[derive(Debug, Default)]
struct Account {
    used_bytes: AtomicU64,
    waiting: AtomicUsize,
    released: Notify,
}

impl Account {
    fn wake_one(&self) {
        if self.waiting.load(Ordering::SeqCst) > 0 {
            self.released.notify_one();
        }
    }
}

/// Tracks request and response memory against a limit.
#[derive(Debug)]
pub struct Budget {
    limit_bytes: u64,
    small: CachePadded<Account>,
    large: CachePadded<Account>,
    overdraft_taken: AtomicBool,
    /// Notified when a connection has to wait for memory. This wakes the task that closes stalled connections.
    pub pressure: Notify,
}

impl Budget {
    /// Creates an unused budget.
    #[must_use]
    pub fn new(limit_bytes: u64) -> Arc<Self> {
        Arc::new(Self {
            limit_bytes,
            small: CachePadded::default(),
            large: CachePadded::default(),
            overdraft_taken: AtomicBool::new(false),
            pressure: Notify::new(),
        })
    }

    /// Bytes in use.
    #[must_use]
    pub fn used_bytes(&self) -> u64 {
        self.small.used_bytes.load(Ordering::SeqCst) + self.large.used_bytes.load(Ordering::SeqCst)
    }

    /// The configured limit, without the reserve.
    #[must_use]
    pub const fn limit_bytes(&self) -> u64 {
        self.limit_bytes
    }

    /// Whether at least a quarter of the limit is in use, so that buffers must not occupy more than they are charged.
    pub(super) fn is_busy(&self) -> bool {
        self.used_bytes() >= self.limit_bytes / 4
    }

    /// Whether at least three quarters of the limit is in use. Once a connection has had to wait for memory, stalled
    /// connections are closed for as long as this is true.
    #[must_use]
    pub fn is_under_pressure(&self) -> bool {
        self.used_bytes() >= self.limit_bytes / 4 * 3
    }

    /// Returns the number of connections waiting for memory.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.small.waiting.load(Ordering::Relaxed) + self.large.waiting.load(Ordering::Relaxed)
    }

    /// Waits until memory is available to this account. Another connection may take the memory first, so the caller
    /// must check again.
    pub async fn wait(&self, class: SizeClass) {
        let account = self.account(class);
        account.waiting.fetch_add(1, Ordering::SeqCst);

        let _guard = WaiterGuard(account);
        let released = account.released.notified();
        tokio::pin!(released);
        released.as_mut().enable();
        self.pressure.notify_one();

        if self.is_available(class) || (class == SizeClass::Large && !self.overdraft_taken.load(Ordering::SeqCst)) {
            return;
        }

        released.await;
    }

    fn account(&self, class: SizeClass) -> &Account {
        match class {
            SizeClass::Small => &self.small,
            SizeClass::Large => &self.large,
        }
    }

    fn is_available(&self, class: SizeClass) -> bool {
        self.used_bytes() < self.limit_bytes
            || (class == SizeClass::Small && self.small.used_bytes.load(Ordering::SeqCst) < RESERVE_BYTES)
    }

    fn release(&self, class: SizeClass, bytes: u64) {
        if bytes > 0 {
            self.account(class).used_bytes.fetch_sub(bytes, Ordering::SeqCst);
            // Memory released by one account may be used by the other.
            self.small.wake_one();
            self.large.wake_one();
        }
    }
}

struct WaiterGuard<'a>(&'a Account);
impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The memory charged for one request or for unsent responses. Released on drop.
#[derive(Debug)]
pub struct Charge {
    budget: Arc<Budget>,
    class: SizeClass,
    bytes: u64,
    has_overdraft: bool,
}

impl Charge {
    /// A charge of zero bytes.
    #[must_use]
    pub const fn empty(budget: Arc<Budget>, class: SizeClass) -> Self {
        Self { budget, class, bytes: 0, has_overdraft: false }
    }

    /// The account that the bytes are charged to.
    #[must_use]
    pub const fn class(&self) -> SizeClass {
        self.class
    }

    /// Moves the charge to another account, once the request's size is known.
    pub fn set_class(&mut self, class: SizeClass) {
        if self.class != class {
            self.budget.account(class).used_bytes.fetch_add(self.bytes, Ordering::SeqCst);
            self.budget.release(self.class, self.bytes);
            self.class = class;
        }
    }

    /// Whether the owner may read more bytes. Claims the overdraft if that is the only way to continue.
    pub fn may_grow(&mut self) -> bool {
        if self.budget.is_available(self.class) {
            // Each woken waiter wakes the next one, for as long as memory is available.
            self.budget.account(self.class).wake_one();
            return true;
        }

        if self.class == SizeClass::Large && !self.has_overdraft {
            self.has_overdraft = !self.budget.overdraft_taken.swap(true, Ordering::AcqRel);
        }

        self.has_overdraft
    }

    /// Charges bytes that have arrived.
    pub fn add(&mut self, bytes: u64) {
        self.bytes += bytes;
        self.budget.account(self.class).used_bytes.fetch_add(bytes, Ordering::SeqCst);
    }

    /// Splits off a charge of `bytes` for a complete frame leaving the read buffer. The overdraft moves to the new
    /// charge.
    #[must_use]
    pub fn split(&mut self, bytes: u64) -> Self {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        let has_overdraft = std::mem::take(&mut self.has_overdraft);
        Self { budget: Arc::clone(&self.budget), class: self.class, bytes, has_overdraft }
    }

    /// The bytes charged.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        if self.has_overdraft {
            self.budget.overdraft_taken.store(false, Ordering::SeqCst);
            self.budget.large.wake_one();
        }
        self.budget.release(self.class, self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    const MIB: u64 = 1024 * 1024;

    #[test]
    fn dropping_a_charge_releases_its_memory() {
        let budget = Budget::new(MIB);
        for class in [SizeClass::Small, SizeClass::Large] {
            let mut charge = Charge::empty(Arc::clone(&budget), class);
            charge.add(1000);
            let part = charge.split(400);
            assert_eq!((budget.used_bytes(), charge.bytes(), part.bytes()), (1000, 600, 400));
            drop(part);
            assert_eq!(budget.used_bytes(), 600);
            drop(charge);
            assert_eq!(budget.used_bytes(), 0);
        }
    }

    #[test]
    fn exhausted_budget_admits_one_large_frame() {
        let budget = Budget::new(MIB);
        let [mut hog, mut first, mut second] = [(); 3].map(|()| Charge::empty(Arc::clone(&budget), SizeClass::Large));
        hog.add(MIB);
        assert!(first.may_grow(), "one large frame may be read to its end");
        assert!(first.may_grow());
        assert!(!second.may_grow());
        let completed = first.split(0);
        drop(first);
        assert!(!second.may_grow(), "the overdraft is held until the request ends");
        drop(completed);
        assert!(second.may_grow());
    }

    #[test]
    fn large_frames_do_not_use_the_small_request_reserve() {
        let budget = Budget::new(MIB);
        let [mut hog, mut large] = [(); 2].map(|()| Charge::empty(Arc::clone(&budget), SizeClass::Large));
        let [mut small, mut other] = [(); 2].map(|()| Charge::empty(Arc::clone(&budget), SizeClass::Small));
        hog.add(MIB);
        assert!(large.may_grow());
        large.add(100 * MIB);
        assert!(small.may_grow(), "the overdraft does not use the reserve");
        small.add(RESERVE_BYTES);
        assert!(!other.may_grow(), "the reserve is limited too");
        small.set_class(SizeClass::Large);
        assert!(other.may_grow(), "a frame that turns out to be large frees the reserve");
        assert!(!small.may_grow());
        drop((hog, large, small));
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn wait_ends_at_once_if_the_overdraft_was_released_before_it_began() {
        let budget = Budget::new(MIB);
        let [mut first, mut second] = [(); 2].map(|()| Charge::empty(Arc::clone(&budget), SizeClass::Large));
        second.add(MIB);
        assert!(first.may_grow() && !second.may_grow());
        drop(first);
        assert!(pin!(budget.wait(SizeClass::Large)).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    }

    /// Releasing memory must wake a waiter that can use it, even if other waiters cannot.
    #[tokio::test]
    async fn release_wakes_a_waiter_that_can_use_the_memory() {
        let budget = Budget::new(100);
        let [mut hog, mut second] = [(); 2].map(|()| Charge::empty(Arc::clone(&budget), SizeClass::Large));
        hog.add(100);
        second.add(50);
        assert!(second.may_grow(), "this frame takes the overdraft");
        let mut reserve = Charge::empty(Arc::clone(&budget), SizeClass::Small);
        reserve.add(RESERVE_BYTES);
        let wait = |class| {
            let budget = Arc::clone(&budget);
            tokio::spawn(async move {
                while !budget.is_available(class) {
                    budget.wait(class).await;
                }
            })
        };
        let large = [wait(SizeClass::Large), wait(SizeClass::Large)];
        let small = wait(SizeClass::Small);
        while budget.waiting() < 3 {
            tokio::task::yield_now().await;
        }
        drop(reserve.split(1));
        small.await.unwrap();
        assert!(large.iter().all(|waiter| !waiter.is_finished()));
        drop((reserve, hog));
        for waiter in large {
            // Each waiter checks again after waking, as a connection does.
            budget.large.wake_one();
            waiter.await.unwrap();
        }
    }
}
