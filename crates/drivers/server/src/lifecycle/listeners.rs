//! Binds a node's listeners, which is the first step of startup.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use ottla_engine::api::ListenerType;
use ottla_engine::config::NodeConfig;
use tokio::net::TcpListener;

use crate::host::own_address::{canonical_host_name, own_address, reaches_any};
use crate::host::ready::BoundListener;
use crate::lifecycle::bind;
use crate::lifecycle::bind::ListenError;
use crate::lifecycle::join::log_dir_owner;
use crate::lifecycle::retry::Retry;

/// Bound sockets, each with its listener's name.
pub(crate) type Sockets = Vec<(Arc<str>, TcpListener)>;

/// The sockets of every listener.
#[derive(Debug, Default)]
pub(crate) struct Bound {
    /// The addresses of each listener, in configuration order.
    pub(crate) addresses: Vec<BoundListener>,
    /// The sockets of the broker listeners.
    pub(crate) brokers: Sockets,
    /// The sockets of the controller listeners.
    pub(crate) controllers: Sockets,
}

/// Binds every listener, and updates `config` with the actual ports and the addresses to advertise.
///
/// # Errors
/// [`ListenError`].
pub(crate) async fn bind(config: &mut NodeConfig) -> Result<Bound, ListenError> {
    let backlog = config.socket_listen_backlog_size;
    let mut bound = Bound::default();
    for listener in &mut config.listeners {
        let name: Arc<str> = Arc::from(listener.name.as_str());
        let is_optional = listener.is_controller && config.has_implicit_controller;
        let ports = match bind::bind(&name, &listener.host, listener.port, backlog).await {
            // Another program's port is no reason not to start, because nobody has asked for this listener.
            Err(error) if is_optional && error.error.kind() == ErrorKind::AddrInUse => {
                tracing::warn!("{error}; using a free port. Choose a fixed one with --controller-port N");
                bind::bind(&name, &listener.host, 0, backlog).await?
            }
            result => result?,
        };
        listener.port = ports.port();

        // Replace an advertised port of 0 with the ephemeral port that was bound.
        if let Some((_, advertised_port @ 0)) = &mut listener.advertised {
            *advertised_port = listener.port;
        }

        if let Some((host, _)) = listener.advertised.as_mut().filter(|(host, _)| host.is_empty()) {
            let address = "this machine's host name".to_owned();
            *host =
                canonical_host_name().await.map_err(|error| ListenError { what: name.to_string(), address, error })?;
        }

        let (listener_type, sockets) = if listener.is_controller {
            (ListenerType::Controller, &mut bound.controllers)
        } else {
            (ListenerType::Broker, &mut bound.brokers)
        };
        sockets.extend(ports.sockets.into_iter().map(|socket| (Arc::clone(&name), socket)));

        bound.addresses.push(BoundListener {
            name,
            listener_type,
            protocol: listener.protocol,
            addresses: ports.addresses,
            advertised: None,
        });
    }

    if !config.is_controller || !bound.controllers.is_empty() {
        advertise(config).await;
    }
    if config.is_controller {
        remove_self_from_bootstrap(config, &bound.addresses).await;
    }

    for (listener, address) in config.listeners.iter().zip(&mut bound.addresses) {
        address.advertised.clone_from(&listener.advertised);
    }

    Ok(bound)
}

/// Fills in missing advertised addresses. A standalone node skips this, because it can advertise whichever address the
/// client connected to. In a cluster, all nodes must report the same address for a given broker, and that address must
/// be reachable from other machines.
async fn advertise(config: &mut NodeConfig) {
    // In a static quorum, advertise the host from this node's voter entry. The other voters connect to that host, and
    // the node's certificate names it.
    let voters = &config.quorum.voters;
    if voters.len() > 1
        && let Some((_, own)) = voters.iter().find(|(id, _)| *id == config.node_id)
    {
        let listeners = config.listeners.iter_mut().filter(|it| it.is_controller && it.is_wildcard());
        for listener in listeners.filter(|listener| listener.port == own.port) {
            listener.advertised.get_or_insert_with(|| (own.host.clone(), own.port));
        }
    }

    let needs_address = config.listeners.iter().any(|it| it.advertised.is_none() && it.is_wildcard());
    let own = if needs_address { wait_for_own_address(config).await } else { None };
    for listener in config.listeners.iter_mut().filter(|listener| listener.advertised.is_none()) {
        let (host, port) = listener.endpoint();
        let host = match own {
            Some(ip) if listener.is_wildcard() => ip.to_string(),
            _ => host,
        };
        listener.advertised = Some((host, port));
    }
}

/// Determines the IP address to advertise. Retries after an error, unless this node is the only voter. On a machine
/// without a default route, the node can choose an interface only by resolving a controller's address. That lookup
/// fails while DNS is not ready. If the node then fell back to `localhost`, it would be unreachable until its next
/// restart.
async fn wait_for_own_address(config: &NodeConfig) -> Option<IpAddr> {
    let controllers: Vec<_> = config.quorum.endpoints().cloned().collect();
    let is_sole_voter = config.is_controller && config.quorum.voters.len() == 1;
    let mut retry = Retry::default();
    loop {
        match own_address(&controllers).await {
            Ok(own) => return own,
            Err(_) if is_sole_voter => return None,
            Err(error) => retry.back_off(format!("{error}. Set advertised.listeners to skip this lookup")).await,
        }
    }
}

/// Removes this controller from its own bootstrap servers. If no servers remain, the node creates a cluster, unless
/// [`SoleVoter`](ottla_engine::config::SoleVoter) prevents that.
async fn remove_self_from_bootstrap(config: &mut NodeConfig, listeners: &[BoundListener]) {
    let controllers = listeners.iter().filter(|it| it.listener_type == ListenerType::Controller);
    let bound: Vec<IpAddr> = controllers.flat_map(|it| &it.addresses).map(SocketAddr::ip).collect();

    let own: Vec<_> = config.listeners.iter().filter(|it| it.is_controller).map(|it| it.endpoint()).collect();
    let mut retry = Retry::default();
    loop {
        let mut others = Vec::new();
        let mut unresolved = Vec::new();
        for endpoint in std::mem::take(&mut config.quorum.bootstrap) {
            let is_own = if own.iter().any(|(host, port)| (host, *port) == (&endpoint.host, endpoint.port)) {
                Ok(true)
            } else if own.iter().any(|(_, port)| *port == endpoint.port) {
                reaches_any(&endpoint.host, &bound).await
            } else {
                Ok(false)
            };

            match is_own {
                Ok(true) => continue,
                Ok(false) => {}
                Err(error) => unresolved.push(format!("cannot resolve {}: {error}", endpoint.host)),
            }

            others.push(endpoint);
        }

        config.quorum.bootstrap = others;

        // A name that does not resolve yet might be this node's own. If all of the remaining names are unresolved, a
        // new controller cannot decide between creating a cluster and joining one. A controller whose log directories
        // already belong to a cluster does not need to decide.
        let is_undecided = !unresolved.is_empty()
            && unresolved.len() == config.quorum.bootstrap.len()
            && matches!(log_dir_owner(config), Ok(None));
        if !is_undecided {
            return;
        }

        retry.back_off(format!("{}. Check controller.quorum.bootstrap.servers", unresolved.join("; "))).await;
    }
}

#[cfg(test)]
mod tests {
    use ottla_engine::config::Properties;

    use super::*;

    async fn bound(properties: &[(&str, &str)]) -> (NodeConfig, Bound) {
        let properties: Properties = properties.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let mut config = NodeConfig::from_properties(properties).unwrap();
        let bound = bind(&mut config).await.unwrap();
        (config, bound)
    }

    #[tokio::test]
    async fn controller_is_removed_from_its_own_bootstrap_servers() {
        let free = TcpListener::bind("localhost:0").await.unwrap().local_addr().unwrap().port();
        let servers = format!("localhost:{free},localhost:1,192.0.2.1:{free}");
        let listeners = format!("PLAINTEXT://:0,CONTROLLER://:{free}");
        let (config, _) = bound(&[("controller.quorum.bootstrap.servers", &servers), ("listeners", &listeners)]).await;
        let others: Vec<String> = config.quorum.bootstrap.iter().map(ToString::to_string).collect();
        assert_eq!(others, ["localhost:1".to_owned(), format!("192.0.2.1:{free}")]);
    }

    #[tokio::test]
    async fn a_controller_recognizes_its_advertised_name_without_dns() {
        let (config, _) = bound(&[
            ("controller.quorum.bootstrap.servers", "own.invalid:9093"),
            ("listeners", "PLAINTEXT://localhost:0,CONTROLLER://:0"),
            ("advertised.listeners", "CONTROLLER://own.invalid:9093"),
        ])
        .await;
        assert_eq!(config.quorum.bootstrap, []);
    }

    #[tokio::test]
    async fn static_voter_advertises_its_entry_in_the_quorum() {
        let properties = [
            ("controller.quorum.voters", "1@own.invalid:9093,2@other.invalid:9093"),
            ("listeners", "PLAINTEXT://localhost:9092,CONTROLLER://:9093"),
        ];
        let mut config = NodeConfig::from_properties(properties.map(|(k, v)| (k.into(), v.into())).into()).unwrap();
        advertise(&mut config).await;
        assert_eq!(config.listeners[1].advertised, Some(("own.invalid".to_owned(), 9093)));
    }

    #[tokio::test]
    async fn standalone_node_advertises_only_configured_addresses() {
        let (config, bound) = bound(&[("listeners", "PLAINTEXT://:0")]).await;
        assert!(config.listeners[0].advertised.is_none() && config.listeners[0].port != 0);
        assert!(bound.controllers.is_empty() && !bound.brokers.is_empty());
        let (config, _) =
            self::bound(&[("advertised.listeners", "PLAINTEXT://a:0"), ("listeners", "PLAINTEXT://:0")]).await;
        assert_eq!(config.listeners[0].advertised, Some(("a".to_owned(), config.listeners[0].port)));
    }

    #[tokio::test]
    async fn an_advertised_listener_without_a_host_gets_the_host_name() {
        let listeners = "PLAINTEXT://:0,CONTROLLER://:0";
        let advertised = "PLAINTEXT://:9092,CONTROLLER://:9093";
        let (config, _) = bound(&[("listeners", listeners), ("advertised.listeners", advertised)]).await;
        let name = canonical_host_name().await.unwrap();
        assert!(!name.is_empty());
        let endpoints: Vec<_> = config.listeners.iter().map(|listener| listener.endpoint()).collect();
        assert_eq!(endpoints, [(name.clone(), 9092), (name, 9093)]);
    }

    #[tokio::test]
    async fn cluster_node_advertises_an_address_for_each_listener() {
        let listeners = "PLAINTEXT://localhost:0,CONTROLLER://:0,OTHER://127.0.0.1:0";
        let map = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER:PLAINTEXT";
        let (config, bound) = bound(&[("listeners", listeners), ("listener.security.protocol.map", map)]).await;
        let names = |sockets: &Sockets| sockets.iter().map(|(name, _)| name.to_string()).collect::<Vec<_>>();
        assert!(names(&bound.controllers).iter().all(|name| name == "CONTROLLER"));
        assert!(names(&bound.brokers).iter().all(|name| name != "CONTROLLER"));
        let advertised: Vec<_> = config.listeners.iter().map(|it| it.advertised.clone().unwrap()).collect();
        assert_eq!((&*advertised[0].0, &*advertised[2].0), ("localhost", "127.0.0.1"));
        let own = own_address(&[]).await.unwrap().map_or("localhost".to_owned(), |ip| ip.to_string());
        assert_eq!(advertised[1].0, own);
        assert!(
            config.listeners.iter().zip(advertised).all(|(listener, (_, port))| listener.port == port && port != 0)
        );
    }
}
