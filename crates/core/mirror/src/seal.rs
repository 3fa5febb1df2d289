//! Ends the open transactions of the copies, and publishes them. Every step can be repeated.

use std::cell::RefCell;
use std::sync::Arc;

use ottla_admin::{ProducerState, hidden};
use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::EndTxn;

use crate::batches::abort_and_pad;
use crate::client::{Client, Results, all};
use crate::error::{Result, Side};
use crate::metadata::{Lookups as _, Metadata};
use crate::state::State;
use crate::state_topic::Writer;

/// Makes the hidden copies usable, and returns the number of aborted transactions.
///
/// There may be such copies even after a promotion, because a restore or a quorum recovery can leave metadata that is
/// older than the state.
pub(crate) async fn seal_and_publish(writer: &Writer<'_>, state: &State) -> Result<usize> {
    let aborted_transactions = seal(writer, state).await?;

    let publish = async || {
        let copies = hidden::Writer::new(&writer.client().admin, &writer.reader.copies().await?);
        Side::Destination.own(copies.publish().await)?;
        Ok(copies)
    };
    writer.retry(publish).await?.await_publication().await;
    Ok(aborted_transactions)
}

/// Returns the end of each hidden partition, and the marker that would end each transaction that is open there.
pub(crate) async fn open_transactions(
    client: &Client<'_>,
    copies: &Arc<Metadata>,
    partitions: &[TopicPartition],
) -> Results<(Offset, Vec<EndTxn>)> {
    // A follower describes its producers too. The append proves that the node has the whole log.
    let ends = client.settled_ends(copies, partitions).await;
    let producers = client.admin.knowing(copies).describe_producers(partitions.to_vec()).await;

    let mut results = Results::new();
    for ((partition, end), producers) in ends.into_iter().zip(producers.into_values()) {
        let markers = client.side.own(producers).map(|producers| producers.iter().filter_map(marker).collect());
        results.insert(partition, end.and_then(|end| Ok((end, markers?))));
    }
    results
}

fn marker(state: &ProducerState) -> Option<EndTxn> {
    state.transaction_start?;
    Some(EndTxn {
        producer_id: state.producer.id,
        producer_epoch: state.producer.epoch,
        coordinator_epoch: state.coordinator_epoch.unwrap_or(0),
        timestamp: state.last_timestamp.unwrap_or(Timestamp::new(-1)),
    })
}

/// Aborts the open transactions, which would block `read_committed` forever. Returns their number.
///
/// If the destination has lost the end of a copy, its offsets are not used again. A group may have committed them.
async fn seal(writer: &Writer<'_>, state: &State) -> Result<usize> {
    let aborted = RefCell::new(OrdSet::new());
    let attempt = async || {
        let client = writer.client();
        let copies = writer.reader.copies().await?;
        let partitions = copies.all_partitions();

        let mut chunks = OrdMap::new();
        for (partition, (end, open)) in all(open_transactions(client, &copies, &partitions).await)? {
            let min_end = state.partition(&partition).map_or(end, |state| state.max_end);
            aborted.borrow_mut().extend(open.iter().map(|marker| (partition.clone(), marker.producer_id)));
            chunks.insert(partition, abort_and_pad(end, &open, min_end));
        }
        all(client.append(&copies, &chunks, None).await)?;

        // A late append of an earlier attempt may have taken the offset of a marker.
        let stable = all(client.stable_offsets(&copies, &partitions).await)?;
        let is_sealed = stable.iter().all(|(partition, offset)| *offset == chunks[partition].offsets.end);
        if is_sealed { Ok(()) } else { Err(Side::Destination.error(ErrorCode::OffsetNotAvailable)) }
    };

    writer.retry(attempt).await?;
    Ok(aborted.into_inner().len())
}
