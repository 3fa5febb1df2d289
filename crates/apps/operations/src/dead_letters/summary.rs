//! Describes what a redrive will do.

use ottla_client::Admin;
use ottla_client::admin::ConfigResource;
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::topic;
use schemars::JsonSchema;
use serde::Serialize;

use super::letter::{DeadLetter, Status, Writer};
use super::read::DeadLetters;
use super::redrive::destination;
use crate::DETAIL_TIMEOUT;
use crate::failure::Error;
use crate::impact::Impact;
use crate::text::{abbreviate, format_count, plural};

/// What a redrive will do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "RedrivePreview")]
pub struct Preview {
    /// What is sent and skipped, and who receives it, in full sentences.
    pub summary: Vec<String>,
    /// What could not be checked, and why.
    pub warnings: Vec<String>,
}

impl DeadLetters {
    /// Checks that the dead letters can be sent back, and describes the effect.
    ///
    /// # Errors
    /// Fails if a source record is unreadable, or if an earlier redrive may have been forgotten.
    pub async fn preview(&self, admin: &Admin) -> Result<Preview, Error> {
        self.check(admin).await?;

        let partitions = Vec::from_iter(OrdSet::from_iter(self.items.iter().filter_map(destination).cloned()));
        let topics = OrdSet::from_iter(partitions.iter().map(|it| it.topic.to_string()));
        let mut summary = self.summarize();

        let mut warnings = self.omissions.clone();
        warnings.extend(self.describe_misdirected());
        if !partitions.is_empty() {
            let impact = Impact::consumers(admin, &partitions).await;
            let others = Vec::from_iter(impact.groups.iter().map(|it| &it.group).filter(|id| **id != self.group));
            summary.push(match others.is_empty() {
                true => "Any other consumer of these topics receives the records again too.".to_owned(),
                false => format!("Other groups receive the records again too: {}.", abbreviate(&others)),
            });

            warnings.extend(impact.warnings);
        }

        let unverified = self.items.iter().filter(|it| it.is_unverified && it.status.is_sent()).count();
        warnings.extend((unverified > 0).then(|| {
            format!(
                "cannot verify {}: without a copy or a topic id in the dead letter, this sends another record if the \
                 topic has been re-created",
                plural(unverified, "record")
            )
        }));

        let configs =
            admin.limited_to(DETAIL_TIMEOUT).describe_configs(topics.into_iter().map(ConfigResource::Topic)).await;
        for (topic, entries) in configs {
            let policy =
                entries.map(|entries| entries.into_iter().find(|it| it.name == topic::CLEANUP_POLICY.name)?.value);
            match policy {
                Ok(Some(policy)) if policy.contains("compact") => summary
                    .push(format!("The {topic} is compacted, so each record replaces any newer record with its key.")),
                Ok(_) => {}
                Err(error) => warnings.push(format!("cannot check whether {topic} is compacted: {error}")),
            }
        }

        Ok(Preview { summary, warnings })
    }

    /// Returns where a dead letter is, as `TOPIC-PARTITION@OFFSET`.
    #[must_use]
    pub fn position(&self, letter: &DeadLetter) -> String {
        format!("{}-{}@{}", self.topic, letter.partition, letter.offset)
    }

    fn summarize(&self) -> Vec<String> {
        let count = |is_match: &dyn Fn(&DeadLetter) -> bool| self.items.iter().filter(|it| is_match(it)).count();
        let mut summary = vec![self.describe_targets()];

        let copy = match self.writer {
            Writer::Broker => "Only the dead letter's copy is left of",
            Writer::Application => "Only the dead letter's copy, which any writer of its topic can forge, is left of",
        };
        let notes = [
            (count(&|it| it.is_handled && it.status.is_sent()), "An earlier redrive has already handled"),
            (count(&|it| it.status == Status::Copy), copy),
            (count(&|it| !it.names_group && it.status.is_sent()), "No header says which group has failed to process"),
        ];
        let notes = notes.into_iter().filter(|(count, _)| *count > 0);
        summary.extend(notes.map(|(count, note)| format!("{note} {}.", plural(count, "record"))));

        for (status, why) in [
            (Status::Duplicate, "an earlier one names the same record"),
            (Status::Missing, "the source record is gone, and was not copied"),
            (Status::Aborted, "the record's transaction was aborted"),
            (Status::Invalid, "the headers name no record of a partition that the group consumes"),
            (Status::NoOrigin, "no header says where the record came from"),
        ] {
            let skipped = count(&|it| it.status == status);
            summary.extend((skipped > 0).then(|| format!("It skips {}: {why}.", plural(skipped, "dead letter"))));
        }

        if self.is_out_of_order && count(&|it| !it.is_handled) > 0 {
            summary.push(
                "Older dead letters are waiting, so this one stays too, and their redrive repeats it.".to_owned(),
            );
        }
        summary.extend(self.has_more.then(|| "More dead letters are left for the next redrive.".to_owned()));
        summary
    }

    /// Names every topic that gets a record, however many there are, because the dead letters' writers choose them.
    fn describe_targets(&self) -> String {
        let mut counts = OrdMap::<&str, usize>::new();
        for partition in self.items.iter().filter_map(destination) {
            *counts.entry(&partition.topic).or_default() += 1;
        }

        let records = plural(counts.values().sum::<usize>(), "record");
        match Vec::from_iter(counts).as_slice() {
            [] => "This sends no records.".to_owned(),
            [(topic, _)] => format!("This sends {records} back to {topic}."),
            several => {
                let targets = several.iter().map(|(topic, count)| format!("{} to {topic}", format_count(*count)));
                format!("This sends {records} back: {}.", Vec::from_iter(targets).join(", "))
            }
        }
    }

    /// Names the dead letters that have nowhere to go. After the redrive, they count as handled.
    fn describe_misdirected(&self) -> Vec<String> {
        let causes = [
            (Status::Invalid, "the headers name no partition that the group consumes"),
            (
                Status::NoOrigin,
                "no header names the origin, which Kafka Connect adds only with \
                 errors.deadletterqueue.context.headers.enable=true",
            ),
        ];

        let mut warnings = Vec::new();
        for (status, why) in causes {
            let letters = self.items.iter().filter(|letter| letter.status == status);
            let positions = Vec::from_iter(letters.map(|letter| self.position(letter)));
            if !positions.is_empty() {
                warnings.push(format!("cannot send back {}: {why}", abbreviate(&positions)));
            }
        }

        warnings
    }
}
