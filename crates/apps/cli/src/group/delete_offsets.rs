//! `ottla group delete-offsets`.

use clap::Args;
use ottla_client::admin::GroupType;
use ottla_client::{ErrorCode, Offset};
use ottla_collections::OrdSet;
use ottla_operations::changes::OffsetDeletion;
use ottla_operations::groups;
use serde_json::json;

use super::{explain_error, require_empty};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Report, Table};
use crate::units::plural;

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla group delete-offsets billing --topic orders --dry-run"]))]
pub(super) struct DeleteOffsetsArgs {
    /// The group. Its members must not subscribe to the topics, and a share group must have none.
    group: String,
    /// Delete the offsets of this topic; may be repeated.
    #[arg(short, long = "topic", value_name = "TOPIC", required = true)]
    topics: Vec<String>,
    #[command(flatten)]
    confirm: Confirm,
}

pub(super) async fn run(args: DeleteOffsetsArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let id = &args.group;
    let described = groups::describe_each(&admin, [id.clone()]).await?.remove(id).expect("every id has a result");
    let group = match described {
        Ok(group) => group,
        Err(error) => return Err(explain_error(cx, id, error).await),
    };
    if group.group_type == GroupType::Share {
        require_empty(id, &group)?;
    }

    let topics = OrdSet::from_iter(args.topics.iter().map(String::as_str));
    let mut subscribed = group.members.iter().flat_map(|member| &member.subscription);
    if let Some(topic) = subscribed.find(|topic| topics.contains(&***topic)) {
        return Err(Error::new(Exit::Conflict, format!("group \"{id}\" subscribes to {topic}"))
            .hint("remove the topic from the members' subscription, or stop them")
            .kafka(ErrorCode::GroupSubscribedToTopic));
    }

    let offsets = groups::offsets(&admin, id, group.group_type).await?;
    let partitions = Vec::from_iter(offsets.partitions().filter(|name| topics.contains(&*name.topic)).cloned());
    if partitions.is_empty() {
        let message = format!("group \"{id}\" has no offsets in {}", abbreviate(&args.topics));
        return Err(Error::new(Exit::NotFound, message).hint("`ottla group describe` shows its topics"));
    }

    let mut items = Vec::new();
    let mut rows = Vec::new();
    for name in &partitions {
        let offset = offsets.get(name).map(Offset::get);
        items.push(json!({ "topic": &*name.topic, "partition": name.partition.get(), "committed_offset": offset }));
        rows.push([(*name.topic).into(), name.partition.get().into(), offset.into()]);
    }
    cx.print(&Report::new("DeletedOffset", items).table(Table::new(["TOPIC", "PARTITION", "COMMITTED"], rows)))?;

    let count = plural(partitions.len(), "offset");
    let offsets = partitions.iter().map(|partition| (partition.clone(), offsets.get(partition))).collect();
    let plan = OffsetDeletion { id: id.clone(), group, offsets };
    let question = format!("Permanently delete {count} of group {id}?");
    if let Some(plan) = args.confirm.approve(cx, plan, &mut admin, question).await? {
        plan.apply(&admin).await?;
        cx.note(format!("Deleted {count}."));
    }
    Ok(())
}
