//! Who a client is to the cluster, and the checks before a change of users or ACLs.

mod admin_files;
mod caller;
mod lockout;
mod login;
mod loss;
mod names;
mod password;
mod review;

pub use ottla_health::{access_review, confirm_access_command};

pub use self::admin_files::AdminFiles;
pub use self::caller::{Caller, is_access_on_hold};
pub use self::lockout::{check_user_deletion, describe_losses, locked_out};
pub use self::login::logs_in_with_password_of;
pub use self::loss::{AclChange, Loss, Resource};
pub(crate) use self::names::{check_acl_names, check_acl_terms, check_user_length};
pub use self::names::{check_new_acl, check_new_user};
pub use self::password::password_from_line;
pub use self::review::review_acl_change;
