//! Rejects a dynamic config after which no operator could connect to undo it (ADR 0036).
//!
//! Dynamic configs outlast a restart. The only operator that a node knows of is the one who requests the change, so
//! that client must be able to connect again in the same way. Any other listener, address or mechanism may be shut out.

use std::sync::OnceLock;

use ottla_access::Principal;
use ottla_access::acl::{Action, CLUSTER_NAME, Operation, ResourceType};
use ottla_config::broker;
use ottla_engine::config::prefixed;
use ottla_engine::input::Origin;
use ottla_sasl::Mechanism;
use ottla_tls::rustls::pki_types::CertificateDer;

use super::listener::ListenerSecurity;
use super::settings::Settings;

/// The connections to one node that an admin tool may need at once.
pub(crate) const OPERATOR_CONNECTIONS: u32 = 5;
/// A shorter SASL session may expire before its first request arrives.
const MIN_SESSION_MS: i64 = 1000;

/// How the client of a connection has authenticated.
#[derive(Debug, Default)]
pub(crate) struct LoginMethod {
    /// The chain that it has presented in the TLS handshake, if any.
    pub(crate) certificates: OnceLock<Vec<CertificateDer<'static>>>,
    pub(crate) mechanism: OnceLock<Mechanism>,
}

/// The client that requests a change.
pub(crate) struct Requester<'a> {
    pub(crate) origin: &'a Origin,
    pub(crate) login: &'a LoginMethod,
    pub(crate) needed: NeededConnections,
}

/// The lowest limits that leave room for a client: of the node, of its listener, and of its address.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NeededConnections {
    pub(crate) node: usize,
    pub(crate) listener: usize,
    pub(crate) address: usize,
}

impl Requester<'_> {
    /// Checks that the client could connect with the `new` settings, and alter configs. An error is a message for it.
    pub(super) fn check_can_return(
        &self,
        old: &Settings,
        new: &Settings,
        allows: impl Fn(&Action<'_>) -> bool,
    ) -> Result<(), String> {
        self.check_limits(old, new)
            .and_then(|()| self.check_certificate(self.listener(new), allows))
            .and_then(|()| self.check_sasl(self.listener(old), self.listener(new)))
            .map_err(|reason| format!("You could not connect again to undo this change: {reason}."))
    }

    fn listener<'a>(&self, settings: &'a Settings) -> &'a ListenerSecurity {
        let listener = settings.listeners.iter().find(|listener| *listener.name() == self.origin.listener);
        listener.expect("the set of listeners does not change at runtime")
    }

    fn check_limits(&self, old: &Settings, new: &Settings) -> Result<(), String> {
        let NeededConnections { node, listener, address } = self.needed;
        let falls_below =
            |needed: usize, limit: &dyn Fn(&Settings) -> u32| limit(new) < limit(old) && (limit(new) as usize) < needed;

        if falls_below(node, &|settings| settings.config.connection_limits.node.max_connections) {
            return Err(format!("with the connections that are open, max.connections must be at least {node}"));
        }

        if falls_below(listener, &|settings| self.listener_limit(settings)) {
            let name = prefixed(&self.origin.listener, broker::MAX_CONNECTIONS.name);
            return Err(format!("{name} must be at least {listener}, unless you use another listener"));
        }

        if falls_below(address, &|settings| self.address_limit(settings)) {
            return Err(format!(
                "your address {} needs at least {address} connections; allow them in max.connections.per.ip.overrides",
                self.origin.address.to_canonical()
            ));
        }
        Ok(())
    }

    fn listener_limit(&self, settings: &Settings) -> u32 {
        let own = settings.config.connection_limits.listeners.get(&*self.origin.listener);
        own.map_or(u32::MAX, |limits| limits.max_connections)
    }

    fn address_limit(&self, settings: &Settings) -> u32 {
        let own = settings.max_per_ip.get(&self.origin.address.to_canonical());
        own.copied().unwrap_or(settings.config.connection_limits.max_per_ip)
    }

    fn check_certificate(&self, new: &ListenerSecurity, allows: impl Fn(&Action<'_>) -> bool) -> Result<(), String> {
        let Some(tls) = new.tls() else { return Ok(()) };

        let chain = self.login.certificates.get().map_or(&[][..], Vec::as_slice);
        if chain.is_empty() && new.spec.requires_certificate() {
            return Err("you have presented no certificate; set ssl.client.auth to requested first, and use one".into());
        }
        let name = tls.server.check_client(chain).map_err(|reason| {
            format!("your certificate would be rejected ({reason}); connect with one that both values accept")
        })?;

        // With SASL, the login determines the principal.
        if new.sasl().is_some() {
            return Ok(());
        }
        let principal = name.map_or_else(Principal::anonymous, |name| Principal::user(&name));
        let action = Action {
            principal: &principal,
            host: self.origin.address,
            operation: Operation::AlterConfigs,
            resource_type: ResourceType::Cluster,
            resource_name: CLUSTER_NAME,
        };
        if principal != self.origin.principal && !allows(&action) {
            return Err(format!("you would become {}, who lacks ALTER_CONFIGS on the cluster", principal.as_str()));
        }
        Ok(())
    }

    fn check_sasl(&self, old: &ListenerSecurity, new: &ListenerSecurity) -> Result<(), String> {
        let Some((logins, &mechanism)) = new.logins.as_ref().zip(self.login.mechanism.get()) else { return Ok(()) };

        if !logins.config.mechanisms().contains(&mechanism) {
            return Err(format!(
                "you have logged in with {}; first log in with a mechanism that stays",
                mechanism.name()
            ));
        }

        let user = self.origin.principal.name();
        if mechanism == Mechanism::Plain && !logins.has_password(user) {
            return Err(format!("the listener would not know your user {user}; first log in as a user that stays"));
        }

        let session_ms = logins.config.max_session_ms(mechanism);
        let is_changed = session_ms != old.sasl().and_then(|config| config.max_session_ms(mechanism));
        if is_changed && session_ms.is_some_and(|session_ms| session_ms < MIN_SESSION_MS) {
            return Err(format!("connections.max.reauth.ms must be 0, or at least {MIN_SESSION_MS}"));
        }
        Ok(())
    }
}
