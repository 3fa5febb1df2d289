//! The connections and measurements that successive requests with the same credentials share.
//!
//! A session grants nothing: the node authenticates every request before its session is looked up.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use ottla_access::Principal;
use ottla_client::Admin;
use ottla_extension::clients::CONSOLE_CLIENT_ID;
use ottla_sasl::client::Login;
use parking_lot::Mutex;

use super::sampler::Sampler;
use super::{Clients, Result};

/// The time limit of one call to a broker, a registry or a Connect worker.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Limits the open sessions, because each connects to every broker. At the limit, the least recently used session is
/// closed.
const MAX_SESSIONS: usize = 32;
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);

/// Identifies a session. It includes the credentials and the generation of the node's security settings, so that a
/// new password, token or truststore gets new connections.
pub(super) type Key = (Principal, Option<Login>, u64);

pub(super) struct Session {
    pub(super) clients: Clients,
    pub(super) admin: Admin,
    /// A separate client for polled requests that brokers forward to the controller. If there is no active controller,
    /// these requests hang and block all later requests on their connection.
    pub(super) controller_admin: Admin,
    /// A separate client for probes, so that a slow request does not make its broker look unresponsive.
    pub(super) probe_admin: Admin,
    pub(super) throughput: Sampler,
}

/// The open sessions, most recently used first.
#[derive(Default)]
pub(super) struct Sessions(Mutex<VecDeque<Entry>>);

struct Entry {
    key: Key,
    used_at: Instant,
    session: Arc<Session>,
}

impl Session {
    fn open(clients: Clients) -> Result<Self> {
        let clients = Clients {
            admin: clients.admin.client_id(CONSOLE_CLIENT_ID).api_timeout(CALL_TIMEOUT).request_timeout(CALL_TIMEOUT),
            producer: clients.producer.client_id(CONSOLE_CLIENT_ID),
            ..clients
        };
        Ok(Self {
            admin: clients.admin.clone().build()?,
            controller_admin: clients.admin.clone().build()?,
            probe_admin: clients.admin.clone().build()?,
            clients,
            throughput: Sampler::default(),
        })
    }

    /// Returns whether the password has changed, or a broker has rejected the credentials. The clients then no longer
    /// try to log in.
    fn is_revoked(&self) -> bool {
        self.admin.connector().is_login_revoked()
    }
}

impl Sessions {
    /// Also starts the task that closes idle and revoked sessions.
    pub(super) fn start() -> Arc<Self> {
        let sessions = Arc::default();
        tokio::spawn(Self::expire(Arc::downgrade(&sessions)));
        sessions
    }

    /// Returns the session for `key`. Calls `clients` only if there is no usable one.
    pub(super) fn get(&self, key: Key, clients: impl FnOnce() -> Result<Clients>) -> Result<Arc<Session>> {
        let mut entries = self.0.lock();
        let found = entries.iter().position(|it| it.key == key).and_then(|index| entries.remove(index));
        let session = match found.filter(|entry| !entry.session.is_revoked()) {
            Some(entry) => entry.session,
            None => Arc::new(Session::open(clients()?)?),
        };

        entries.truncate(MAX_SESSIONS - 1);
        entries.push_front(Entry { key, used_at: Instant::now(), session: Arc::clone(&session) });
        Ok(session)
    }

    async fn expire(sessions: Weak<Self>) {
        loop {
            tokio::time::sleep(EXPIRY_INTERVAL).await;
            let Some(sessions) = sessions.upgrade() else { return };
            sessions.0.lock().retain(|entry| entry.used_at.elapsed() < IDLE_TIMEOUT && !entry.session.is_revoked());
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::Builder;

    use super::*;

    #[tokio::test]
    async fn least_recently_used_session_is_closed() {
        let sessions = Sessions::default();
        let address = "127.0.0.1:1";
        let admin = Builder::new(address);
        let producer = Builder::new(address);
        let clients = Clients {
            admin,
            producer,
            consumer: Builder::new(""),
            bootstrap: String::new(),
            flags: String::new(),
            restore_flags: String::new(),
        };
        let open = |user: usize| {
            Arc::downgrade(
                &sessions.get((Principal::user(&user.to_string()), None, 0), || Ok(clients.clone())).unwrap(),
            )
        };
        let opened: Vec<_> = (0..MAX_SESSIONS).chain([0, MAX_SESSIONS]).map(open).collect();
        assert_eq!([0, 1, 2].map(|user| opened[user].strong_count()), [1, 0, 1]);
    }
}
