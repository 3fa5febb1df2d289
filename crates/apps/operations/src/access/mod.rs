//! Who a client is to the cluster, and who loses access through a change of the ACLs.

mod caller;
mod login;
mod loss;

pub use self::caller::Caller;
pub use self::loss::{AclChange, Loss, Resource};
