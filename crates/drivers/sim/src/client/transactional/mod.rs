//! Applications that write in transactions with the `client-core` producer.

mod copier;
mod session;
mod writer;

pub(crate) use self::copier::Copier;
pub(crate) use self::session::{SessionSetup, TRANSACTION_TIMEOUT_MS_MAX};
pub(crate) use self::writer::{Role, Writer};
