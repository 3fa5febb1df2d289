//! The fields of events, and how each type appears in them.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use ottla_access::acl::Acl;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionId, ProducerEpoch, ProducerId, TopicId};

use self::FieldValue::{Boolean, Integer, Null, Text};

/// A field value, as exposed to metrics, logs and the console.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum FieldValue<'a> {
    /// An unknown or absent value.
    Null,
    /// An integer.
    Integer(i64),
    /// A boolean.
    Boolean(bool),
    /// A string.
    Text(&'a str),
}

/// Receives the name and the value of a field.
pub(super) type Visitor<'a> = dyn FnMut(&'static str, FieldValue<'_>) + 'a;

/// A value that can be a field of an event.
pub(super) trait Field {
    fn visit(&self, name: &'static str, visit: &mut Visitor<'_>);
}

macro_rules! fields {
    ($($($type:ty),+ => |$value:ident| $converted:expr;)+) => {$($(
        impl Field for $type {
            fn visit(&self, name: &'static str, visit: &mut Visitor<'_>) {
                let $value = self;
                visit(name, $converted);
            }
        }
    )+)+};
}

fields! {
    FieldValue<'_> => |value| *value;
    bool => |flag| Boolean(*flag);
    i16, i32, u32 => |number| Integer((*number).into());
    // Real values are far below the limit.
    u64, usize => |number| Integer(i64::try_from(*number).unwrap_or(i64::MAX));
    i64 => |number| Integer(*number);
    BrokerEpoch, Offset, ProducerId => |id| Integer(id.get());
    LeaderEpoch, NodeId, PartitionId, ProducerEpoch => |id| Integer(id.get().into());
    str, String => |text| Text(text);
    f64, Acl, IpAddr, TopicId => |value| Text(&value.to_string());
    ErrorCode => |code| Text(code.name());
    Vec<NodeId> => |nodes| Text(&nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(","));
}

impl<T: Field + ?Sized> Field for &T {
    fn visit(&self, name: &'static str, visit: &mut Visitor<'_>) {
        T::visit(self, name, visit);
    }
}

impl<T: Field + ?Sized> Field for Arc<T> {
    fn visit(&self, name: &'static str, visit: &mut Visitor<'_>) {
        T::visit(self, name, visit);
    }
}

impl<T: Field> Field for Option<T> {
    fn visit(&self, name: &'static str, visit: &mut Visitor<'_>) {
        match self {
            Some(value) => value.visit(name, visit),
            None => visit(name, Null),
        }
    }
}

/// A field that is left out if it has no value. A plain `Option` is null instead.
pub(super) struct IfSome<T>(pub(super) Option<T>);

impl<T: Field> Field for IfSome<T> {
    fn visit(&self, name: &'static str, visit: &mut Visitor<'_>) {
        if let Some(value) = &self.0 {
            value.visit(name, visit);
        }
    }
}
