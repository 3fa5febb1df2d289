//! The flags that name a mirror's source.

use std::path::PathBuf;

use clap::Args;
use ottla_client::Admin;
use ottla_health::own::MIRROR_CLIENT_ID;
use ottla_mirror::Status;
use ottla_operations::registry::{Location, Registry};

use super::schemas::Schemas;
use crate::connection::{ClientKind, Connection, parse_bootstrap, parse_registry};
use crate::context::Context;
use crate::endpoints::RegistryArgs;
use crate::error::{Error, Result};

#[derive(Debug, Args)]
#[command(next_help_heading = "Source")]
pub(super) struct SourceArgs {
    /// Brokers of the source cluster, comma-separated.
    #[arg(long = "source", value_name = "HOST:PORT", value_parser = parse_bootstrap)]
    source_bootstrap: Option<String>,
    /// Read the source's client properties from a file. They are never stored in the cluster.
    #[arg(long, value_name = "FILE")]
    source_config: Option<PathBuf>,
    /// Use the settings of this profile for the source.
    #[arg(long, value_name = "NAME")]
    source_profile: Option<String>,
    /// Also copy the schemas of this registry, with their ids [default: schema.registry.url of the source].
    #[arg(long, value_name = "URL", value_parser = parse_registry)]
    source_registry: Option<String>,
    /// Copy no schemas, even if the source's settings name a registry, or an earlier run has copied them.
    #[arg(long, conflicts_with = "source_registry")]
    no_schemas: bool,
}

/// The settings for the source cluster.
pub(super) struct Source {
    connection: Connection,
    no_schemas: bool,
}

impl SourceArgs {
    pub(super) fn resolve(self, cx: &Context) -> Result<Source> {
        let Self { source_bootstrap, source_config, source_profile, source_registry, no_schemas } = self;
        let args =
            cx.connection_args().of_second_cluster(source_bootstrap, source_config, source_profile, source_registry);

        let connection = args.explicit()?;
        if connection.origin.is_none() {
            let hint = "pass --source HOST:PORT, or a --source-config or --source-profile with bootstrap.servers";
            return Err(Error::usage("the source cluster is not named").hint(hint));
        }
        Ok(Source { connection, no_schemas })
    }
}

impl Source {
    /// Returns a client that connects in the background.
    pub(super) fn admin(&self, cx: &Context) -> Result<Admin> {
        let properties = self.connection.properties_for(ClientKind::Admin, cx.timeout());
        Ok(Admin::builder("").client_id(MIRROR_CLIENT_ID).set_all(properties).build()?)
    }

    /// Fails unless the source can be reached, and accepts the credentials.
    pub(super) async fn check(&self, admin: &Admin) -> Result<()> {
        let failed =
            |error| Error::from(error).context(format!("cannot connect to the source {}", self.connection.bootstrap()));
        admin.brokers().await.map(drop).map_err(failed)
    }

    /// Returns the source's schemas, if they are to be copied. `args` are about the destination's registry.
    ///
    /// # Errors
    /// `mirror` has copied schemas so far, and would silently miss the next ones.
    pub(super) fn schemas(&self, mirror: Option<&Status>, args: RegistryArgs, cx: &Context) -> Result<Option<Schemas>> {
        if self.no_schemas {
            return Ok(None);
        }

        let Some(urls) = self.connection.registry() else {
            if mirror.is_some_and(|status| status.settings.copies_schemas) {
                let error = Error::usage("the mirror copies schemas, but the source's registry is not named");
                return Err(error.hint("pass --source-registry URL, or --no-schemas to copy no more of them"));
            }
            return Ok(None);
        };

        let source = Registry::new(urls, Location::Explicit, &self.connection.effective(), cx.timeout())?;
        Ok(Some(Schemas::new(source, args)))
    }
}
