//! Chooses the groups that a seek moves, and their partitions.

use ottla_client::admin::{GroupDescription, GroupType};
use ottla_client::{ErrorCode, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::share::PROGRESS_GROUP_SUFFIX;
use ottla_operations::groups::{self, describe_each};
use ottla_operations::seek::{Selection, default_partitions};

use super::SeekArgs;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::group::{explain_error, require_empty};
use crate::outcome::abbreviate;

/// The partitions to move.
pub(super) enum Scope {
    /// Those in which each group has an offset.
    Committed,
    Partitions(OrdSet<TopicPartition>),
}

/// The groups that the user has named, or the candidates for `--all-groups`.
pub(super) struct Groups {
    descriptions: OrdMap<String, GroupDescription>,
    /// For the plan.
    pub(super) warnings: Vec<String>,
}

impl Groups {
    pub(super) async fn find(args: &SeekArgs, cx: &Context) -> Result<Self> {
        let ids = if args.all_groups { all_ids(cx).await? } else { OrdSet::from_iter(args.groups.iter().cloned()) };

        let mut descriptions = OrdMap::new();
        for (id, described) in describe_each(&cx.admin().await?, ids).await? {
            let is_missing = described.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::GroupIdNotFound));
            let group = match described {
                Ok(group) => group,
                // It has expired, or was deleted, since it was listed.
                Err(_) if is_missing && args.all_groups => continue,
                Err(_) if is_missing && args.create => {
                    let group_type = if args.share { GroupType::Share } else { GroupType::Classic };
                    GroupDescription { group_type, ..GroupDescription::default() }
                }
                Err(error) => return Err(explain_error(cx, &id, error).await),
            };

            if args.share && group.group_type != GroupType::Share {
                let message = format!("\"{id}\" exists, and is a {} group", group.group_type.name());
                return Err(Error::new(Exit::Conflict, message));
            }
            descriptions.insert(id, group);
        }
        Ok(Self { descriptions, warnings: Vec::new() })
    }

    /// Reads the groups' offsets, and returns the partitions to move in each group, sorted by group.
    pub(super) async fn select(&mut self, scope: &Scope, args: &SeekArgs, cx: &Context) -> Result<Vec<Selection>> {
        let admin = cx.admin().await?;
        let types = self.descriptions.iter().map(|(id, group)| (id.clone(), group.group_type)).collect();
        let all_offsets = groups::offsets_of_each(&admin, types).await;

        let mut selections = Vec::new();
        for (group, offsets) in all_offsets {
            let offsets = offsets
                .map_err(|error| Error::from(error).context(format!("cannot read the offsets of \"{group}\"")))?;
            let group_type = self.descriptions[&group].group_type;
            selections.push(Selection { group, group_type, offsets, partitions: Vec::new() });
        }

        match scope {
            Scope::Committed => {
                let metadata = admin.metadata().await?;
                for selection in &mut selections {
                    selection.partitions = default_partitions(&metadata, &selection.offsets);
                }
            }
            Scope::Partitions(partitions) => {
                for selection in &mut selections {
                    // `--all-groups` must not give a group offsets in a topic that it does not consume.
                    let consumed = OrdSet::from_iter(selection.offsets.partitions().map(|it| &it.topic));
                    let moved = partitions.iter().filter(|it| !args.all_groups || consumed.contains(&it.topic));
                    selection.partitions = moved.cloned().collect();
                }
            }
        }

        if args.all_groups {
            selections.retain(|selection| !selection.partitions.is_empty());
            self.leave_out_share_groups(&mut selections);
        } else if let Some(Selection { group, .. }) = selections.iter().find(|it| it.partitions.is_empty()) {
            let error = Error::usage(format!("group \"{group}\" has no committed offsets"));
            return Err(error.hint("name a topic with --topic"));
        }
        Ok(selections)
    }

    /// A seek makes a share group forget which records it has finished, and that cannot be undone. Kafka's
    /// `--all-groups` does not include them either.
    fn leave_out_share_groups(&mut self, selections: &mut Vec<Selection>) {
        let left_out = selections.extract_if(.., |selection| selection.group_type == GroupType::Share);
        let names = Vec::from_iter(left_out.map(|selection| selection.group));
        if !names.is_empty() {
            self.warnings.push(format!("share groups move only if you name them; left out: {}", abbreviate(&names)));
        }
    }

    /// Fails if a selected group has members. In a dry run, that is only a warning.
    pub(super) fn require_empty(&mut self, selections: &[Selection], is_dry_run: bool) -> Result<()> {
        let mut active = Vec::new();
        for Selection { group, .. } in selections {
            if let Err(error) = require_empty(group, &self.descriptions[group]) {
                active.push((group, error));
            }
        }

        let names = Vec::from_iter(active.iter().map(|(group, _)| *group));
        if is_dry_run {
            let warning = |group: &String| format!("group {group} is active; stop its consumers before you seek");
            self.warnings.extend(names.into_iter().map(warning));
            return Ok(());
        }

        match active.into_iter().next() {
            None => Ok(()),
            Some((_, error)) if selections.len() == 1 => Err(error),
            Some((_, error)) => Err(error.context(format!("no group was moved, because of {}", abbreviate(&names)))),
        }
    }
}

/// Lists the groups whose members consume records.
async fn all_ids(cx: &Context) -> Result<OrdSet<String>> {
    let listing = groups::list(&cx.admin().await?).await?;
    if let Some(warning) = listing.warnings.first() {
        let error = Error::new(Exit::Failure, "cannot list all groups").why(warning);
        return Err(error.hint("name the groups, or try again once `ottla cluster health` passes"));
    }

    // The offsets of a progress group record which dead letters have been sent back.
    let consuming =
        listing.items.into_iter().filter(|it| it.has_consumer_lag() && !it.group.ends_with(PROGRESS_GROUP_SUFFIX));
    Ok(consuming.map(|summary| summary.group).collect())
}
