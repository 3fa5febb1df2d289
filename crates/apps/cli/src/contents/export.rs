//! `ottla export`.

use clap::{Args, ValueEnum};
use ottla_access::quota::EntityName;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, ErrorCode};
use ottla_operations::acls::{self, spelling};
use ottla_operations::configs::overrides;
use ottla_operations::reassign::Move;
use ottla_protocol::config::Owner;

use super::endpoints::{Endpoints, RegistryArgs};
use super::export_schemas::export_schemas;
use super::file::{ClusterFile, ConfigValue, Configs, DEFAULT_ENTITY, Grant, Quota, Section, Topic, User};
use super::located::Located;
use super::topics::{is_reserved, replication_factor};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output;

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla export > cluster.yaml", "ottla export --only topics,quotas -o json"]))]
pub(crate) struct ExportArgs {
    /// Export only these sections, comma-separated.
    #[arg(long, value_name = "SECTION", value_delimiter = ',')]
    only: Vec<SectionName>,
    #[command(flatten)]
    registry: RegistryArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum SectionName {
    ClusterConfigs,
    Schemas,
    Topics,
    Users,
    Acls,
    Quotas,
}

pub(crate) async fn run(args: ExportArgs, cx: &Context) -> Result<()> {
    let only = &args.only;
    let mut endpoints = Endpoints::of_cluster(cx).await?;
    let admin = cx.admin().await?;
    let progress = cx.progress("Reading", None);
    let mut file = ClusterFile::default();
    for section in SectionName::value_variants().iter().filter(|it| only.is_empty() || only.contains(it)) {
        let result = match section {
            SectionName::ClusterConfigs => cluster_configs(&admin, cx).await.map(|it| file.cluster_configs = Some(it)),
            SectionName::Schemas => schemas(&mut file, &mut endpoints, &args, cx).await,
            SectionName::Topics => topics(&admin, cx).await.map(|it| file.topics = it),
            SectionName::Users => users(&admin).await.map(|it| file.users = it),
            SectionName::Acls => grants(&admin).await.map(|it| file.acls = it),
            SectionName::Quotas => quotas(&admin, cx).await.map(|it| file.quotas = it),
        };
        let name = section.to_possible_value().expect("no section is skipped");
        let failed = |error: Error| error.context(format!("cannot export the {}", name.get_name()));
        result.map_err(|error| failed(error).hint("--only selects the other sections"))?;
    }
    drop(progress);

    if file.topics.is_some() || file.schemas.is_some() {
        let caller = crate::lockout::caller(cx).await?;
        if !caller.sees_all_topics() {
            let principal = caller.principal;
            cx.warn(format!(
                "the file may be incomplete: it lacks any topic or subject that {principal} may not describe"
            ));
        }
    }
    cx.note(format!("Exported {endpoints}."));

    let text = if cx.format().is_json() {
        serde_json::to_string_pretty(&file).expect("all keys are strings") + "\n"
    } else {
        serde_saphyr::to_string(&file).map_err(|error| Error::new(Exit::Failure, "cannot write YAML").why(error))?
    };
    output::write_bytes(text.as_bytes())
}

fn section<T>(entries: impl IntoIterator<Item = T>) -> Section<T> {
    Some(entries.into_iter().map(Located::from).collect())
}

fn configs(resource: &ConfigResource, entries: &[ConfigEntry], cx: &Context) -> Configs {
    for entry in overrides(resource, entries, Owner::ThisCluster) {
        cx.warn(format!("{} is a property of this cluster only, so it is left out", entry.name));
    }

    let mut configs = Configs::new();
    for entry in overrides(resource, entries, Owner::Portable) {
        match &entry.value {
            Some(value) => _ = configs.insert(entry.name.clone(), ConfigValue(value.clone()).into()),
            None => cx.warn(format!("{} of {resource} is hidden, so it is left out", entry.name)),
        }
    }
    configs
}

async fn cluster_configs(admin: &Admin, cx: &Context) -> Result<Configs> {
    let resource = ConfigResource::Cluster;
    let entries = admin.describe_configs([resource.clone()]).await.remove(&resource).transpose()?;
    Ok(configs(&resource, &entries.unwrap_or_default(), cx))
}

/// Leaves the schemas out if no flag asks for them, and the cluster has no registry at the default address.
async fn schemas(file: &mut ClusterFile, endpoints: &mut Endpoints, args: &ExportArgs, cx: &Context) -> Result<()> {
    let is_optional = args.only.is_empty() && cx.connection()?.registry().is_none();
    match endpoints.add_registry(args.registry, cx).await {
        Ok(mut registry) => export_schemas(file, &mut registry, cx).await,
        Err(error) if is_optional && matches!(error.exit(), Exit::CannotConnect | Exit::Unsafe) => {
            cx.warn(format!("the schemas are left out; name their registry with --registry URL ({error})"));
            Ok(())
        }
        Err(error) => Err(error),
    }
}

async fn topics(admin: &Admin, cx: &Context) -> Result<Section<Topic>> {
    let mut existing = admin.metadata().await?.topics;
    existing.retain(|topic| !is_reserved(topic));
    existing.sort_by(|a, b| a.name.cmp(&b.name));
    let moves = Move::list(admin).await?;
    let mut described =
        admin.describe_configs(existing.iter().map(|it| ConfigResource::Topic(it.name.to_string()))).await;
    let mut topics = Vec::new();
    for topic in &existing {
        let resource = ConfigResource::Topic(topic.name.to_string());
        let entries = described.remove(&resource).transpose()?.unwrap_or_default();
        topics.push(Topic {
            name: topic.name.to_string(),
            partitions: topic.partitions.len().try_into().ok(),
            replication_factor: replication_factor(topic, &moves).try_into().ok(),
            configs: configs(&resource, &entries, cx),
            records: Vec::new(),
        });
    }
    Ok(section(topics))
}

async fn users(admin: &Admin) -> Result<Section<User>> {
    Ok(section(admin.describe_users(&[]).await?.into_iter().map(|it| User { name: it.name, ..User::default() })))
}

async fn grants(admin: &Admin) -> Result<Section<Grant>> {
    let mut acls = match acls::list(admin, None).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
        acls => acls?,
    };
    acls.sort_by_cached_key(|it| (it.principal.clone(), it.permission));
    let same_grant = acls.chunk_by(|one, other| Grant::of(one) == Grant::of(other));
    Ok(section(same_grant.map(|acls| Grant {
        operations: acls.iter().map(|it| spelling(it.operation.name())).collect(),
        ..Grant::of(&acls[0])
    })))
}

async fn quotas(admin: &Admin, cx: &Context) -> Result<Section<Quota>> {
    let name = |part: &Option<EntityName>| Some(part.as_ref()?.to_wire().unwrap_or_else(|| DEFAULT_ENTITY.to_owned()));
    let mut quotas = Vec::new();
    for (entity, limits) in admin.describe_quotas().await?.iter() {
        if entity.parts().any(|(_, name)| name.to_wire().as_deref() == Some(DEFAULT_ENTITY)) {
            cx.warn(format!("the quota of {entity} is left out, because the file would read its name as the default"));
            continue;
        }
        quotas.push(Quota {
            user: name(&entity.user),
            client_id: name(&entity.client_id),
            ip: name(&entity.ip),
            limits: limits.iter().map(|(key, value)| (key.clone(), ConfigValue(value.to_string()).into())).collect(),
        });
    }
    Ok(section(quotas))
}
