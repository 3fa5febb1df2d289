//! A value that is set once, and that any number of futures wait for.

use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;

#[derive(Debug)]
struct Shared<T> {
    value: OnceLock<T>,
    wakers: Mutex<Vec<Waker>>,
}

/// The side that sets the value. If a [`Waiter`] may exist, the owner must set the value before dropping the promise.
#[derive(Debug)]
pub(crate) struct Promise<T>(Arc<Shared<T>>);

impl<T> Promise<T> {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Shared { value: OnceLock::new(), wakers: Mutex::new(Vec::new()) }))
    }

    /// Returns a new waiter. This does not allocate.
    pub(crate) fn waiter(&self) -> Waiter<T> {
        Waiter { shared: Arc::clone(&self.0), waker_index: None }
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0.value.get().is_some()
    }

    /// Sets the value, unless it is already set.
    pub(crate) fn set(&self, value: T) {
        self.0.value.get_or_init(|| value);
        self.0.wakers.lock().drain(..).for_each(Waker::wake);
    }
}

#[derive(Debug)]
pub(crate) struct Waiter<T> {
    shared: Arc<Shared<T>>,
    /// The index of this waiter's waker in the shared list, so that a later poll does not have to search for it.
    waker_index: Option<usize>,
}

impl<T> Waiter<T> {
    pub(crate) fn get(&self) -> Option<&T> {
        self.shared.value.get()
    }

    pub(crate) fn poll(&mut self, cx: &Context<'_>) -> Poll<&T> {
        if self.get().is_none() {
            let mut wakers = self.shared.wakers.lock();
            if let Some(waker) = self.waker_index.and_then(|index| wakers.get_mut(index)) {
                waker.clone_from(cx.waker());
            } else {
                self.waker_index = Some(wakers.len());
                wakers.push(cx.waker().clone());
            }
        }

        // Look again, because the value may have been set before the waker was in the list.
        self.get().map_or(Poll::Pending, Poll::Ready)
    }
}
