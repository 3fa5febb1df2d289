//! The connection flags, for a command that is defined outside this crate.

use std::collections::BTreeMap;
use std::io;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use indicatif::MultiProgress;
use ottla_client::{AdminBuilder, Builder, Connector, ConsumerBuilder, ProducerBuilder};
use ottla_sasl::client::Login;

use crate::connection::{ClientKind, ConnectionArgs, connector};
use crate::error::Result;
use crate::interrupt::Signals;
use crate::terminal::Format;

// No doc comment, because clap would make it the description of the command.
#[derive(Debug, Args)]
pub struct ClientArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The client settings from the flags, the environment and the profile. They contain secrets.
pub struct Clients {
    /// Builds admin clients.
    pub admin: AdminBuilder,
    /// Builds producers.
    pub producer: ProducerBuilder,
    /// Builds consumers.
    pub consumer: ConsumerBuilder,
    /// `bootstrap.servers`.
    pub bootstrap: String,
    /// The line of a plan that names the cluster's address and profile.
    pub description: String,
    /// The URLs of the schema registry, if configured.
    pub registry: Option<String>,
    /// All properties, including those of the schema registry.
    pub properties: BTreeMap<String, String>,
    /// The flags that select this cluster in another command, quoted for a shell.
    pub flags: String,
    /// The same for `ottla restore`, in which `--config` has another meaning.
    pub restore_flags: String,
}

impl ClientArgs {
    /// Makes Ctrl-C and SIGTERM end the process, even if it runs as PID 1 in a container. Call this outside of a
    /// runtime.
    ///
    /// # Errors
    /// Fails if the handlers cannot be installed.
    pub fn exit_on_signal() -> io::Result<()> {
        Signals::default().listen(Duration::ZERO, MultiProgress::new(), true)
    }

    /// Reads the settings, and checks that a broker accepts them.
    ///
    /// # Errors
    /// Reports the error on standard error, and returns its exit code.
    pub async fn connect(&self) -> Result<Clients, ExitCode> {
        self.try_connect().await.map_err(|error| {
            error.report(Format::Table);
            error.exit_code().into()
        })
    }

    async fn try_connect(&self) -> Result<Clients> {
        let connection = self.connection.resolve()?;
        let connector = without_retries_of_password(connector(&connection.effective())?);
        let properties = |client| connection.properties_for(client, self.connection.timeout);
        let clients = Clients {
            admin: Builder::new("").set_all(properties(ClientKind::Admin)).connector(connector.clone()),
            producer: Builder::new("").set_all(properties(ClientKind::Producer)).connector(connector.clone()),
            consumer: Builder::new("").set_all(properties(ClientKind::Consumer)).connector(connector),
            bootstrap: connection.bootstrap().to_owned(),
            description: self.connection.describe(&connection),
            registry: connection.registry().map(str::to_owned),
            properties: connection.effective(),
            flags: self.connection.flags(&connection),
            restore_flags: self.connection.restore_flags(&connection),
        };

        clients.admin.clone().connect().await?;
        Ok(clients)
    }
}

/// These clients run for long. With a password that has been changed, they would slow down its user's other logins.
fn without_retries_of_password(connector: Connector) -> Connector {
    match connector.sasl().cloned() {
        Some(sasl) if matches!(sasl.login, Login::Password { .. }) => connector.with_borrowed_login(sasl, || true),
        Some(_) | None => connector,
    }
}
