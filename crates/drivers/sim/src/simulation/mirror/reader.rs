//! A group that moves between the clusters while the producers keep writing to the source (`wrong-move`).
//!
//! It reads one topic, and commits after each fetch. Wherever it starts, it must find its last commit.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use ottla_admin::{Commit, all, only};
use ottla_client_core::TopicPartition;
use ottla_mirror::Side;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::records::batches;

use super::super::transport::Route;
use super::testbed::TaskId;
use super::workload::OUTPUT;
use super::world::{DESTINATION, SOURCE, World};
use super::{Checked, Mirroring, NAME, SECOND_US};
use crate::history::{Excuse, Tally};

pub(super) const READER: &str = "reader";

/// The group, and the operator's knowledge of it.
#[derive(Default)]
pub(super) struct Reader {
    /// The index of the cluster that its members use.
    pub(super) cluster: usize,
    task: Option<TaskId>,
    pub(super) progress: Rc<RefCell<Progress>>,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The highest offset that it has tried to commit, and the last one for which that has succeeded.
    attempted: Offset,
    pub(super) committed: Offset,
    /// The offset at which it has last started, if that was not between the two.
    wrong_start: Option<Offset>,
    /// Whether the source has lost power since the group's last commit there.
    pub(super) may_have_lost_commit: bool,
    /// Whether it has last started before its commit, after such a loss.
    has_gone_back: bool,
    /// Whether its last fetch was rejected because the copy has failed.
    pub(super) is_turned_away: bool,
}

impl Progress {
    fn attempt(&mut self, offset: Offset) {
        self.attempted = self.attempted.max(offset);
    }

    fn on_committed(&mut self, offset: Offset, cluster: usize) {
        self.committed = offset;
        self.may_have_lost_commit &= cluster != SOURCE;
    }

    fn start_at(&mut self, position: Offset) {
        // A source that loses records loses commits too.
        self.has_gone_back = self.may_have_lost_commit && position < self.committed;
        if self.has_gone_back {
            self.committed = position;
        } else if !(self.committed..=self.attempted).contains(&position) {
            self.wrong_start = Some(position);
        }
    }
}

impl Mirroring {
    pub(super) fn start_reader(&mut self) {
        let cluster = self.reader.cluster;
        let progress = Rc::clone(&self.reader.progress);
        self.reader.task = Some(self.testbed.spawn(async move |world| read(&world, cluster, &progress).await));
    }

    /// Stops the group, and waits for its late commits, which a real member's generation would fence.
    pub(super) fn stop_reader(&mut self) -> Checked {
        let Some(task) = self.reader.task.take() else { return Ok(()) };
        self.testbed.kill(task);
        self.testbed.run_for(9 * SECOND_US)?;

        let mut progress = self.reader.progress.borrow_mut();
        let exempted = std::mem::take(&mut progress.has_gone_back).into();
        self.excuses.exemptions().add("wrong-move", Excuse::PowerLoss, Tally { examined: 1, exempted });

        if progress.wrong_start.is_some() {
            return Err(self.testbed.anomaly("wrong-move", format_args!("{progress:?}")));
        }
        Ok(())
    }

    /// Moves the group to the other cluster. Returns `false` if that fails, and the group stays stopped.
    pub(super) fn move_reader(&mut self) -> Checked<bool> {
        self.stop_reader()?;
        let from = self.reader.cluster;
        let to = if from == SOURCE { DESTINATION } else { SOURCE };

        let has_moved = self.try_move(to)?;
        if has_moved {
            self.reader.cluster = to;
            self.start_reader();
        }
        Ok(has_moved)
    }

    /// A late request of the command could overwrite the group's next commits, so this has no faults. A real group
    /// would have members, which fence that request.
    fn try_move(&mut self, cluster: usize) -> Checked<bool> {
        let to = if cluster == SOURCE { Side::Source } else { Side::Destination };
        let had_faults = std::mem::take(&mut self.testbed.has_faults);
        let result = self.testbed.execute(200 * SECOND_US, async move |world| {
            let plan = ottla_mirror::plan_move(world, NAME, READER, to).await?;
            ottla_mirror::apply_move(world, &plan).await
        })?;

        self.testbed.has_faults = had_faults;
        self.testbed.log(format_args!("move the group to {to}: {result:?}"));
        Ok(matches!(result, Some(Ok(()))))
    }

    /// After a planned promotion, the group continues in the destination, wherever it was.
    pub(super) fn check_reader_continues(&mut self) -> Checked {
        self.stop_reader()?;
        self.reader.cluster = DESTINATION;
        self.start_reader();
        self.testbed.run_for(SECOND_US)?;
        self.stop_reader()
    }
}

async fn read(world: &World, cluster: usize, progress: &RefCell<Progress>) {
    let admin = world.admin(cluster);
    let partition = TopicPartition::new(OUTPUT, 0);
    let mut position = loop {
        if let Some(position) = fetch_position(world, cluster).await {
            break position;
        }
        world.think(400).await;
    };

    progress.borrow_mut().start_at(position);

    loop {
        world.think(800).await;
        let Some(fetched) = fetch(world, cluster, position).await else { continue };
        progress.borrow_mut().is_turned_away = fetched == Err(ErrorCode::PolicyViolation);
        let Ok(Some(end)) = fetched else { continue };

        position = end;
        progress.borrow_mut().attempt(end);
        let groups = BTreeMap::from([(READER.to_owned(), BTreeMap::from([(partition.clone(), Commit::from(end))]))]);

        // A repeated request could arrive after the next commit.
        let results = admin.without_retries().limited_to(Duration::from_secs(3)).commit_offsets(&groups).await;
        if all(results.into_values().flatten().collect()).is_ok() {
            progress.borrow_mut().on_committed(end, cluster);
        } else {
            world.transport.sleep(Duration::from_secs(9)).await;
        }
    }
}

async fn fetch_position(world: &World, cluster: usize) -> Option<Offset> {
    let commits = only(world.admin(cluster).list_commits(vec![READER.into()], false).await).and_then(all).ok()?;
    Some(commits.into_values().next().map_or(Offset::ZERO, |commit| commit.offset))
}

/// Returns the end of the records at `position`, if there are any. Returns `None` without a response.
async fn fetch(world: &World, cluster: usize, position: Offset) -> Option<Result<Option<Offset>, ErrorCode>> {
    let partitions =
        vec![FetchPartition { fetch_offset: position.get(), partition_max_bytes: 1_000, ..Default::default() }];
    let topics = vec![FetchTopic { topic: OUTPUT.into(), partitions, ..Default::default() }];
    let request = FetchRequest { topics, max_bytes: 1_000, ..Default::default() };

    let fetched =
        world.request(cluster, Route::Leader(OUTPUT, 0), 12, request).await?.responses.pop()?.partitions.pop()?;
    let records = fetched.records.and_then(|records| records.in_memory().cloned()).unwrap_or_default();
    let end = batches(&records).map_while(Result::ok).last().map(|batch| batch.header().next_offset());
    Some(ottla_protocol::error_code::check(fetched.error_code).map(|()| end))
}
