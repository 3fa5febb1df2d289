//! Properties of listeners, connections and request handling.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::{Portable, ThisCluster};
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, PerBroker, ReadOnly};
use crate::Validator::{Any, AtLeast, OneOf};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const NETWORK;

    LISTENERS: List = "listeners",
        Some(super::DEFAULT_LISTENER), Any, PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Addresses to bind, as a comma-separated list of NAME://host:port. An empty host binds all interfaces, and \
         port 0 picks a free port.";
    ADVERTISED_LISTENERS: List = "advertised.listeners",
        None, Any, ReadOnly, Supported,
        "Addresses advertised to clients, as a comma-separated list of NAME://host:port. An empty host means this \
         machine's host name. If unset, each client is given the address that it connected to.";
    LISTENER_SECURITY_PROTOCOL_MAP: String = "listener.security.protocol.map",
        Some("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"), Any,
        PerBroker(ThisCluster, cost::LISTENER_SECURITY), Supported,
        "Security protocol of each listener, as a comma-separated list of NAME:PROTOCOL. The protocols are \
         PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL.";
    INTER_BROKER_LISTENER_NAME: String = "inter.broker.listener.name",
        None, Any, ReadOnly, Supported,
        "Name of the listener used for connections between brokers. If unset, security.inter.broker.protocol names the \
         listener. If neither is set, the broker uses its PLAINTEXT listener or, if it has just one listener, that \
         one.";
    SECURITY_INTER_BROKER_PROTOCOL: String = "security.inter.broker.protocol",
        Some("PLAINTEXT"), OneOf(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), ReadOnly, Supported,
        "Security protocol for connections between brokers, used if inter.broker.listener.name is not set.";
    CONTROLLER_LISTENER_NAMES: List = "controller.listener.names",
        Some("CONTROLLER"), Any, ReadOnly, Supported,
        "Names of the listeners that belong to the controller role. They serve other nodes rather than producers and \
         consumers.";
    EARLY_START_LISTENERS: List = "early.start.listeners",
        None, Any, ReadOnly, Supported,
        "Listeners that accept connections before the ACLs are loaded. Controller listeners always start early. \
         Listing a broker listener here prevents start-up.";
    SOCKET_REQUEST_MAX_BYTES: Int = "socket.request.max.bytes",
        Some("104857600"), AtLeast(1), ReadOnly, Supported,
        "Maximum size of a single request frame. If unset, at most 3/16 of ottla.memory.max.bytes.";
    SOCKET_SEND_BUFFER_BYTES: Int = "socket.send.buffer.bytes",
        Some("102400"), Any, ReadOnly, Supported,
        "Send buffer size (SO_SNDBUF) of accepted connections. -1 uses the OS default.";
    SOCKET_RECEIVE_BUFFER_BYTES: Int = "socket.receive.buffer.bytes",
        Some("102400"), Any, ReadOnly, Supported,
        "Receive buffer size (SO_RCVBUF) of accepted connections. -1 uses the OS default.";
    SOCKET_LISTEN_BACKLOG_SIZE: Int = "socket.listen.backlog.size",
        Some("1024"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of connections waiting to be accepted on a listener.";
    MAX_CONNECTIONS: Int = "max.connections",
        Some("2147483647"), AtLeast(0), ClusterWide(Portable, cost::CONNECTION_LIMIT), Supported,
        "Maximum number of concurrent client connections to this node. The open file limit and \
         the memory can impose a lower maximum. With the prefix listener.name.NAME., an \
         additional limit for one listener.";
    MAX_CONNECTIONS_PER_IP: Int = "max.connections.per.ip",
        Some("2147483647"), AtLeast(0), ClusterWide(Portable, cost::CONNECTION_LIMIT), Supported,
        "Maximum number of concurrent connections from one IP address.";
    MAX_CONNECTIONS_PER_IP_OVERRIDES: String = "max.connections.per.ip.overrides",
        Some(""), Any, ClusterWide(Portable, cost::ADDRESS_LIMITS), Supported,
        "Per-host exceptions to max.connections.per.ip, as a comma-separated list of host:count.";
    MAX_CONNECTION_CREATION_RATE: Int = "max.connection.creation.rate",
        Some("2147483647"), AtLeast(0), ClusterWide(Portable, cost::CONNECTION_LIMIT), Supported,
        "Maximum number of new connections accepted per second. With the prefix listener.name.NAME., an additional \
         limit for one listener.";
    CONNECTIONS_MAX_IDLE_MS: Long = "connections.max.idle.ms",
        Some("600000"), Any, ReadOnly, Supported,
        "How long a connection with no traffic and no pending request stays open. A negative value disables the \
         timeout.";
    CONNECTION_FAILED_AUTHENTICATION_DELAY_MS: Int = "connection.failed.authentication.delay.ms",
        Some("100"), AtLeast(0), ReadOnly, Supported,
        "Delay before a connection is closed after failed authentication.";
    CONNECTIONS_MAX_REAUTH_MS: Long = "connections.max.reauth.ms",
        Some("0"), Any, ReadOnly, Supported,
        "Maximum lifetime of a SASL session before the client must re-authenticate. 0 means no limit.";
    QUEUED_MAX_REQUESTS: Int = "queued.max.requests",
        Some("500"), AtLeast(1), ReadOnly, NoEffect,
        "Capacity of Kafka's request queue. Ottla limits request memory instead; see ottla.request.memory.max.bytes.";
    QUEUED_MAX_REQUEST_BYTES: Long = "queued.max.request.bytes",
        Some("-1"), Any, ReadOnly, Supported,
        "Memory limit for in-flight requests on this node. It applies only if it is lower than \
         ottla.request.memory.max.bytes; 0 or -1 sets no additional limit.";
    NUM_NETWORK_THREADS: Int = "num.network.threads",
        Some("3"), AtLeast(1), ClusterWide(Portable, Nothing), NoEffect,
        "Number of network threads in Kafka. Ottla runs one thread per CPU core instead.";
    NUM_IO_THREADS: Int = "num.io.threads",
        Some("8"), AtLeast(1), ClusterWide(Portable, Nothing), NoEffect,
        "Number of request handler threads in Kafka. Ottla runs one thread per CPU core instead.";
    BACKGROUND_THREADS: Int = "background.threads",
        Some("10"), AtLeast(1), ClusterWide(Portable, Nothing), NoEffect,
        "Number of threads for background tasks in Kafka. Ottla has no such thread pool.";
    REQUEST_TIMEOUT_MS: Int = "request.timeout.ms",
        Some("30000"), Any, ReadOnly, Unsupported,
        "Timeout for requests that this node sends to other nodes.";
    SOCKET_CONNECTION_SETUP_TIMEOUT_MS: Long = "socket.connection.setup.timeout.ms",
        Some("10000"), Any, ReadOnly, Unsupported,
        "Initial timeout for establishing a connection to another node.";
    SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS: Long = "socket.connection.setup.timeout.max.ms",
        Some("30000"), Any, ReadOnly, Unsupported,
        "Upper limit of the timeout for connecting to another node, which grows after repeated failures.";
    CONTROLLER_SOCKET_TIMEOUT_MS: Int = "controller.socket.timeout.ms",
        Some("30000"), Any, ReadOnly, Unsupported,
        "Socket timeout for connections between the controller and brokers.";
    UNSTABLE_API_VERSIONS_ENABLE: Boolean = "unstable.api.versions.enable",
        Some("false"), Any, ReadOnly, Unsupported,
        "Whether the node serves API versions that are still in development.";
    UNSTABLE_FEATURE_VERSIONS_ENABLE: Boolean = "unstable.feature.versions.enable",
        Some("false"), Any, ReadOnly, Unsupported,
        "Whether the node accepts feature levels that are still in development.";
}
