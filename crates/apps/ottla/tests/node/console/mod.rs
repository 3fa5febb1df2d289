//! The web console's API on a node without authentication. `security::console` covers secured nodes.

mod access;
mod cluster;
mod connect;
mod records;
mod sample;
