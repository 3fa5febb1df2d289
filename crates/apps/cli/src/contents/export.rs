//! `ottla export`.

use clap::{Args, ValueEnum};
use ottla_access::quota::EntityName;
use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, ErrorCode};
use ottla_operations::acls::{self, spelling};
use ottla_operations::configs::overrides;
use ottla_operations::reassign::Move;
use ottla_operations::registry::{ErrorKind, SubjectVersion, Version};
use ottla_protocol::config::Owner;

use super::file::{ClusterFile, ConfigValue, Configs, DEFAULT_ENTITY, Grant, Quota, Schema, Section, Topic, User};
use super::located::Located;
use super::schemas::own_level;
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

pub(crate) async fn run(ExportArgs { only }: ExportArgs, cx: &Context) -> Result<()> {
    let admin = cx.admin().await?;
    let progress = cx.progress("Reading", None);
    let mut file = ClusterFile::default();
    for section in SectionName::value_variants().iter().filter(|it| only.is_empty() || only.contains(it)) {
        let result = match section {
            SectionName::ClusterConfigs => cluster_configs(&admin, cx).await.map(|it| file.cluster_configs = Some(it)),
            SectionName::Schemas => schemas(cx, only.is_empty()).await.map(|it| file.schemas = it),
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

/// If the section `is_optional`, it is left out when there is no registry at the default address.
async fn schemas(cx: &Context, is_optional: bool) -> Result<Section<Schema>> {
    let mut registry = crate::registry::locate(cx.connection()?, cx.timeout())?;
    let mut subjects = match registry.get::<Vec<String>>("/subjects").await {
        Err(error) if error.kind == ErrorKind::Unreachable && is_optional && cx.connection()?.registry().is_none() => {
            cx.warn("no schema registry was found, so the schemas are left out; name one with --registry URL");
            return Ok(None);
        }
        subjects => subjects?,
    };
    subjects.sort();
    let mut remaining = Vec::new();
    for subject in subjects {
        let mut compatibility = own_level(&mut registry, &subject).await?;
        for number in registry.versions(&subject).await? {
            let name = SubjectVersion { subject: subject.clone(), version: Some(Version::Number(number)) };
            let definition = registry.version(&name).await?.definition;
            let schema = Schema {
                subject: name.subject,
                file: None,
                format: Some(definition.format.name().to_lowercase()),
                compatibility: compatibility.take(),
                references: definition.references,
                text: Some(definition.text),
            };
            remaining.push((number, schema));
        }
    }
    Ok(section(in_registration_order(remaining)))
}

/// Keeps the order by subject and version, except that a schema follows those that it references.
fn in_registration_order(mut remaining: Vec<(i32, Schema)>) -> Vec<Schema> {
    let mut ordered = Vec::new();
    while !remaining.is_empty() {
        let is_ready = |(number, schema): &(i32, Schema)| {
            remaining.iter().all(|(other_number, other)| {
                let is_referenced =
                    schema.references.iter().any(|it| it.subject == other.subject && it.version == *other_number);
                let is_earlier = other.subject == schema.subject && other_number < number;
                !is_referenced && !is_earlier
            })
        };
        let next = remaining.iter().position(is_ready).unwrap_or(0);
        ordered.push(remaining.remove(next).1);
    }
    ordered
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
