//! Aborts transactions.

use ottla_client::{Admin, TopicPartition};

use crate::failure::Error;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::transactions::{self, OpenTransaction, Transaction, find_open};

/// Aborts an [ongoing](crate::abort::require_ongoing) transaction, and fences its producer.
#[derive(Debug)]
pub struct TransactionAbort(pub Transaction);

impl ChangePlan for TransactionAbort {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let id = &self.0.transactional_id;
        let current = transactions::describe(admin, id.clone()).await?;

        let identity = |it: &Transaction| (it.producer_id, it.producer_epoch, it.started_at, it.state.clone());
        facts.require(identity(&current) == identity(&self.0), || format!("that transaction of {id} has ended"));
        Ok(())
    }
}

impl Approved<TransactionAbort> {
    /// Fences the producer.
    ///
    /// # Errors
    /// See [`fence_producer`](ottla_client::admin::AdminCalls::fence_producer).
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<()> {
        let Self(TransactionAbort(transaction)) = self;
        admin.fence_producer(&transaction.transactional_id).await
    }
}

/// Aborts a transaction from [`crate::abort::find_hanging`], in its partition only.
#[derive(Debug)]
pub struct HangingAbort(pub OpenTransaction);

impl HangingAbort {
    fn partition(&self) -> TopicPartition {
        TopicPartition::new(self.0.topic.clone(), self.0.partition)
    }
}

impl ChangePlan for HangingAbort {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let open = find_open(admin, vec![self.partition()]).await?;

        // The marker aborts whichever transaction the producer has open.
        let is_same = open.items.iter().any(|it| it.producer == self.0.producer && it.status == self.0.status);
        facts.require(is_same, || "the transaction has ended, or its producer is active again".to_owned());
        Ok(())
    }
}

impl Approved<HangingAbort> {
    /// Writes the abort marker.
    ///
    /// # Errors
    /// See [`abort_hanging_transaction`](ottla_client::admin::AdminCalls::abort_hanging_transaction).
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<()> {
        let Self(abort) = self;
        admin.abort_hanging_transaction(&abort.partition(), abort.0.producer).await
    }
}
