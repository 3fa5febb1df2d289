//! Applications that cannot log in, or lack a permission.

use std::sync::Arc;

use ottla_access::acl::{WILDCARD, WILDCARD_PRINCIPAL};
use ottla_extension::access::ACCESS_HOLD;
use ottla_protocol::ids::NodeId;
use ottla_text::abbreviate;
use ottla_text::shell::Command;

use super::clients::Clients;
use super::names::name_nodes;
use crate::component::Component;
use crate::finding::Finding;
use crate::impact::Impact;
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::subject::Subject;

/// How the sentence of a denial begins.
pub(crate) const DENIED_BY_ACLS: &str = "The ACLs do not allow";

/// Returns the command that ends the hold on access after a recovery or a restore.
#[must_use]
pub fn confirm_access_command() -> Command {
    Command::new("config unset").flag("--cluster").arg(ACCESS_HOLD)
}

/// Returns the steps with which an operator reviews the access after a recovery or a restore, and confirms it.
#[must_use]
pub fn access_review() -> Remedy {
    Remedy::run(
        "As a super user, list the users. Repeat every later deletion, and every later change of a password:",
        Command::new("user list"),
    )
    .then_run("List the ACLs, and repeat every later change:", Command::new("acl list"))
    .then_run("Confirm the access, and restart the applications that have given up:", confirm_access_command())
}

pub(crate) struct AccessOnHold {
    pub(crate) nodes: Vec<NodeId>,
}

impl Finding for AccessOnHold {
    const TITLE: &str = "Access on hold";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "`ottla recover` and `ottla restore` take the metadata back in time, so deleted users, old \
        passwords and removed ACLs may be back. The cluster [serves only super \
        users](../reference/recovery.md#the-hold-on-access) until one of them confirms the access.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        "Only super users are served, because a recovery or a restore may have brought back revoked access.".to_owned()
    }

    fn remedy(&self) -> Remedy {
        access_review()
    }

    fn impact(&self) -> Option<Impact> {
        Some(Impact::Access)
    }

    fn disrupts(&self) -> Vec<Component> {
        vec![Component::Access]
    }
}

pub(crate) struct OpenListeners {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) listeners: Vec<Arc<str>>,
    pub(crate) serves_everyone: bool,
}

impl Finding for OpenListeners {
    const TITLE: &str = "Open cluster";
    const SEVERITY: Severity = Severity::Notice;
    const DOCS: &str = "Other machines can reach a listener that has no authentication. It serves only [trusted \
        networks](../reference/security.md#trusted-networks), but everyone in those.";

    fn subjects(&self) -> Vec<Subject> {
        Subject::nodes(&self.nodes)
    }

    fn sentence(&self) -> String {
        let who = if self.serves_everyone { "anyone" } else { "anyone in a private or trusted network" };
        let listeners = abbreviate(&self.listeners);
        format!(
            "The cluster is open: {who} can use {} without a login, through {listeners}.",
            name_nodes("node", &self.nodes)
        )
    }

    fn remedy(&self) -> Remedy {
        Remedy::advise(
            "Unless you trust everyone who can connect, require a login, as `ottla docs operate/security` describes, \
             or listen only on localhost.",
        )
    }
}

pub(crate) struct FailedLogins {
    pub(crate) listener: String,
    /// `None` if the clients did not get as far as naming one.
    pub(crate) user: Option<String>,
    pub(crate) addresses: Vec<String>,
    pub(crate) reason: String,
}

impl Finding for FailedLogins {
    const TITLE: &str = "Login fails";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A client's TLS handshake or SASL login has failed. Such a client has only an address, and \
        perhaps the name that it claimed. Reading this needs DESCRIBE on the cluster. The [audit \
        log](../reference/security.md#read-a-denial) has every failure.";

    fn subjects(&self) -> Vec<Subject> {
        vec![Subject::Login { listener: self.listener.clone(), user: self.user.clone() }]
    }

    fn sentence(&self) -> String {
        let user = self.user.as_ref().map(|user| format!(" as \"{user}\"")).unwrap_or_default();
        format!(
            "A client at {} cannot log in{user} on the listener {} ({}).",
            abbreviate(&self.addresses),
            self.listener,
            self.reason
        )
    }

    fn remedy(&self) -> Remedy {
        if self.user.is_none() {
            return Remedy::advise(
                "Give the client the listener's security.protocol and sasl.mechanism, the CA's certificate, and \
                 valid credentials. If it is a node that calls a controller, check that both have the same CA: a first \
                 node that has lost its disk may have created a second cluster.",
            );
        }

        Remedy::run(
            "Correct the client's user name, password or sasl.mechanism. This lists the users and their mechanisms:",
            Command::new("user list"),
        )
    }
}

/// What a client was not allowed to do.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Denial {
    Write {
        topic: String,
    },
    Read {
        topic: String,
    },
    /// The lookup that precedes both writes and reads.
    Describe {
        topic: String,
    },
    Group {
        group: String,
    },
    Transaction {
        id: String,
    },
    /// The resource is hidden from the reader, or the request has several.
    Other {
        api: String,
        error: String,
    },
}

impl Denial {
    fn resource_name(&self) -> Option<&str> {
        match self {
            Self::Write { topic } | Self::Read { topic } | Self::Describe { topic } => Some(topic),
            Self::Group { group } => Some(group),
            Self::Transaction { id } => Some(id),
            Self::Other { .. } => None,
        }
    }
}

pub(crate) struct DeniedAccess {
    pub(crate) clients: Clients,
    pub(crate) denial: Denial,
    /// Many clients try admin requests, and work without them.
    pub(crate) is_admin_request: bool,
}

impl Finding for DeniedAccess {
    const TITLE: &str = "Access denied";
    const SEVERITY: Severity = Severity::Failing;
    const DOCS: &str = "A client lacks a permission. A denied admin request is only a notice. See [Read a \
        denial](../reference/security.md#read-a-denial).";

    fn subjects(&self) -> Vec<Subject> {
        self.clients.subjects()
    }

    fn sentence(&self) -> String {
        let action = match &self.denial {
            Denial::Write { topic } => format!("write to topic {topic}"),
            Denial::Read { topic } => format!("read topic {topic}"),
            Denial::Describe { topic } => format!("use topic {topic}"),
            Denial::Group { group } => format!("use group {group}"),
            Denial::Transaction { id } => format!("use the transactional id {id}"),
            Denial::Other { api, error } => format!("complete its {api} requests ({error})"),
        };
        let denial = format!("{DENIED_BY_ACLS} {} to {action}.", self.clients);
        if self.clients.is_stuck || self.is_admin_request {
            return denial;
        }

        // A broker does not record why it has denied a request.
        format!("{denial} Other requests have succeeded since, so a new ACL or the end of a hold may have solved this.")
    }

    fn remedy(&self) -> Remedy {
        let user = &self.clients.user;
        if self.denial.resource_name() == Some(WILDCARD) || user == WILDCARD_PRINCIPAL {
            return Remedy::advise(
                "Make the application use a name other than *. In a request that is no wildcard, but an ACL for it \
                 would apply to all names.",
            );
        }

        let allow = |flag: &str, name: &str, operation: &str| {
            Command::new("acl add").option("--principal", user).option(flag, name).option("--operation", operation)
        };

        let remedy = match &self.denial {
            Denial::Write { topic } => {
                Remedy::run("If that is intended use, allow it:", allow("--topic", topic, "write"))
            }
            Denial::Read { topic } => {
                Remedy::run("If that is intended use, allow it:", allow("--topic", topic, "read"))
            }
            Denial::Describe { topic } if !self.clients.groups.is_empty() => {
                Remedy::run("If it should read, allow that:", allow("--topic", topic, "read"))
                    .then_run("If it should write, allow that:", allow("--topic", topic, "write"))
            }
            Denial::Describe { topic } => {
                Remedy::run("If it should write, allow that:", allow("--topic", topic, "write"))
                    .then_run("If it should read, allow that:", allow("--topic", topic, "read"))
            }
            Denial::Group { group } => {
                Remedy::run("If that is intended use, allow it:", allow("--group", group, "read"))
            }
            Denial::Transaction { id } => {
                Remedy::run("If that is intended use, allow it:", allow("--transactional-id", id, "write"))
            }
            Denial::Other { .. } => {
                return Remedy::advise(
                    "Allow the action if it is intended. The brokers' audit log and the console's list of denials \
                     name the operation, the resource and the deciding rule.",
                );
            }
        };
        remedy.then_run(
            "Restart the application if it has given up. If it is still denied, remove the rule in this list that \
             applies:",
            Command::new("acl list").flag("--deny"),
        )
    }

    fn severity(&self) -> Severity {
        if self.is_admin_request { Severity::Notice } else { self.clients.severity() }
    }

    fn disrupts(&self) -> Vec<Component> {
        self.clients.blocked_groups()
    }

    fn explained_by(&self) -> Vec<Component> {
        vec![Component::Access]
    }
}
