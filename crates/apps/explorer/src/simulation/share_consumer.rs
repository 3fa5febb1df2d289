//! A consumer application in a share group: it takes one record, processes it, and accepts it.

use std::slice;

use ottla_client_core::{AcknowledgeType, Client, ShareConsumer, ShareEvent, ShareRecord};
use ottla_collections::OrdMap;

use super::app::{ClientApp, part_of};
use super::context::Context;
use super::member::Member;
use crate::contract::{Detail, Id, Part, Rec};

pub(super) struct ShareConsumerApp {
    pub(super) member: Member,
    consumer: ShareConsumer,
    job: Option<Job>,
    /// The records whose acknowledgements have no outcome yet.
    accepted: OrdMap<(Part, i64), Rec>,
    is_closing: bool,
}

/// The record that is being processed.
struct Job {
    record: ShareRecord,
    rec: Rec,
    /// `None` until the work starts, and while the application is frozen.
    since_us: Option<u64>,
}

impl ShareConsumerApp {
    pub(super) const fn new(consumer: ShareConsumer, member: Member) -> Self {
        Self { member, consumer, job: None, accepted: OrdMap::new(), is_closing: false }
    }

    /// Runs one iteration of the loop. Returns whether another can run immediately.
    fn run_once(&mut self, process_us: u64, cx: &mut Context<'_>) -> bool {
        let now = cx.now;
        let is_done = |job: &mut Job| now.mono_us >= *job.since_us.get_or_insert(now.mono_us) + process_us;
        if let Some(Job { record, rec, .. }) = self.job.take_if(is_done) {
            let part = part_of(&record.partition);
            let offset = record.offset.get();
            self.member.apply(part.clone(), offset, rec, cx);
            self.accepted.insert((part, offset), rec);
            self.consumer.acknowledge(now, &record, AcknowledgeType::Accept);
            return true;
        }

        if self.job.is_some() || self.is_closing {
            return false;
        }

        if self.member.after_stop.is_some() {
            self.is_closing = true;
            self.consumer.close(now);
            return false;
        }

        self.consumer.receive(now, 1, |record| {
            let rec = self.member.record_poll(slice::from_ref(&record.record), cx)[0];
            self.job = Some(Job { record, rec, since_us: None });
        }) > 0
    }

    fn drain_events(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.consumer.poll_event() {
            match event {
                // The first assignment is empty, until the share coordinator has created the group's state.
                ShareEvent::Assigned { partitions } if !partitions.is_empty() => {
                    let (group, member) = self.member.names();
                    let partitions = partitions.iter().map(|it| it.partition.get()).collect();
                    cx.recording.record(self.id(), Detail::Assigned { group, member, partitions });
                }
                ShareEvent::Acknowledged { partition, records, result } => {
                    for (offset, _) in records {
                        let (group, member) = self.member.names();
                        let part = part_of(&partition);
                        let offset = offset.get();
                        let rec = self.accepted.remove(&(part.clone(), offset));
                        let code = result.err().map(|error| error.name());
                        let detail = Detail::Acknowledged { group, member, part, offset, code };
                        cx.recording.record_about(self.id(), rec.as_slice(), detail);
                    }
                }
                ShareEvent::Error { error, .. } => {
                    cx.recording.record(self.id(), Detail::NodeFailed { reason: error.name().to_owned() });
                }
                _ => {}
            }
        }
    }
}

impl ClientApp for ShareConsumerApp {
    fn id(&self) -> Id {
        self.member.id()
    }

    fn clients(&mut self) -> Vec<&mut dyn Client> {
        vec![&mut self.consumer]
    }

    fn work(&mut self, cx: &mut Context<'_>) -> Option<u64> {
        let process_us = self.member.processing_time_us(cx.recording.state());
        self.drain_events(cx);

        match process_us {
            Some(process_us) => while self.run_once(process_us, cx) {},
            None => self.job.iter_mut().for_each(|job| job.since_us = None),
        }

        self.drain_events(cx);
        Some(self.job.as_ref()?.since_us? + process_us?)
    }

    fn has_exited(&self) -> bool {
        self.consumer.is_closed()
    }
}
