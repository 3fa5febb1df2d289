//! `ottla restore --topic`: brings one topic back into a running cluster (ADR 0028).

mod consumers;
mod copy;
mod definition;
mod report;
mod target;

use std::io::{Write as _, stdout};
use std::time::Instant;

use anyhow::{anyhow, bail};
use clap::Args;
use ottla_cli::{ClientArgs, Clients, parse_setting};
use ottla_client::admin::{ConfigResource, Diagnostic};
use ottla_client::{Admin, ErrorCode, Target};
use ottla_operations::restores::restore_id;
use ottla_restore::topic::TopicRestore;
use ottla_restore::{At, Backup};
use ottla_server::config::NodeConfig;
use ottla_server::restore::list_backups;

use self::definition::Definition;
use self::target::HiddenTopic;
use crate::store::{self, StoreArgs};

// In this command, `--config` and `--brokers` already have other meanings.
#[derive(Debug, Args)]
#[command(next_help_heading = "One topic")]
#[command(mut_arg("config_file", |arg| arg.alias(None).long("command-config").requires("topic")))]
#[command(mut_arg("bootstrap", |arg| arg.alias(None).alias("bootstrap-server").requires("topic")))]
#[command(mut_arg("profile", |arg| arg.requires("topic")), mut_arg("registry", |arg| arg.hide(true)))]
pub(crate) struct TopicArgs {
    /// Restore only this topic, into a running cluster. By default, it comes from the last restore point that has it.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["data", "brokers", "source_is_gone"])]
    pub(crate) topic: Option<String>,
    /// Give the restored topic this name.
    #[arg(long = "as", value_name = "NEW", requires = "topic")]
    new_name: Option<String>,
    /// Override a config of the topic, such as retention.ms=30d; may be repeated.
    #[arg(short = 'c', long = "topic-config", value_name = "KEY=VALUE", value_parser = parse_setting)]
    #[arg(requires = "topic")]
    configs: Vec<(String, String)>,
    /// The number of replicas per partition [default: as many as the topic had].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..), requires = "topic")]
    replication_factor: Option<i16>,
    #[command(flatten)]
    client: ClientArgs,
}

/// The flags that a topic's restore shares with that of a cluster.
pub(crate) struct Selection<'a> {
    pub(crate) store: &'a StoreArgs,
    pub(crate) at: At,
    pub(crate) is_dry_run: bool,
    pub(crate) accepts_loss: bool,
}

/// Restores `topic`, or continues an interrupted attempt.
pub(crate) async fn restore(topic: &str, args: &TopicArgs, from: Selection<'_>) -> anyhow::Result<()> {
    let Clients { admin: builder, .. } = args.client.connect().await.map_err(store::Reported)?;
    let admin = builder.clone().build()?;
    let name = args.new_name.as_deref().unwrap_or(topic);
    check_brokers(&admin).await?;
    let unfinished = restore_id(&admin, name).await?;
    if unfinished.is_none() && admin.describe_topic(name).await.is_ok() {
        bail!("the topic {name} exists, and a restore never overwrites one. Choose another name with --as");
    }
    let absent_since = Instant::now();
    let cluster_id = admin.describe_cluster().await?.cluster_id.unwrap_or_default();
    let plan = plan(&cluster_id, topic, name, &from, unfinished.as_deref()).await?;
    report::print_source(&plan, name)?;
    if !from.accepts_loss {
        plan.restore.check_complete()?;
    }
    let restorer = builder.client_id(plan.id(&cluster_id)).build()?;
    let definition = match unfinished {
        Some(_) => Definition::of_unfinished(&restorer, name, &args.configs).await?,
        None => Definition::new(&restorer, &plan, name, &args.configs, args.replication_factor).await?,
    };
    let groups = Vec::from_iter(plan.groups().await?);
    report::print_target(&definition, &groups)?;
    report::warn_of_retention(&plan, &definition).await?;
    if unfinished.is_none() && from.at == At::Latest {
        report::warn_of_predecessor(&plan).await?;
    }
    if from.is_dry_run {
        return Ok(writeln!(stdout(), "Dry run: nothing was changed.")?);
    }

    if unfinished.is_some() {
        let changes = Vec::from_iter(args.configs.iter().map(|(key, value)| (key.clone(), Some(value.clone()))));
        restorer.alter_configs(&ConfigResource::Topic(name.into()), &changes).await?;
    } else {
        consumers::await_release(&admin, name, absent_since).await?;
        definition.create(&restorer).await?;
    }
    let hidden = HiddenTopic::open(&restorer, name).await.map_err(|error| {
        anyhow!(
            "cannot open the new topic {name}, which another client may have created: {error}. Run the command again"
        )
    })?;
    if let Err(error) = copy::fill_and_publish(&plan, &groups, &hidden).await {
        // A concurrent command may have finished the same topic.
        if !admin.describe_topic(name).await.is_ok_and(|topic| topic.id == Some(hidden.id)) {
            bail!(
                "{error:#}. Clients cannot see the topic {name} until it is complete. Run the command again to \
                 continue, or give up with `ottla topic delete {name}`. After that, --accept-loss leaves out damaged \
                 objects"
            );
        }
    }
    hidden.await_publication(&admin).await;
    if name == topic {
        writeln!(
            stdout(),
            "Reset any consumer that keeps its offsets outside a group: those after END are used again."
        )?;
    }
    Ok(writeln!(stdout(), "Restored the topic {name}, with the new id {}.", hidden.id)?)
}

/// Apache Kafka would ignore `ottla.restore.id`, and serve the partial topic.
async fn check_brokers(admin: &Admin) -> anyhow::Result<()> {
    for broker in admin.brokers().await? {
        // A broker that is down must not prevent a restore.
        let Ok(response) = admin.call(Target::Broker(broker.id), Diagnostic::Problems.request()).await else {
            continue;
        };
        if Diagnostic::Problems.read(&response) == Err(ErrorCode::UnsupportedVersion) {
            bail!(
                "broker {} does not run Ottla, so it cannot keep the records' offsets. Restore a drill instead, and \
                 copy the records from there",
                broker.id
            );
        }
    }
    Ok(())
}

/// Plans the restore of `topic` as `name`. An `unfinished` attempt continues with its own restore point.
async fn plan(
    cluster_id: &str,
    topic: &str,
    name: &str,
    from: &Selection<'_>,
    unfinished: Option<&str>,
) -> anyhow::Result<TopicRestore> {
    let config = from.store.node_config(None)?;
    let backup = choose_backup(cluster_id, from.store, &config).await?;
    let plan_at = async |at| {
        let mut plan = TopicRestore::plan(&backup, &config, topic, at).await?;
        if from.accepts_loss {
            plan.exclude_damage().await?;
        }
        anyhow::Ok(plan)
    };
    let Some(id) = unfinished else { return plan_at(from.at).await };
    let at = if from.at == At::Latest { TopicRestore::point_of(id).unwrap_or(At::Latest) } else { from.at };
    let reason = match plan_at(at).await {
        Ok(plan) if plan.id(cluster_id) == id => {
            writeln!(stdout(), "Continuing the unfinished restore of the topic {name}.")?;
            return Ok(plan);
        }
        Ok(_) => "it has another restore point, or other objects are lost".to_owned(),
        Err(error) => error.to_string(),
    };
    bail!(
        "cannot continue the unfinished restore of the topic {name} ({id}): {reason}. Repeat its command, or start \
         over after `ottla topic delete {name}`"
    )
}

/// Prefers the running cluster's own backup.
async fn choose_backup(cluster_id: &str, store: &StoreArgs, config: &NodeConfig) -> anyhow::Result<Backup> {
    if store.cluster_id.is_none()
        && let Some(own) = list_backups(config).await?.into_iter().find(|backup| backup.cluster_id() == cluster_id)
    {
        return Ok(own);
    }
    store.backup(config).await
}
