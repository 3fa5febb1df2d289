//! Whose a dynamic config is.

/// Whose a dynamic config is, and therefore whether its value may be copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// A setting that means the same in any cluster. Only these are exported, applied and restored.
    Portable,
    /// A property of this cluster only, such as a path on its machines or its role as a drill.
    ThisCluster,
    /// The state of an operation, with the words for whatever sets it. No request changes it as a side effect.
    Operation(&'static str),
}

impl Owner {
    /// Returns the term that the reference, the commands and the console use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Portable => "setting",
            Self::ThisCluster => "this cluster",
            Self::Operation(_) => "state",
        }
    }

    /// Returns whether the config is the state of an operation.
    #[must_use]
    pub const fn is_operation(self) -> bool {
        matches!(self, Self::Operation(_))
    }
}
