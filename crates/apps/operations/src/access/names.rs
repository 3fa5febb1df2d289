//! Rejects new users and ACLs that cannot work, or that look like others. The brokers accept them, as Kafka's do, so
//! the existing ones can still be listed and deleted.

use ottla_client::access::Principal;
use ottla_client::access::acl::{Acl, CLUSTER_NAME, Operation, PatternType, ResourceType, WILDCARD};
use ottla_client::admin::ScramUser;
use unicode_general_category::get_general_category;

use super::loss::Resource;
use crate::acls::{parse_host, spelling};
use crate::failure::{Failure, Rejection};

/// Checks the name of a user that does not exist yet.
///
/// # Errors
/// The name is empty or too long, has invisible characters, or means something else in an ACL.
pub fn check_new_user(name: &str) -> Result<(), Rejection> {
    check_user_length(name)?;
    check_user_name(name)?;

    let meaning = match name {
        WILDCARD => "every user",
        "ANONYMOUS" => "every client that has not logged in",
        Principal::NODE_USER => "the nodes of a cluster with --secure",
        _ => return Ok(()),
    };
    Err(invalid(format!("the name \"{name}\" is reserved, because it stands for {meaning}")))
}

/// The part of [`check_new_user`] that no confirmation overrides, because no request can carry such a name.
pub(crate) fn check_user_length(name: &str) -> Result<(), Rejection> {
    if name.len() > ScramUser::MAX_NAME_BYTES {
        let limit = ScramUser::MAX_NAME_BYTES;
        return Err(invalid(format!("the user name has {} bytes, but at most {limit} are possible", name.len())));
    }
    Ok(())
}

/// Checks an ACL that does not exist yet. A DENY ACL without an effect would grant access.
///
/// # Errors
/// No request can match the ACL, or one of its names has invisible characters.
pub fn check_new_acl(acl: &Acl) -> Result<(), Rejection> {
    check_acl_terms(acl)?;
    check_acl_names(acl)
}

/// The part of [`check_new_acl`] that is about the host, the type of the principal and the operation.
pub(crate) fn check_acl_terms(acl: &Acl) -> Result<(), Rejection> {
    parse_host(&acl.host).map_err(|why| invalid("invalid host").why(why))?;

    if acl.principal.split_once(':').is_some_and(|(kind, _)| kind != "User" && kind.eq_ignore_ascii_case("user")) {
        return Err(invalid("the type of a principal is case-sensitive; write User:NAME"));
    }

    if acl.operation != Operation::All && !acl.resource_type.operations().contains(&acl.operation) {
        let operation = spelling(acl.operation.name());
        return Err(invalid(format!("{operation} does not apply to {}", Resource::of(acl))));
    }

    Ok(())
}

/// The part of [`check_new_acl`] that is about the names of the principal and the resource.
pub(crate) fn check_acl_names(acl: &Acl) -> Result<(), Rejection> {
    let (principal_type, user) = acl.principal.split_once(':').unwrap_or_default();
    check_visible("type of principal", principal_type)?;
    check_user_name(user)?;

    check_visible(&format!("{} name", spelling(acl.resource_type.name())), &acl.resource_name)?;
    check_resource_can_exist(acl)
}

fn check_resource_can_exist(acl: &Acl) -> Result<(), Rejection> {
    let name = &acl.resource_name;
    if acl.resource_type == ResourceType::Cluster && name != CLUSTER_NAME {
        return Err(invalid(format!("the name of the cluster is {CLUSTER_NAME}")));
    }

    let is_wildcard = name == WILDCARD && acl.pattern_type == PatternType::Literal;
    let is_topic_name = name.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '.' | '_' | '-'));
    if acl.resource_type == ResourceType::Topic && !is_wildcard && !is_topic_name {
        return Err(invalid(format!("no topic can match {name:?}"))
            .why("a topic's name has only ASCII letters, digits, '.', '_' and '-'")
            .hint("only the whole name can be *; write a prefix without it"));
    }

    Ok(())
}

fn check_user_name(name: &str) -> Result<(), Rejection> {
    check_visible("user name", name)?;

    match name.split_once(':') {
        Some((prefix, rest)) if prefix.eq_ignore_ascii_case("user") => {
            Err(invalid(format!("the user name {name:?} would be mistaken for the principal of {rest:?}"))
                .hint(format!("leave out \"{prefix}:\"")))
        }
        Some(_) | None => Ok(()),
    }
}

/// Rejects a name that a table shows like another one.
fn check_visible(what: &str, name: &str) -> Result<(), Rejection> {
    if name.trim().is_empty() {
        return Err(invalid(format!("the {what} is empty")));
    }
    if name.trim() != name {
        return Err(invalid(format!("the {what} {name:?} looks like {:?}, but is another name", name.trim()))
            .hint("remove the spaces at its ends"));
    }

    if name.contains(is_invisible) {
        return Err(invalid(format!("the {what} {name:?} has an invisible character")).hint("type the name again"));
    }

    Ok(())
}

/// Returns whether a character has no glyph of its own, or looks like an ordinary space.
fn is_invisible(character: char) -> bool {
    // Unicode's major classes "Other" and "Separator".
    character != ' ' && get_general_category(character).abbreviation().starts_with(['C', 'Z'])
}

fn invalid(message: impl Into<String>) -> Rejection {
    Rejection::new(Failure::Invalid, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_name_must_be_visible_and_mean_only_that_user() {
        for name in ["kim", "Pat O'Brien", "CN=a b,O=\"c\\\"", "svc:shop", "józef", "สมศักดิ์", "李"]
        {
            assert!(check_new_user(name).is_ok(), "{name}");
        }
        for name in ["", " ", "kim ", "\tkim", "k\u{200b}im", "k\u{a0}m", "k\nm", "*", "ottla-node", "User:lee"] {
            assert!(check_new_user(name).is_err(), "{name:?}");
        }
    }
}
