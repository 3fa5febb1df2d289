//! The checks before a transaction is aborted.

use std::time::Duration;

use ottla_client::{Admin, TopicPartition};

use crate::failure::{Error, Failure, Rejection};
use crate::responsive::unless_offline;
use crate::shell::Command;
use crate::transactions::{OpenTransaction, Transaction, TransactionStatus, find_open};

/// The default of `transaction.max.timeout.ms`. A producer that has been idle for longer cannot be in a transaction.
const MAX_TRANSACTION_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// Checks that [`fence_producer`](ottla_client::admin::AdminCalls::fence_producer) would abort a transaction.
///
/// # Errors
/// Fails unless the transaction is ongoing.
pub fn require_ongoing(Transaction { transactional_id: id, state, .. }: &Transaction) -> Result<(), Error> {
    let rejection = Rejection::new(Failure::Conflict, format!("\"{id}\" has no ongoing transaction"));
    if state == "Ongoing" { Ok(()) } else { Err(rejection.why(format!("its state is {state}")).into()) }
}

/// Returns the hanging transaction that starts at `offset`.
///
/// # Errors
/// Fails if there is none, or if a coordinator may still end it.
pub async fn find_hanging(admin: &Admin, partition: &TopicPartition, offset: i64) -> Result<OpenTransaction, Error> {
    let open = unless_offline(admin, |it| it == partition, find_open(admin, vec![partition.clone()])).await??;
    let found = open.items.iter().find(|it| it.first_offset == offset);
    let rejection = match found.map(|it| (it, &it.status)) {
        Some((transaction, TransactionStatus::Hanging)) => return Ok(transaction.clone()),
        // Reject a transaction that can still commit. An abort marker in only one partition would break its atomicity.
        Some((_, TransactionStatus::Open(id))) => {
            Rejection::new(Failure::Unsafe, format!("the transaction at offset {offset} of {partition} is not hanging"))
                .why(format!("it belongs to \"{id}\", and may still commit"))
                .hint(format!("`{}` aborts it in all its partitions", Command::new("txn abort").arg(id)))
        }
        None if open.warnings.is_empty() => {
            Rejection::new(Failure::NotFound, format!("no open transaction starts at offset {offset} of {partition}"))
                .hint("`ottla txn list --hanging` shows the offsets")
        }
        _ => Rejection::new(Failure::Other, "cannot confirm that the transaction is hanging")
            .why(open.warnings.first().map_or("it has just ended", String::as_str)),
    };
    Err(rejection.into())
}

/// Checks that the producer of a hanging transaction has stopped.
///
/// # Errors
/// Fails if the producer has written to the partition recently.
pub fn require_idle(transaction: &OpenTransaction) -> Result<(), Error> {
    if transaction.idle_ms.is_some_and(|ms| Duration::from_millis(ms) >= MAX_TRANSACTION_TIMEOUT) {
        return Ok(());
    }

    Err(Rejection::new(Failure::Unsafe, "the producer has written to the partition in the last 15 minutes")
        .why("the transaction may still be active, under an id that this client is not authorized to describe")
        .hint("wait, or add --force if the producer has stopped")
        .into())
}
