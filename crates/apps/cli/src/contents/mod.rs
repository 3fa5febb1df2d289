//! `ottla apply` and `ottla export`, on top of [`ottla_operations::contents`].

pub(crate) mod apply;
mod endpoints;
pub(crate) mod export;
