//! The clients that have a problem in common.

use std::fmt;
use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_text::abbreviate;
use ottla_usage::Client;

use crate::component::Component;
use crate::severity::Severity;
use crate::subject::Subject;

const ANONYMOUS: &str = "User:ANONYMOUS";

/// Clients of one user. There is at least one.
#[derive(Default)]
pub(crate) struct Clients {
    pub(crate) user: String,
    pub(crate) ids: OrdSet<String>,
    /// The groups that the problem concerns.
    pub(crate) groups: OrdSet<Arc<str>>,
    /// Whether any of them has done no useful work since the problem occurred.
    pub(crate) is_stuck: bool,
}

impl Clients {
    /// One client that keeps working.
    pub(crate) fn only(client: &Client) -> Self {
        Self { user: client.user.clone(), ids: [client.client_id.clone()].into(), ..Self::default() }
    }

    pub(super) fn subjects(&self) -> Vec<Subject> {
        let clients = self.ids.iter().map(|id| Subject::Client { user: self.user.clone(), client_id: id.clone() });
        let groups = self.groups.iter().map(|group| Subject::Group { group: Arc::clone(group) });
        clients.chain(groups).collect()
    }

    pub(super) const fn severity(&self) -> Severity {
        Severity::failing_if(self.is_stuck)
    }

    /// Returns the groups that cannot progress without these clients.
    pub(super) fn blocked_groups(&self) -> Vec<Component> {
        if !self.is_stuck {
            return Vec::new();
        }
        self.groups.iter().cloned().map(Component::Group).collect()
    }
}

/// Such as `client "shop"`, or `clients "a", "b" of User:alice`.
impl fmt::Display for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = if self.ids.len() == 1 { "client" } else { "clients" };
        let ids = Vec::from_iter(self.ids.iter().map(|id| format!("\"{id}\"")));
        write!(f, "{noun} {}", abbreviate(&ids))?;

        if self.user != ANONYMOUS {
            write!(f, " of {}", self.user)?;
        }
        Ok(())
    }
}

/// Such as `topic orders`, or `a topic` if the reader may not see its name.
pub(super) fn name_or_hidden(noun: &str, name: Option<&String>) -> String {
    match name {
        Some(name) => format!("{noun} {name}"),
        None => format!("a {noun}"),
    }
}
