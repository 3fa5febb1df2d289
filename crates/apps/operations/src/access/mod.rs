//! Who a client is to the cluster, and who loses access through a change of the ACLs.

mod caller;
mod lockout;
mod login;
mod loss;
mod password;

pub use self::caller::Caller;
pub use self::lockout::{describe_losses, locked_out};
pub use self::loss::{AclChange, Loss, Resource};
pub use self::password::password_from_line;
