//! `ottla mirror promote`: ends the copy, and shows its topics to clients.
//!
//! Saving [`Phase::Promoting`] is the point of no return. Before it, an error leaves the mirror as it was, and a waiting
//! process continues the copy. After it, any promotion finishes the work without the source.

use std::sync::Arc;
use std::time::Duration;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::Offset;
use ottla_text::{abbreviate, plural};

use crate::client::{Client, RETRY_TIMEOUT, all};
use crate::configs::Defaults;
use crate::copier::Copier;
use crate::environment::Environment;
use crate::error::{Error, Result};
use crate::groups::{Snapshot, in_copy};
use crate::homes::{Residents, find_old_readers, find_residents};
use crate::listing::has_members;
use crate::metadata::{Lookups as _, Metadata, id_of};
use crate::reserved::release_promoted;
use crate::seal::seal_and_publish;
use crate::state::{Phase, State};
use crate::state_topic::{Reader, Writer};
use crate::status::{Status, failures};

/// The proof that the source's applications have stopped, with what they have left.
#[derive(Debug, Clone)]
pub struct Standstill(Snapshot);

/// The outcome of a promotion.
#[derive(Debug, Clone)]
pub struct Promotion {
    /// The mirror at its end. After a forced promotion, its lag and its problems are what may be missing.
    pub status: Status,
    /// The number of open transactions that were aborted, counted once per partition.
    pub aborted_transactions: usize,
}

/// Checks that nothing writes to the mirror's topics in the source, or commits offsets in them, during `period`. This
/// changes nothing, and the copy continues meanwhile.
///
/// With `ignores_members`, groups may still list members. A consumer that stops without leaving stays listed until its
/// session times out.
///
/// # Errors
/// [`Error::Blocked`] names everything that is still active, or that has failed.
pub async fn await_standstill(
    env: &dyn Environment,
    name: &str,
    period: Duration,
    ignores_members: bool,
) -> Result<Standstill> {
    let state = Reader::new(env, name).state().await?;
    state.check_is_copying(name)?;
    let source = Client::source(env);

    let before = read_stable(&source, &state).await?;
    source.sleep(period).await;
    let after = read_stable(&source, &state).await?;

    let mut reasons = Vec::from_iter(failures(&state).map(|problem| problem.to_string()));
    let destination = Client::destination(env);
    let residents = destination.retry(async || find_residents(&destination, &state).await).await?;
    reasons.extend(find_old_readers(&state, &residents).into_values());
    reasons.extend(outrun_groups(&state, &after, &residents));
    reasons.extend(changes(&before, &after));
    reasons.extend(open_transactions(&source, &after).await?);
    if !ignores_members {
        reasons.extend(active_groups(&source, &after).await?);
    }

    if reasons.is_empty() { Ok(Standstill(after)) } else { Err(Error::Blocked(reasons)) }
}

/// Copies the rest, checks that the source is still as in `standstill`, and publishes the topics.
///
/// # Errors
/// [`Error::Blocked`] if the source has changed, or the copy cannot become complete. The mirror is then unchanged.
pub async fn promote(env: &dyn Environment, name: &str, standstill: Standstill) -> Result<Promotion> {
    let (writer, state) = Writer::take_over(env, name).await?;
    if state.phase != Phase::Copying {
        return finish(writer, state).await;
    }

    let client = writer.client().clone();
    let defaults = client.retry(async || Defaults::read(&client, name, &state.settings).await).await?;
    let mut copier = Copier::new(writer, state, defaults);
    let result = complete(&mut copier, &standstill.0).await;

    let Copier { mut writer, mut state, .. } = copier;
    if let Err(error) = result {
        writer.release(&mut state).await;
        return Err(error);
    }

    state.phase = Phase::Promoting;
    state.obstacles.clear();
    state.split_groups.clear();
    state.open_transactions.clear();
    writer.save(&mut state).await?;
    finish(writer, state).await
}

/// Publishes the copies as they are, without the source and without the mirror's process. Open transactions are
/// aborted. This also finishes a promotion that was interrupted.
///
/// # Errors
/// The destination has a partition without a leader, or another process has taken over.
pub async fn force_promotion(env: &dyn Environment, name: &str) -> Result<Promotion> {
    let (mut writer, mut state) = Writer::take_over(env, name).await?;
    if state.phase == Phase::Copying {
        let (copies, ends) = match settled_copies(&writer).await {
            Ok(found) => found,
            Err(error) => {
                writer.release(&mut state).await;
                return Err(error);
            }
        };

        state.topics.retain(|name, topic| copies.topic_id(name) == topic.copy_id);
        for (partition, end) in ends {
            if state.partition(&partition).is_some() {
                state.partition_mut(&partition).advance_to(end);
            }
        }

        state.phase = Phase::Promoting;
        state.was_forced = true;
        writer.save(&mut state).await?;
    }

    finish(writer, state).await
}

/// Makes the copies and the groups equal to `expected`, which the source must still be.
async fn complete(copier: &mut Copier<'_>, expected: &Snapshot) -> Result<()> {
    catch_up(copier, expected).await?;

    let client = copier.writer.client().clone();
    let commit = async || {
        copier.groups.set_final(expected.clone());
        let residents = copier.find_residents().await?;
        copier.groups.commit(&client, &copier.writer.reader.copies().await?, &mut copier.state, &residents).await
    };
    client.retry(commit).await?;

    let (copies, ends) = settled_copies(&copier.writer).await?;
    let mut reasons = differences(&copies, &ends, &copier.state, expected);
    reasons.extend(changes(expected, &read_stable(&Client::source(client.env), &copier.state).await?));
    if reasons.is_empty() { Ok(()) } else { Err(Error::Blocked(reasons)) }
}

/// Copies for as long as that makes progress.
async fn catch_up(copier: &mut Copier<'_>, expected: &Snapshot) -> Result<()> {
    let client = copier.writer.client().clone();
    let mut last_progress = (0, client.uptime());
    loop {
        copier.trim_soon();
        copier.pad_gaps();
        copier.copy_records().await?;

        let failed = Vec::from_iter(failures(&copier.state).map(|problem| problem.to_string()));
        if !failed.is_empty() {
            return Err(Error::Blocked(failed));
        }

        let has_grown = |(partition, end): &(&TopicPartition, &Offset)| {
            copier.state.partition(partition).is_some_and(|state| state.source_end > Some(**end))
        };
        if let Some((partition, _)) = expected.ends.iter().find(has_grown) {
            return Err(Error::blocked(format!("{partition} has received records since the check")));
        }

        let incomplete = expected.ends.iter().filter(|(partition, end)| !copier.is_complete(partition, **end));
        let incomplete = Vec::from_iter(incomplete.map(|(partition, _)| partition));
        if incomplete.is_empty() {
            // A forced promotion relies on the saved ends to cover the commits that follow.
            return copier.save().await;
        }

        let copied: i128 = copier.state.partitions().map(|(_, state)| i128::from(state.end.get())).sum();
        if copied != last_progress.0 {
            last_progress = (copied, client.uptime());
        } else if client.uptime() >= last_progress.1 + RETRY_TIMEOUT {
            let stuck = format!("the copy of {} makes no progress", abbreviate(&incomplete));
            return Err(Error::Blocked([vec![stuck], copier.obstacles()].concat()));
        }
    }
}

/// Ends the open transactions, and publishes the topics that are still hidden. Every step can be repeated.
async fn finish(mut writer: Writer<'_>, mut state: State) -> Result<Promotion> {
    let mut aborted_transactions = 0;
    match state.phase {
        Phase::Promoting | Phase::Promoted => {
            aborted_transactions = seal_and_publish(&writer, &state).await?;
            writer.retry(async || release_promoted(&writer, &state).await).await?;

            state.phase = Phase::Promoted;
            writer.save(&mut state).await?;
        }
        Phase::Copying | Phase::Deleting => state.check_is_copying(writer.name())?,
    }

    let status = Status::of(writer.name(), &state, state.saved_at);
    Ok(Promotion { status, aborted_transactions })
}

/// Returns the hidden topics, and their ends after all earlier appends.
async fn settled_copies(writer: &Writer<'_>) -> Result<(Arc<Metadata>, OrdMap<TopicPartition, Offset>)> {
    let attempt = async || {
        let copies = writer.reader.copies().await?;
        let ends = all(writer.client().settled_ends(&copies, &copies.all_partitions()).await)?;
        Ok((copies, ends))
    };
    writer.retry(attempt).await
}

async fn read_stable(source: &Client<'_>, state: &State) -> Result<Snapshot> {
    source.retry(async || Snapshot::read(source, state, true).await).await
}

/// Describes how the source has changed between two snapshots.
fn changes(before: &Snapshot, after: &Snapshot) -> Vec<String> {
    let mut reasons = Vec::new();
    if !before.topic_ids().eq(after.topic_ids()) {
        reasons.push("topics are being created or deleted in the source".to_owned());
    }

    let grown = after.ends.iter().filter(|(partition, end)| before.ends.get(*partition) != Some(*end));
    let written = topics_of(grown.map(|(partition, _)| partition));
    if !written.is_empty() {
        reasons.push(format!("the source still receives records in {}", abbreviate(&written)));
    }

    let moved =
        after.groups.iter().filter(|(id, (_, commits))| before.groups.get(*id).map(|it| &it.1) != Some(commits));
    let moved = Vec::from_iter(moved.map(|(id, _)| id));
    if !moved.is_empty() {
        reasons.push(format!("the source still receives commits from {}", name_groups(&moved)));
    }

    reasons
}

/// Names the groups that have moved, but are further in the source. They would repeat records.
fn outrun_groups(state: &State, snapshot: &Snapshot, residents: &Residents) -> Option<String> {
    let mut behind = Vec::new();
    for (id, (_, commits)) in &snapshot.groups {
        let mut commits = commits.clone();
        commits.iter_mut().for_each(|(partition, commit)| commit.offset = in_copy(state, partition, commit.offset));
        if residents.get(id).is_some_and(|resident| resident.is_behind(&commits)) {
            behind.push(id);
        }
    }

    let advice = "`ottla mirror move` takes those. To keep the ones here, as for a replay, add --back, which needs READ \
                  on the group in the source, and promote without starting the group";
    (!behind.is_empty()).then(|| format!("the source has later offsets of {}; {advice}", name_groups(&behind)))
}

async fn open_transactions(source: &Client<'_>, snapshot: &Snapshot) -> Result<Option<String>> {
    let read =
        async || all(source.stable_offsets(&source.metadata().await?, &snapshot.metadata.all_partitions()).await);
    let stable = source.retry(read).await?;

    let open =
        topics_of(stable.iter().filter(|(partition, offset)| **offset < snapshot.ends[*partition]).map(|it| it.0));
    if open.is_empty() {
        return Ok(None);
    }

    let advice = "if they do not end, run `ottla txn list --hanging` for the source";
    Ok(Some(format!("the source has open transactions in {}; {advice}", abbreviate(&open))))
}

async fn active_groups(source: &Client<'_>, snapshot: &Snapshot) -> Result<Option<String>> {
    let source = &source.knowing(&snapshot.coordinators);
    let mut active = Vec::new();
    for (id, (group, _)) in &snapshot.groups {
        if has_members(source, group).await? {
            active.push(id);
        }
    }
    Ok((!active.is_empty()).then(|| format!("the source still has members in {}", name_groups(&active))))
}

/// Describes how the hidden topics differ from the source's.
fn differences(
    copies: &Metadata,
    ends: &OrdMap<TopicPartition, Offset>,
    state: &State,
    source: &Snapshot,
) -> Vec<String> {
    let mut reasons = Vec::new();
    for copy in &copies.topics {
        let name = &copy.name;
        let both = state.topics.get(name).zip(source.metadata.topic(name));
        if !both.is_some_and(|(state, source)| state.copy_id == id_of(copy) && state.source_id == id_of(source)) {
            reasons.push(format!("the source no longer has {name}; delete its copy, or use --force to keep it"));
        }
    }

    if reasons.is_empty() && *ends != source.ends {
        let partitions = ends.keys().chain(source.ends.keys());
        let unequal = topics_of(partitions.filter(|partition| ends.get(partition) != source.ends.get(partition)));
        reasons.push(format!("the partitions of {} differ from the source's", abbreviate(&unequal)));
    }

    reasons
}

fn topics_of<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> Vec<Arc<str>> {
    let mut topics = Vec::from_iter(partitions.map(|partition| Arc::clone(&partition.topic)));
    topics.order();
    topics.dedup();
    topics
}

fn name_groups(ids: &[&String]) -> String {
    format!("{}: {}", plural(ids.len(), "group"), abbreviate(ids))
}
