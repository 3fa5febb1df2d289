//! Finds the clients that add the most state, in constant memory.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::Principal;

use crate::interface::event::Caller;
use crate::interface::input::Request;

/// The number of clients that a budget tracks. A further client replaces the one that has added the least.
pub(super) const MAX_CLIENTS: usize = 64;
/// The length to which a `client.id` is truncated, in characters.
const MAX_ID_CHARS: usize = 100;

/// The application that sends a request.
///
/// Two senders count as one client if they have the same principal, host and first word of `client.id`. The rest of the
/// id is ignored, because libraries generate it for each instance, as in `producer-17`.
#[derive(Debug, Clone, Copy)]
pub struct Client<'a> {
    /// The authenticated or anonymous principal.
    pub principal: &'a Principal,
    /// The client's address, without the port.
    pub host: &'a str,
    /// The `client.id`, or an empty string.
    pub id: &'a str,
}

impl<'a> Client<'a> {
    fn at(peer: &'a str, principal: &'a Principal, id: Option<&'a str>) -> Self {
        let host = peer.rsplit_once(':').map_or(peer, |(host, _)| host);
        Self { principal, host, id: id.unwrap_or_default() }
    }
}

impl<'a> From<&'a Request> for Client<'a> {
    fn from(request: &'a Request) -> Self {
        Self::at(&request.origin.peer, &request.origin.principal, request.client_id.as_deref())
    }
}

impl<'a> From<&'a Caller> for Client<'a> {
    fn from(caller: &'a Caller) -> Self {
        Self::at(&caller.peer, &caller.principal, caller.client_id.as_deref())
    }
}

/// The bytes that each of the largest clients has recently added.
#[derive(Debug, Default)]
pub(super) struct Clients(Vec<Entry>);

#[derive(Debug)]
struct Entry {
    principal: Principal,
    host: String,
    /// The `client.id` of the client's first request.
    id: String,
    bytes: u64,
}

impl Clients {
    pub(super) fn bytes_of(&self, client: Client<'_>) -> u64 {
        self.0.iter().find(|entry| entry.is_for(client)).map_or(0, |entry| entry.bytes)
    }

    /// Counts `bytes` for a client. `max_bytes` is the size of the budget.
    pub(super) fn add(&mut self, client: Client<'_>, bytes: u64, max_bytes: u64) {
        // State does not record its creator, so its removal cannot be credited to a client. But once the clients have
        // added more than fits, much of it must be gone.
        if self.0.iter().map(|entry| entry.bytes).sum::<u64>() > max_bytes {
            self.0.iter_mut().for_each(|entry| entry.bytes /= 2);
        }
        if let Some(entry) = self.0.iter_mut().find(|entry| entry.is_for(client)) {
            entry.bytes += bytes;
            return;
        }
        let id = client.id.chars().take(MAX_ID_CHARS).collect();
        let entry = Entry { principal: client.principal.clone(), host: client.host.into(), id, bytes };
        if self.0.len() < MAX_CLIENTS {
            self.0.push(entry);
        } else if let Some(smallest) = self.0.iter_mut().min_by_key(|entry| entry.bytes) {
            *smallest = entry;
        }
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn describe_largest(&self) -> Option<String> {
        let Entry { principal, host, id, .. } = self.0.iter().max_by_key(|entry| entry.bytes)?;
        let user = format!("{principal} at {host}");
        Some(if id.is_empty() { user } else { format!("client {} of {user}", id.escape_debug()) })
    }
}

impl Entry {
    fn is_for(&self, client: Client<'_>) -> bool {
        self.host == client.host
            && self.principal == *client.principal
            && first_word(&self.id).eq(first_word(client.id))
    }
}

/// Returns the leading letters of an id, or none if they may be the start of a UUID.
fn first_word(id: &str) -> impl Iterator<Item = u8> {
    let is_random = id.as_bytes().first_chunk::<8>().is_some_and(|start| start.iter().all(u8::is_ascii_hexdigit));
    id.bytes().take(if is_random { 0 } else { MAX_ID_CHARS }).take_while(u8::is_ascii_alphabetic)
}
