//! `ottla apply` and `ottla export`, on top of [`ottla_operations::contents`].

pub(crate) mod apply;
pub(crate) mod export;
