//! The ends of network links.

/// One end of a network link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    /// A machine, by index.
    Machine(usize),
    /// A client, by index.
    Client(usize),
}
