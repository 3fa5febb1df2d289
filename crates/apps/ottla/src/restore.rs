//! `ottla restore`: creates the first node of a cluster from a backup.

use std::io::{Write as _, stderr, stdout};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{anyhow, bail};
use clap::Args;
use ottla_cli::format_time;
use ottla_operations::text::plural;
use ottla_operations::units::format_bytes;
use ottla_protocol::ids::Timestamp;
use ottla_server::config::{NodeConfig, Origin, REMOTE_STORAGE_URL, resolve};
use ottla_server::restore::{Loss, PartitionPlan, Restore, RestoreError, RestoreOptions};

use crate::{platform, settings};

/// The time between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Writes the data directory of a new cluster's first node, with the topics, offsets, configs, ACLs, users and schemas
/// of the backup. Start that node with the source's settings, and join the others to it. Tiered records stay in the
/// store.
///
/// The store is only read, so a drill is safe while the source runs. If the command is interrupted, run it again.
///
/// Exit codes: 0 restored; 1 failure, or objects are missing or damaged; 2 invalid usage.
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The store: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or an absolute path [default: the
    /// store in the settings].
    url: Option<String>,
    /// The empty data directory, or a comma-separated list of them [default: ./ottla-data].
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The node's server.properties file.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Set one property; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// List what would be restored, and write nothing.
    #[arg(long)]
    dry_run: bool,
    /// The id of the source, if the store has the backups of several clusters.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// The number of brokers that the new cluster will have. No topic gets more replicas than that
    /// [default: as many as the source].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    brokers: Option<u16>,
    /// Confirm that the source will never run again. Without this, the new cluster uploads, deletes and backs up
    /// nothing.
    #[arg(long)]
    source_is_gone: bool,
    /// Finish even if objects are missing or damaged, without the records that are listed as lost.
    #[arg(long)]
    accept_loss: bool,
}

/// Runs the command.
pub(crate) fn run(args: &RestoreArgs) -> ExitCode {
    platform::raise_open_file_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let Err(error) = runtime.map_err(Into::into).and_then(|runtime| runtime.block_on(restore(args))) else {
        return ExitCode::SUCCESS;
    };
    let describe = |(id, at): &(String, Option<Timestamp>)| {
        format!(
            "
  {id}, last updated {}",
            at.map_or("never".to_owned(), |at| format_time(at.get()))
        )
    };
    let next_step: String = match error.downcast_ref() {
        Some(RestoreError::Ambiguous(all)) => {
            format!(". Choose one with --cluster-id:{}", String::from_iter(all.iter().map(describe)))
        }
        Some(RestoreError::Loss) => {
            ". Put them back, for example from the bucket's versions, or pass --accept-loss".into()
        }
        Some(RestoreError::Storage(_)) => ". Run the command again to continue".into(),
        _ => String::new(),
    };
    let _ = writeln!(stderr(), "ottla restore: {error}{next_step}");
    ExitCode::FAILURE
}

fn node_config(args: &RestoreArgs) -> Result<NodeConfig, Vec<String>> {
    let mut sources = settings::sources(args.config.as_ref(), &args.settings, args.data.as_ref())?;
    if let Some(url) = &args.url {
        sources.put(REMOTE_STORAGE_URL, url, Origin::Flag("URL"));
    }
    sources.image_defaults();
    Ok(resolve(&sources)?.node)
}

async fn restore(args: &RestoreArgs) -> anyhow::Result<()> {
    let config = node_config(args).map_err(|errors| anyhow!(errors.join("; ")))?;
    if !args.dry_run {
        Restore::claim_log_dirs(&config)?;
    }
    let restore = Restore::plan(config.clone(), args.cluster_id.clone()).await?;
    print_plan(&restore)?;
    if !args.accept_loss && restore.partitions.iter().any(|(_, plan)| !plan.losses.is_empty()) {
        return Err(RestoreError::Loss.into());
    }
    if !args.accept_loss && restore.coverage.complete_at.is_none() {
        bail!(
            "a broker has not finished its first backup, or the latest object in ottla/{0}/brokers or \
             ottla/{0}/metadata is lost. Pass --accept-loss to restore what there is",
            restore.cluster_id
        );
    }
    if args.dry_run {
        return Ok(());
    }
    let brokers = args.brokers.map_or(restore.source.image().brokers.len(), usize::from);
    let options = RestoreOptions { brokers, is_source_gone: args.source_is_gone, accepts_loss: args.accept_loss };
    let total_bytes = format_bytes(restore.partitions.iter().map(|(_, plan)| plan.size_bytes).sum());
    let (mut partitions, mut bytes, mut aborted, mut reported_at) = (0, 0, 0, Instant::now());
    let restored = restore.run(options, |topic, plan, log| {
        (partitions, bytes, aborted) = (partitions + 1, bytes + plan.size_bytes, aborted + log.aborted_transactions);
        let planned = restore.partitions.iter().filter(|_| !plan.losses.is_empty()).find(|it| it.1.log == plan.log);
        let new = plan.losses.iter().filter(|loss| planned.is_none_or(|it| !it.1.losses.contains(loss)));
        new.chain(&log.loss).for_each(|loss| drop(print_loss(&topic.name, plan, loss)));
        if reported_at.elapsed() >= PROGRESS_INTERVAL {
            let (total, bytes) = (restore.partitions.len(), format_bytes(bytes));
            let _ = writeln!(stderr(), "Restored {partitions} of {total} partitions, {bytes} of {total_bytes}");
            reported_at = Instant::now();
        }
    });
    let cluster_id = restored.await?;
    let mut out = stdout().lock();
    writeln!(out, "\nRestored as the cluster {cluster_id} in {}.", config.log_dirs.join(","))?;
    if aborted > 0 {
        writeln!(out, "Aborted {} at the ends of partitions.", plural(aborted, "open transaction"))?;
    }
    writeln!(
        out,
        "Start this node with the source's settings. The backup lacks those, such as the default retention."
    )?;
    if restore.source.is_secured() {
        writeln!(out, "The source has ACLs or users, so the node starts only with an authorizer.")?;
    }
    if brokers > 1 {
        let ids = Vec::from_iter(restore.source.other_brokers(config.node_id, brokers).iter().map(i32::to_string));
        writeln!(out, "Pass --controller-port. Then start the others with --join, and node.id {}.", ids.join(", "))?;
    }
    if !args.source_is_gone {
        writeln!(
            out,
            "The cluster will not modify the store, and so has no backup. Once the source is gone for good, run\n  \
             ottla config set --cluster ottla.remote.storage.read.only=false"
        )?;
    }
    Ok(())
}

fn print_plan(restore: &Restore) -> std::io::Result<()> {
    let (mut out, id) = (stdout(), &restore.cluster_id);
    match restore.coverage.complete_at {
        Some(at) => writeln!(out, "The backup of the cluster {id} is complete up to {}.", format_time(at.get()))?,
        None => writeln!(out, "The backup of the cluster {id} may be incomplete.")?,
    }
    let topic_of = |id| restore.source.image().topics.by_id(id).map_or("", |topic| &topic.name);
    for logs in restore.coverage.unconfirmed.chunk_by(|a, b| a.topic_id == b.topic_id) {
        let names = Vec::from_iter(logs.iter().map(|log| format!("{}-{}", topic_of(log.topic_id), log.partition)));
        writeln!(
            out,
            "May lack earlier records, because no leader has confirmed the backup yet: {}",
            names.join(", ")
        )?;
    }
    let width = restore.partitions.iter().map(|(topic, _)| topic.name.len()).fold("TOPIC".len(), usize::max);
    writeln!(out, "\n{:width$}  PARTITIONS  {:>14}  {:>10}  {:>10}", "TOPIC", "OFFSETS", "DOWNLOAD", "TIERED")?;
    for partitions in restore.partitions.chunk_by(|a, b| a.0.id == b.0.id) {
        let sum = |of: fn(&PartitionPlan) -> u64| partitions.iter().map(|(_, plan)| of(plan)).sum::<u64>();
        let offsets = sum(|plan| plan.offsets.end.get().abs_diff(plan.offsets.start.get()));
        let download = format_bytes(sum(|plan| plan.size_bytes));
        let tiered =
            format_bytes(sum(|plan| plan.lineage.from(plan.offsets.start).iter().map(|it| it.size_bytes()).sum()));
        let (name, count) = (&partitions[0].0.name, partitions.len());
        // The internal topics that a restore derives, or leaves empty, would look as if they were lost.
        if offsets == 0 && name.starts_with("__") {
            continue;
        }
        writeln!(out, "{name:width$}  {count:>10}  {offsets:>14}  {download:>10}  {tiered:>10}")?;
    }
    for (topic, plan) in &restore.partitions {
        plan.losses.iter().try_for_each(|loss| print_loss(&topic.name, plan, loss))?;
    }
    Ok(())
}

fn print_loss(topic: &str, plan: &PartitionPlan, Loss { offsets, reason }: &Loss) -> std::io::Result<()> {
    let gap = offsets.as_ref().filter(|it| plan.offsets.start < it.start && it.end < plan.offsets.end);
    let advice = gap.map(|it| format!(". Consumers will wait there until you move them to offset {}", it.end));
    let offsets =
        offsets.as_ref().map_or("all records".to_owned(), |it| format!("offsets {} to {}", it.start, it.end.get() - 1));
    writeln!(stdout(), "Lost: {topic}-{}, {offsets}: {reason}{}", plan.log.partition, advice.unwrap_or_default())
}
