//! How test mode logs in to its own nodes, whatever security the application's listeners have.
//!
//! It cannot use those listeners: it has no client certificate or token, and the users and ACLs may be among the
//! contents that it has yet to create. So a secured node gets one more listener, on loopback, for one super user whose
//! password never leaves the process. The nodes use it too.

use ottla_access::SecurityProtocol;
use ottla_collections::OrdMap;
use ottla_server::config::{Listener, NodeConfig, Origin, Sources, advertised, controller_listener, resolve};

const FLAG: Origin = Origin::Flag("--test");
const LISTENER: &str = "OTTLA_TEST";
const USER: &str = "ottla-test";
const PROTOCOL: SecurityProtocol = SecurityProtocol::SaslPlaintext;

/// Adds the listener to the settings of a secured node, and returns its new configuration.
///
/// The caller must keep the security of the HTTP ports as it is in `node`, because by default they follow the first
/// listener that has a login.
pub(crate) fn add(sources: &mut Sources, node: &NodeConfig, nodes: u16) -> Result<NodeConfig, Vec<String>> {
    let is_plaintext = node.listeners.iter().all(|it| it.protocol == SecurityProtocol::Plaintext);
    if is_plaintext && node.security.authorizer.is_none() {
        return Ok(node.clone());
    }

    let password = crate::secure::random().map_err(|error| vec![error.to_string()])?;
    let jaas = format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{USER}\" \
         password=\"{password:x}\" user_{USER}=\"{password:x}\";"
    );

    let own = Listener {
        name: LISTENER.to_owned(),
        host: "127.0.0.1".to_owned(),
        port: 0,
        advertised: None,
        is_controller: false,
        protocol: PROTOCOL,
    };

    let mut added = vec![own];
    let mut kept = node.listeners.clone();
    if nodes > 1 {
        // Only the nodes of this process connect to the controllers.
        kept.retain(|it| !it.is_controller);
        sources.take("advertised.listeners");

        let addresses = Vec::from_iter(kept.iter().filter_map(advertised));
        if !addresses.is_empty() {
            sources.put("advertised.listeners", addresses.join(","), FLAG);
        }

        added.push(Listener { protocol: PROTOCOL, ..controller_listener(0, &added, sources) });
        sources.put("sasl.mechanism.controller.protocol", "PLAIN", FLAG);
    }

    for listener in &added {
        let prefix = format!("listener.name.{}", listener.name.to_lowercase());
        sources.put(&format!("{prefix}.sasl.enabled.mechanisms"), "PLAIN", FLAG);
        sources.put(&format!("{prefix}.plain.sasl.jaas.config"), &jaas, FLAG);
    }

    put_listeners(sources, &[kept, added].concat());
    sources.take("security.inter.broker.protocol");
    sources.put("inter.broker.listener.name", LISTENER, FLAG);
    sources.put("sasl.mechanism.inter.broker.protocol", "PLAIN", FLAG);

    if let Some(authorizer) = &node.security.authorizer {
        let mut users = Vec::from_iter(authorizer.super_users.iter().map(|it| it.as_str().to_owned()));
        users.push(format!("User:{USER}"));
        sources.put("super.users", users.join(";"), FLAG);
    }

    Ok(resolve(sources)?.node)
}

fn put_listeners(sources: &mut Sources, listeners: &[Listener]) {
    const PROTOCOL_MAP: &str = "listener.security.protocol.map";

    // The map may name listeners that this node lacks, but that other properties refer to.
    let configured = sources.get(PROTOCOL_MAP).map(|it| it.value.to_uppercase()).unwrap_or_default();
    let mut protocols = OrdMap::from_iter(configured.split(',').filter_map(|it| it.trim().split_once(':')));
    protocols.extend(listeners.iter().map(|it| (&*it.name, it.protocol.name())));

    let protocols = Vec::from_iter(protocols.into_iter().map(|(name, protocol)| format!("{name}:{protocol}")));
    sources.put(PROTOCOL_MAP, protocols.join(","), FLAG);
    sources.put("listeners", Vec::from_iter(listeners.iter().map(ToString::to_string)).join(","), FLAG);
}
