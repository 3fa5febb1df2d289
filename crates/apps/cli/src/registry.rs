//! Locates the schema registry, and translates its client's errors.

use std::time::Duration;

use ottla_access::acl::Decision;
use ottla_client::Admin;
use ottla_operations::registry::{self, Brokers, CREDENTIALS_SOURCE, ErrorKind, Registry, SASL_INHERIT, USER_INFO};

use crate::connection::{ClientKind, Connection};
use crate::error::{Error, Exit};
use crate::lockout::hold_hint;

/// Returns a client for the registry that the user chose. `timeout` limits each request.
pub(crate) fn locate(connection: &Connection, timeout: Duration) -> registry::Result<Registry> {
    let admin = Admin::builder("").set_all(connection.properties_for(ClientKind::Admin, timeout));
    let brokers = Brokers::Settings(Box::new(admin));
    Registry::locate(connection.registry(), connection.bootstrap(), brokers, &connection.effective(), timeout)
}

/// Completes the error for a registry that may belong to another cluster.
pub(crate) fn wrong_registry(error: Error) -> Error {
    error.code("WRONG_REGISTRY").hint("name this cluster's registry with --registry URL")
}

impl From<registry::Error> for Error {
    fn from(error: registry::Error) -> Self {
        let flag = if error.is_of_source() { "--source-registry" } else { "--registry" };
        let registry::Error { kind, message, why } = error;
        let is_on_hold = why.as_deref() == Some(Decision::HOLD_REASON);
        let error = |exit| why.into_iter().fold(Self::new(exit, message), Self::why);
        let reachability = format!("check that the registry is running, or name it with {flag} URL");
        match kind {
            ErrorKind::Invalid => error(Exit::Usage),
            ErrorKind::NotFound => error(Exit::NotFound),
            ErrorKind::Incompatible => error(Exit::CheckFailed),
            ErrorKind::Conflict => error(Exit::Conflict),
            ErrorKind::Unreachable => error(Exit::CannotConnect).hint(reachability),
            ErrorKind::TimedOut => error(Exit::TimedOut).hint(reachability),
            ErrorKind::Tls => {
                error(Exit::Authentication).hint("check the URL's scheme, and schema.registry.ssl.* or ssl.*")
            }
            ErrorKind::Authentication => error(Exit::Authentication)
                .hint(format!("set {USER_INFO}=USER:PASSWORD"))
                .hint(format!("set {CREDENTIALS_SOURCE}={SASL_INHERIT} to use the login of the Kafka connection")),
            ErrorKind::NotAuthorized if is_on_hold => error(Exit::NotAuthorized).hint(hold_hint()),
            ErrorKind::NotAuthorized => error(Exit::NotAuthorized)
                .hint("Ottla's registry uses the cluster's ACLs, which `ottla acl check` explains"),
            ErrorKind::WrongCluster => wrong_registry(error(Exit::Unsafe)),
            ErrorKind::UnexpectedResponse => error(Exit::Failure).hint(format!("check the URL of {flag}")),
            ErrorKind::Mismatch | ErrorKind::Other => error(Exit::Failure),
        }
    }
}
