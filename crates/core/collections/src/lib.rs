//! An ordered map, an ordered set and a sort that compile to little code.
//!
//! The core is deterministic, so it keeps its state in ordered maps, of about 170 different types. With `BTreeMap`,
//! these maps were 44% of the engine's machine code (ADR 0024). [`OrdMap`] and [`OrdSet`] replace `BTreeMap` and
//! `BTreeSet`: a method has the name and the behaviour of its counterpart in the standard library. [`Order`] replaces
//! the sorts of slices.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

mod chunks;
pub mod entry;
pub mod iter;
mod json;
mod map;
mod order;
mod set;
#[cfg(test)]
mod tests;

pub use map::OrdMap;
pub use order::Order;
pub use set::OrdSet;
