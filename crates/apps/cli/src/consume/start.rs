//! Moves a consumer to the position in `--from`.

use ottla_client::{Consumer, Offset, SeekTo, Timestamp, TopicPartition};

use crate::error::Result;
use crate::units::Position;

/// Seeks in each partition. An offset outside of a partition's log is clamped to the start or end of that log.
pub(super) async fn seek(consumer: &mut Consumer, partitions: &[TopicPartition], from: Position) -> Result<()> {
    match from {
        Position::Earliest => seek_each(consumer, partitions, SeekTo::Earliest),
        Position::Latest => seek_each(consumer, partitions, SeekTo::Latest),
        Position::Time(ms) => seek_each(consumer, partitions, SeekTo::Time(Timestamp::new(ms))),
        Position::Offset(offset) => seek_within(consumer, partitions, |_, _| offset).await,
        Position::Shift(count @ ..0) => seek_within(consumer, partitions, |_, end| end.saturating_add(count)).await,
        Position::Shift(count) => seek_within(consumer, partitions, |start, _| start.saturating_add(count)).await,
    }
}

/// Seeks to the offset that `choose` derives from the start and the end of each log.
async fn seek_within(
    consumer: &mut Consumer,
    partitions: &[TopicPartition],
    choose: impl Fn(i64, i64) -> i64,
) -> Result<()> {
    // Pause the partitions, because fetches from the temporary positions would delay the lookups.
    consumer.pause(partitions)?;

    let starts = look_up(consumer, partitions, SeekTo::Earliest).await?;
    let ends = look_up(consumer, partitions, SeekTo::Latest).await?;
    let offsets = starts.into_iter().zip(ends).map(|(start, end)| Offset::new(choose(start, end).min(end).max(start)));
    consumer.seek_all(partitions.iter().cloned().zip(offsets.map(SeekTo::Offset)))?;
    Ok(consumer.resume(partitions)?)
}

fn seek_each(consumer: &mut Consumer, partitions: &[TopicPartition], to: SeekTo) -> Result<()> {
    Ok(consumer.seek_all(partitions.iter().map(|partition| (partition.clone(), to)))?)
}

async fn look_up(consumer: &mut Consumer, partitions: &[TopicPartition], to: SeekTo) -> Result<Vec<i64>> {
    seek_each(consumer, partitions, to)?;
    let mut offsets = Vec::new();
    for partition in partitions {
        offsets.push(consumer.position(partition).await?.get());
    }
    Ok(offsets)
}
