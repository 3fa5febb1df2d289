//! `ottla restore --topic`: brings one topic back into a running cluster (ADR 0028).

mod choice;
mod replace;
mod report;

use std::cell::RefCell;
use std::io::{Write as _, stderr, stdout};
use std::time::Duration;

use anyhow::{anyhow, bail};
use clap::Args;
use ottla_admin::hidden::find_foreign_broker;
use ottla_cli::{ClientArgs, Clients, parse_setting};
use ottla_client::Admin;
use ottla_client::admin::{ConfigResource, only};
use ottla_extension::mirror::MirrorId;
use ottla_operations::restores::restore_id;
use ottla_operations::shell::Command;
use ottla_protocol::ids::TopicId;
use ottla_restore::topic::{Completion, Definition, Notice, TopicRestore, unused_leader_epoch};
use ottla_restore::{At, Backup};
use ottla_server::config::{NodeConfig, REMOTE_STORAGE_URL};
use ottla_server::restore::list_backups;

use self::choice::{SHORT_TIMEOUT, Search, UPLOAD_TIMEOUT};
use self::replace::Existing;
use crate::expired::{self, ExpiredArgs, UNLIMITED};
use crate::store::{self, StoreArgs};

/// How long a request waits for one broker, which may be down.
const BROKER_TIMEOUT: Duration = Duration::from_secs(5);

// In this command, `--config` and `--brokers` already have other meanings.
#[derive(Debug, Args)]
#[command(next_help_heading = "One topic")]
#[command(mut_arg("config_file", |arg| arg.alias(None).long("command-config").requires("topic")))]
#[command(mut_arg("bootstrap", |arg| arg.alias(None).alias("bootstrap-server").requires("topic")))]
#[command(mut_arg("profile", |arg| arg.requires("topic")), mut_arg("registry", |arg| arg.hide(true)))]
pub(crate) struct TopicArgs {
    /// Restore only this topic, into a running cluster. A deleted topic comes back as it was at its deletion.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["data", "brokers", "source_is_gone"])]
    pub(crate) topic: Option<String>,
    /// The id of the topic, if several have had its name. `ottla backup deleted` lists them.
    #[arg(long, value_name = "ID", value_parser = parse_topic_id, allow_hyphen_values = true, requires = "topic")]
    topic_id: Option<TopicId>,
    /// Delete the topic that has the name now, such as one that a client has re-created. The backup keeps it too.
    #[arg(long, requires = "topic")]
    replace: bool,
    /// Confirm --replace for a topic that has records.
    #[arg(long, short, requires = "topic")]
    yes: bool,
    /// Give the restored topic this name.
    #[arg(long = "as", value_name = "NEW", requires = "topic")]
    new_name: Option<String>,
    /// With --as, also commit the groups' offsets in the new topic.
    #[arg(long, requires = "new_name")]
    with_offsets: bool,
    /// Override a config of the topic, such as retention.ms=30d; may be repeated.
    #[arg(short = 'c', long = "topic-config", value_name = "KEY=VALUE", value_parser = parse_setting)]
    #[arg(requires = "topic")]
    configs: Vec<(String, String)>,
    /// The number of replicas per partition [default: as many as the topic had, or the cluster's default if that is
    /// higher and nobody had chosen the number].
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
    pub(crate) expired: ExpiredArgs,
}

fn parse_topic_id(text: &str) -> Result<TopicId, &'static str> {
    TopicId::parse(text).ok_or("expected a topic id of 22 characters")
}

/// Restores `topic`, or continues an interrupted attempt.
pub(crate) async fn restore(topic: &str, args: &TopicArgs, from: Selection<'_>) -> anyhow::Result<()> {
    TopicRestore::check_name(topic)?;
    let Clients { admin: builder, description, .. } = args.client.connect().await.map_err(store::Reported)?;
    let admin = builder.clone().build()?;
    let cluster = admin.describe_cluster().await?;
    if let Some(broker) = find_foreign_broker(&admin.limited_to(BROKER_TIMEOUT), &cluster).await {
        bail!(
            "broker {broker} does not run Ottla, so it cannot keep the records' offsets. Restore a drill instead, and \
             copy the records from there"
        );
    }

    let name = args.new_name.as_deref().unwrap_or(topic);
    let cluster_id = cluster.cluster_id.unwrap_or_default();
    let config = store_config(from.store, &admin).await?;
    let backup = choose_backup(&cluster_id, from.store, &config).await?;
    let unfinished = restore_id(&admin, name).await?;
    let attempt = Attempt {
        admin: &admin,
        cluster_id: &cluster_id,
        backup: &backup,
        config: &config,
        topic,
        name,
        args,
        from: &from,
    };
    let plan = match &unfinished {
        Some(id) => attempt.continue_plan(id).await?,
        None => attempt.new_plan().await?,
    };
    store::print_requested_time(from.at)?;
    report::print_source(&plan, name)?;
    if !from.accepts_loss {
        plan.check_complete()?;
    }

    let restorer = builder.client_id(plan.id(&cluster_id)).build()?;
    let mut definition = match unfinished {
        Some(_) => Definition::of_unfinished(&restorer, name, &args.configs).await?,
        None => {
            let leader_epoch = unused_leader_epoch(&admin, &plan, name).await?;
            Definition::new(&restorer, &plan, name, &args.configs, args.replication_factor, leader_epoch).await?
        }
    };
    let groups = if name == topic || args.with_offsets { Vec::from_iter(plan.groups().await?) } else { Vec::new() };
    report::print_target(&definition, &groups)?;
    writeln!(stdout(), "{description}")?;

    let mut changes = args.configs.clone();
    let expired = plan.expired(&definition.effective, expired::now()?).await?;
    for limit in from.expired.decide(Vec::from_iter(expired), from.is_dry_run)?.into_iter().flat_map(|it| it.limits) {
        changes.retain(|(key, _)| key != limit);
        changes.push((limit.to_owned(), UNLIMITED.to_owned()));
    }
    definition.overrides.extend(changes.iter().cloned());

    report::note_compaction(&definition)?;
    if from.is_dry_run {
        return Ok(writeln!(stdout(), "Dry run: nothing was changed.")?);
    }

    if unfinished.is_some() {
        let changes = Vec::from_iter(changes.into_iter().map(|(key, value)| (key, Some(value))));
        restorer.alter_configs(&ConfigResource::Topic(name.into()), &changes).await?;
    } else if args.replace {
        replace::take_name(&admin, &restorer, &definition, args.yes).await?;
    } else {
        definition.create(&restorer).await?;
    }

    let progress = RefCell::new(None);
    let notify = &|notice: Notice<'_>| report::print_notice(name, notice, &progress);
    let completion = Completion { admin: &admin, restorer: &restorer, name, plan: &plan, groups: &groups, notify };
    let id = completion.run().await.map_err(|error| {
        anyhow!(
            "{error}. Clients cannot see the topic {name} until it is complete. Run the command again without --at to \
             continue, or give up with `{}`. After that, --accept-loss leaves out damaged objects",
            Command::new("topic delete").arg(name)
        )
    })?;
    progress.take();

    if name == topic {
        writeln!(
            stdout(),
            "Reset any consumer that keeps its offsets outside a group: those after END are used again. \
             Restart any application that commits offsets in transactions: it may keep the old topic id."
        )?;
    }
    Ok(writeln!(stdout(), "Restored the topic {name}, with the new id {id}.")?)
}

/// What one run of the command plans from.
struct Attempt<'a> {
    admin: &'a Admin,
    cluster_id: &'a str,
    backup: &'a Backup,
    config: &'a NodeConfig,
    /// The names of the source and of the target.
    topic: &'a str,
    name: &'a str,
    args: &'a TopicArgs,
    from: &'a Selection<'a>,
}

impl Attempt<'_> {
    async fn new_plan(&self) -> anyhow::Result<TopicRestore> {
        let Self { admin, backup, topic, name, args, from, .. } = *self;
        let search = Search {
            admin,
            backup,
            name: topic,
            is_own_backup: backup.cluster_id() == self.cluster_id,
            timeout: if from.is_dry_run || from.accepts_loss { SHORT_TIMEOUT } else { UPLOAD_TIMEOUT },
        };

        if let Some(existing) = Existing::find(admin, name).await? {
            if !args.replace {
                return Err(if name == topic { search.explain_existing().await? } else { replace::name_taken(name) });
            }
            existing.check(admin, args.yes || from.is_dry_run).await?;
            writeln!(stdout(), "This replaces {existing}.")?;
        }

        if from.at != At::Latest {
            return self.plan(args.topic_id, from.at).await;
        }

        // The search would take a hidden topic for one that has just been deleted.
        if search.is_own_backup
            && args.topic_id.is_none()
            && let Some(id) = restore_id(admin, topic).await?
        {
            check_is_no_mirror_copy(topic, &id)?;
        }

        let id = search.choose(args.topic_id, name != topic, from.accepts_loss).await?;
        self.plan(Some(id), At::Latest).await
    }

    /// An unfinished attempt, which has the restore id `id`, continues with its own restore point.
    async fn continue_plan(&self, id: &str) -> anyhow::Result<TopicRestore> {
        let name = self.name;
        check_is_no_mirror_copy(name, id)?;

        let (own_point, own_topic) = TopicRestore::parse_id(id).unzip();
        let at = if self.from.at == At::Latest { own_point.unwrap_or(At::Latest) } else { self.from.at };

        let reason = match self.plan(self.args.topic_id.or(own_topic), at).await {
            Ok(plan) if plan.id(self.cluster_id) == id => {
                writeln!(stdout(), "Continuing the unfinished restore of the topic {name}.")?;
                return Ok(plan);
            }
            Ok(_) => "it has another restore point or topic, or other objects are lost".to_owned(),
            Err(error) => error.to_string(),
        };
        bail!(
            "cannot continue the unfinished restore of the topic {name} ({id}): {reason}. Repeat its command without \
             --at, or start over after `{}`",
            Command::new("topic delete").arg(name)
        )
    }

    async fn plan(&self, id: Option<TopicId>, at: At) -> anyhow::Result<TopicRestore> {
        let mut plan = TopicRestore::plan(self.backup, self.config, self.topic, id, at).await?;
        if self.from.accepts_loss {
            plan.exclude_damage().await?;
        }
        Ok(plan)
    }
}

/// Returns the settings from the command line. If they name no store, uses that of the brokers.
async fn store_config(store: &StoreArgs, admin: &Admin) -> anyhow::Result<NodeConfig> {
    let config = store.node_config(None)?;
    if config.remote_storage.is_enabled() {
        return Ok(config);
    }

    for broker in admin.brokers().await? {
        let results = admin.limited_to(BROKER_TIMEOUT).describe_configs([ConfigResource::Broker(broker.id)]).await;
        let entry = only(results).ok().and_then(|entries| entries.into_iter().find(|it| it.name == REMOTE_STORAGE_URL));
        if let Some(url) = entry.and_then(|entry| entry.value) {
            writeln!(
                stderr(),
                "Reading the brokers' store {url}. If it needs more settings, pass --config server.properties."
            )?;
            return store.with_url(url).node_config(None);
        }
    }
    bail!("cannot read {REMOTE_STORAGE_URL} from a broker. Pass the URL of the store, or --config server.properties")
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

fn check_is_no_mirror_copy(topic: &str, restore_id: &str) -> anyhow::Result<()> {
    if let Some(MirrorId { name, .. }) = MirrorId::parse(restore_id) {
        bail!(
            "the topic {topic} is a hidden copy of the mirror {name}. To restore a deleted topic that had this name, \
             pass --as NEW and the --topic-id that `ottla backup deleted` lists"
        );
    }
    Ok(())
}
