//! Projects the schema registry.

use crate::contract::Detail::*;
use crate::contract::{Event, SchemaRejection, SchemaVersion, State, Subject};

pub(super) fn apply(state: &mut State, event: &Event) -> Option<()> {
    if matches!(event.detail, RegistryStarted {}) {
        state.registry.get_or_insert_default().is_running = true;
    }

    let registry = state.registry.as_mut()?;
    match &event.detail {
        RegistryStopped {} => registry.is_running = false,
        RegistryReloaded {} => (registry.subjects, registry.compatibility) = Default::default(),
        RegistryLeaderMoved { to } => registry.leader = *to,
        RegistryConfigured { compatibility } => registry.compatibility = *compatibility,
        &SchemaRegistered { ref subject, version, id, schema } => {
            if registry.subjects.iter().all(|known| known.id != *subject) {
                registry.subjects.push(Subject { id: subject.clone(), versions: Vec::new() });
            }

            let known = registry.subjects.iter_mut().find(|known| known.id == *subject)?;
            known.versions.push(SchemaVersion { version, id, schema });
            registry.rejection.take_if(|rejected| (&rejected.subject, rejected.schema) == (subject, schema));
        }
        SchemaRejected { subject, schema, message } => {
            let subject = subject.clone();
            let schema = *schema;
            let message = message.clone();
            registry.rejection = Some(SchemaRejection { subject, schema, message });
            registry.requests += 1;
        }
        SchemaResolved { .. } => registry.requests += 1,
        _ => {}
    }

    Some(())
}
