//! Finds the clients that add the most state, in constant memory.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_access::{Owner, Principal};
use ottla_storage_api::memory::Usage;

use crate::interface::event::Caller;
use crate::interface::input::{Origin, Request};

/// The number of clients that a budget tracks. A further client replaces the one that has added the least.
pub(super) const MAX_CLIENTS: usize = 64;
/// The length to which a `client.id` is truncated, in characters.
const MAX_ID_CHARS: usize = 100;

/// The sender of a request. Its [`Owner`] is the client that is accountable for it.
#[derive(Debug, Clone, Copy)]
pub struct Sender<'a> {
    /// The authenticated or anonymous principal.
    pub principal: &'a Principal,
    /// The sender's address.
    pub address: IpAddr,
    /// The `client.id`, which only helps an operator to find the application.
    pub client_id: Option<&'a str>,
}

impl<'a> Sender<'a> {
    pub(crate) const fn new(origin: &'a Origin, client_id: Option<&'a str>) -> Self {
        Self { principal: &origin.principal, address: origin.address, client_id }
    }

    fn owner(self) -> Owner {
        Owner::of(self.principal, self.address)
    }

    fn short_client_id(self) -> String {
        self.client_id.unwrap_or_default().chars().take(MAX_ID_CHARS).collect()
    }
}

impl<'a> From<&'a Request> for Sender<'a> {
    fn from(request: &'a Request) -> Self {
        Self::new(&request.origin, request.client_id.as_deref())
    }
}

impl<'a> From<&'a Caller> for Sender<'a> {
    fn from(caller: &'a Caller) -> Self {
        Self { principal: &caller.principal, address: caller.address, client_id: caller.client_id.as_deref() }
    }
}

/// The memory that a client has added.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Added {
    pub(super) bytes: u64,
    /// The part of `bytes` that it got from its allowance for existing state.
    pub(super) existing_bytes: u64,
}

/// What each of the largest clients has recently added to one kind of state.
#[derive(Debug, Default)]
pub(super) struct Clients {
    entries: Vec<Entry>,
    /// The lowest memory of the kind since the first entry was made.
    baseline_bytes: u64,
}

#[derive(Debug)]
struct Entry {
    owner: Owner,
    added: Added,
    /// The `client.id` of the request that last doubled `added`. It is most likely that of the main cause.
    client_id: String,
}

impl Clients {
    /// Returns what a client has added, and presumably still holds.
    ///
    /// State does not record its creator, so its removal cannot be credited to a client. But all clients together hold
    /// no more than the kind has grown by. So a client that only replaces its state is not taken for a flood.
    pub(super) fn added_by(&self, sender: Sender<'_>, usage: Usage) -> Added {
        let Some(entry) = self.find(sender) else { return Added::default() };

        let total_bytes = self.total_bytes().max(1);
        let held_bytes = usage.used_bytes.saturating_sub(self.baseline_bytes).min(total_bytes);
        let scale = |bytes: u64| {
            let scaled = u128::from(bytes) * u128::from(held_bytes) / u128::from(total_bytes);
            u64::try_from(scaled).expect("the factor is at most 1")
        };
        Added { bytes: scale(entry.added.bytes), existing_bytes: scale(entry.added.existing_bytes) }
    }

    /// Counts growth for a client. `usage` does not include it yet.
    pub(super) fn add(&mut self, sender: Sender<'_>, added: Added, usage: Usage) {
        if self.entries.is_empty() || usage.used_bytes < self.baseline_bytes {
            self.baseline_bytes = usage.used_bytes;
        }
        // Once the clients have added more than fits, much of it must be gone, and recent growth says more.
        if self.total_bytes() > usage.max_bytes {
            for entry in &mut self.entries {
                entry.added = Added { bytes: entry.added.bytes / 2, existing_bytes: entry.added.existing_bytes / 2 };
            }
        }

        let owner = sender.owner();
        if let Some(entry) = self.entries.iter_mut().find(|entry| entry.owner == owner) {
            if (entry.added.bytes + added.bytes).leading_zeros() < entry.added.bytes.leading_zeros() {
                entry.client_id = sender.short_client_id();
            }

            entry.added.bytes += added.bytes;
            entry.added.existing_bytes += added.existing_bytes;
            return;
        }

        let entry = Entry { owner, added, client_id: sender.short_client_id() };
        if self.entries.len() < MAX_CLIENTS {
            self.entries.push(entry);
        } else if let Some(smallest) = self.entries.iter_mut().min_by_key(|entry| entry.added.bytes) {
            *smallest = entry;
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
    }

    /// Names the client that has added the most, unless nearly all of the growth has come through other nodes.
    pub(super) fn describe_largest(&self, usage: Usage) -> Option<String> {
        if self.total_bytes() < usage.used_bytes.saturating_sub(self.baseline_bytes) / 20 {
            return None;
        }

        let Entry { owner, client_id, .. } = self.entries.iter().max_by_key(|entry| entry.added.bytes)?;
        if client_id.is_empty() {
            return Some(owner.to_string());
        }
        Some(format!("{owner} (such as {})", client_id.escape_debug()))
    }

    fn find(&self, sender: Sender<'_>) -> Option<&Entry> {
        let owner = sender.owner();
        self.entries.iter().find(|entry| entry.owner == owner)
    }

    fn total_bytes(&self) -> u64 {
        self.entries.iter().map(|entry| entry.added.bytes).sum()
    }
}
