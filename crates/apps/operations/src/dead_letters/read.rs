//! Reads a group's dead letters from their topic.

use ottla_client::admin::{GroupType, TopicDescription};
use ottla_client::{Admin, ErrorCode, IsolationLevel};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::share::progress_group;
use ottla_protocol::ids::TopicId;

use super::group::{Group, Ownership};
use super::letter::{DeadLetter, Status, Writer};
use super::resolve::Resolver;
use crate::failure::{Error, Failure, Rejection};
use crate::groups;
use crate::records::{Coverage, Filter, Formats, Order, Origin, Query, Scan, Step, Versions};
use crate::registry::Decoder;
use crate::text::abbreviate;

/// The records are held in memory, so that a redrive sends exactly what its preview has shown.
const SIZE_BYTES_MAX: usize = 32 << 20;
/// How far before its start a read looks for the dead letters that later ones duplicate. A leader writes at most one
/// window of dead letters again, and this is the largest `share.partition.max.record.locks`.
const DUPLICATE_OFFSETS: i64 = 10_000;
/// Bounds the memory for the names of other groups, which any writer of the topic can invent.
const OTHER_GROUPS_MAX: usize = 100;

/// Which dead letters to read.
#[derive(Debug, Clone)]
pub struct Selection {
    /// The group.
    pub group: String,
    /// The dead-letter topic. By default, it is the one in the configs of a share group. For any other group, it is the
    /// only one that has the name of a consumed topic followed by `-dlt` or `.DLT`.
    pub topic: Option<String>,
    /// Whether to include the dead letters that an earlier redrive has handled.
    pub all: bool,
    /// The maximum number of dead letters.
    pub limit: usize,
}

/// The oldest dead letters of a selection.
#[derive(Debug, Clone)]
pub struct DeadLetters {
    /// The group.
    pub group: String,
    /// The dead-letter topic.
    pub topic: String,
    /// The dead letters, oldest first.
    pub items: Vec<DeadLetter>,
    /// Whether a limit has ended the read before the last dead letter.
    pub has_more: bool,
    /// Why records are [unreadable](Status::Unreadable).
    pub warnings: OrdSet<String>,
    /// Which records of the topic the read has left out, and why. These do not prevent a redrive.
    pub omissions: Vec<String>,
    pub(super) writer: Writer,
    pub(super) all: bool,
    /// `None` if the topic does not exist yet, and before Kafka 2.8.
    pub(super) topic_id: Option<TopicId>,
    /// Whether the only item has been [chosen](Self::choose) ahead of others, which the progress cannot record.
    pub(super) is_out_of_order: bool,
    /// The progress of earlier redrives, by partition.
    pub(super) handled: OrdMap<i32, i64>,
    /// The offset at which the read ended, by partition.
    pub(super) ends: OrdMap<i32, i64>,
}

impl DeadLetters {
    /// Reads dead letters and their source records. It changes nothing.
    ///
    /// # Errors
    /// Fails if the group does not exist, or if its dead-letter topic cannot be determined or read.
    pub async fn read(admin: &Admin, selection: Selection) -> Result<Self, Error> {
        let Selection { group, topic, all, limit } = selection;
        let group = Box::pin(Group::describe(admin, group, topic)).await?;
        let mut letters = Self {
            group: group.id.clone(),
            topic: group.topic.clone(),
            items: Vec::new(),
            has_more: false,
            warnings: OrdSet::new(),
            omissions: Vec::new(),
            writer: group.writer,
            all,
            topic_id: None,
            is_out_of_order: false,
            handled: read_progress(admin, &group.id, &group.topic).await?,
            ends: OrdMap::new(),
        };

        let described = match describe_topic(admin, &group.topic).await? {
            Some(described) => described,
            None if group.is_topic_created_on_demand => return Ok(letters),
            None => {
                let message = format!("the dead-letter topic \"{}\" does not exist", letters.topic);
                return Err(Rejection::new(Failure::NotFound, message).code(ErrorCode::UnknownTopicOrPartition).into());
            }
        };
        letters.topic_id = described.id;

        let start_of = |index| if all { None } else { letters.handled.get(&index).copied() };
        let mut scan = Box::pin(start_scan(admin, &described, start_of)).await?;
        let next = Box::pin(letters.collect(admin, &group, &mut scan, limit)).await?;
        for coverage in scan.coverage() {
            letters.end_partition(coverage)?;
        }

        letters.has_more = next.is_some();
        letters.ends.extend(next.map(|it| (it.partition, it.offset)));
        Ok(letters)
    }

    /// Keeps only the dead letter at a [position](Self::position).
    ///
    /// # Errors
    /// Fails if it is not among the items.
    pub fn choose(&mut self, position: &str) -> Result<(), Error> {
        let Some(index) = self.items.iter().position(|letter| self.position(letter) == position) else {
            let rejection = Rejection::new(Failure::NotFound, format!("the dead letter {position} is not waiting"));
            return Err(rejection
                .hint("list the dead letters again, or include those that were handled before")
                .into());
        };

        let chosen = self.items[index].clone();
        let is_ahead =
            self.items[..index].iter().any(|letter| letter.partition == chosen.partition && !letter.is_handled);
        self.is_out_of_order = is_ahead || chosen.is_handled;
        self.ends = OrdMap::from([(chosen.partition, chosen.offset.saturating_add(1))]);
        self.has_more = false;

        if chosen.status != Status::Unreadable {
            self.warnings.clear();
        }
        self.items = vec![chosen];
        Ok(())
    }

    /// Returns the size of the keys, values and headers of the records.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.items.iter().map(|it| crate::payload_bytes(it.key.as_ref(), it.value.as_ref(), &it.headers)).sum()
    }

    /// Adds the group's dead letters up to the limits. Returns the first one beyond those.
    async fn collect(
        &mut self,
        admin: &Admin,
        group: &Group,
        scan: &mut Scan,
        limit: usize,
    ) -> Result<Option<Box<DeadLetter>>, Error> {
        let mut resolver = Resolver::new(admin, &group.consumed);
        let mut other_groups = OrdSet::new();
        let mut size_bytes = 0;
        let mut next = None;

        while !scan.is_finished() && next.is_none() {
            let Step::Match(found) = scan.step().await? else { continue };
            let copy_bytes = found.size_bytes();
            let mut letter = match group.classify(found.record) {
                Ownership::Own(letter) => letter,
                Ownership::Other(id) if other_groups.len() < OTHER_GROUPS_MAX => {
                    other_groups.insert(id);
                    continue;
                }
                Ownership::Other(_) | Ownership::Unrelated => continue,
            };

            letter.is_handled = self.handled.get(&letter.partition).is_some_and(|end| letter.offset < *end);
            if letter.is_handled && !self.all {
                resolver.remember(&letter);
            } else if self.items.len() == limit || size_bytes >= SIZE_BYTES_MAX {
                next = Some(letter);
            } else {
                size_bytes += copy_bytes.max(Box::pin(resolver.resolve(&mut letter, &mut self.warnings)).await);
                self.items.push(*letter);
            }
        }

        // The user may have named the wrong group. Nothing but the name in these headers says which is the right one.
        if self.writer == Writer::Application && !other_groups.is_empty() {
            let others = abbreviate(&Vec::from_iter(other_groups));
            self.omissions.push(format!("the dead letters of other groups in {} are left out: {others}", self.topic));
        }

        Ok(next)
    }

    /// Records where the read has ended in a partition. Fails if the partition could not be read.
    fn end_partition(&mut self, coverage: Coverage) -> Result<(), Error> {
        let name = format!("{}-{}", self.topic, coverage.partition);
        if let Some(error) = coverage.error {
            let rejection = Rejection::new(Failure::Unreachable, format!("cannot read {name}"));
            return Err(rejection.why(error.to_string()).into());
        }

        if coverage.unstable_offsets > 0 {
            self.omissions.push(format!("the newest records of {name} are left out until an open transaction ends"));
        }

        // The read may have ended among the handled dead letters before its start.
        let end = coverage.range.map_or(i64::MAX, |range| range.end);
        let start = match self.handled.get(&coverage.partition) {
            Some(start) if !self.all => end.min(*start),
            _ => 0,
        };
        self.ends.insert(coverage.partition, coverage.remaining.start.max(start));
        Ok(())
    }
}

pub(super) async fn read_progress(admin: &Admin, group: &str, topic: &str) -> Result<OrdMap<i32, i64>, Error> {
    let id = progress_group(group);
    let offsets = groups::offsets(admin, &id, GroupType::Classic).await.map_err(|error| progress_error(&id, &error))?;
    let of_topic = offsets.committed.into_iter().filter(|(it, _)| *it.topic == *topic);
    Ok(of_topic.map(|(it, offset)| (it.partition.get(), offset.get())).collect())
}

pub(super) fn progress_error(id: &str, error: &ottla_client::Error) -> Error {
    let failure = error.code().map_or(Failure::TimedOut, Failure::from);
    let message = format!("cannot use the group \"{id}\", which records the progress of redrives");
    Rejection { code: error.code(), ..Rejection::new(failure, message).why(error.to_string()) }.into()
}

/// Returns `None` if the topic does not exist.
pub(super) async fn describe_topic(admin: &Admin, topic: &str) -> Result<Option<TopicDescription>, Error> {
    match admin.describe_topic(topic).await {
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(None),
        described => Ok(Some(described?)),
    }
}

async fn start_scan(
    admin: &Admin,
    topic: &TopicDescription,
    start: impl Fn(i32) -> Option<i64>,
) -> Result<Scan, Error> {
    let range = |index| (index, start(index).map_or(0, |start| start.saturating_sub(DUPLICATE_OFFSETS))..i64::MAX);
    let query = Query {
        topic: topic.name.to_string(),
        origin: Origin::Ranges(topic.partitions.iter().map(|it| range(it.id.get())).collect()),
        order: Order::OldestFirst,
        isolation: IsolationLevel::ReadCommitted,
        filter: Filter::default(),
        formats: Formats::default(),
        until_ms: None,
        versions: Versions::All,
    };
    Ok(Scan::start(admin.clone(), Decoder::without_registry(), query).await?)
}
