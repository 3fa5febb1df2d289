//! Stands in for Protobuf and JSON Schema in WebAssembly.
//!
//! The explorer uses only Avro, so the other two formats are omitted to keep its download small. Their `parse` always
//! fails, so no other method can be called.

use crate::{Budget, Incompatibility, PayloadError, Reference, SchemaError, Strictness, TooComplex};

/// Defines an uninhabited type with `parse` and the given methods.
macro_rules! omitted_format {
    ($name:ident { $(fn $method:ident($($argument:ty),*) -> $result:ty;)* }) => {
        #[derive(Debug)]
        pub(crate) enum $name {}

        impl $name {
            pub(crate) fn parse(_: &str, _: &[Reference<'_>], _: Strictness) -> Result<Self, SchemaError> {
                Err(SchemaError::new("the WebAssembly build supports only Avro"))
            }

            $(pub(crate) const fn $method(&self, $(_: $argument),*) -> $result {
                match *self {}
            })*
        }
    };
}

omitted_format!(ProtobufSchema {
    fn canonical() -> String;
    fn normalized() -> String;
    fn serialized() -> String;
    fn record_name(&[u32]) -> Option<String>;
    fn message_indexes(&str) -> Option<Vec<u32>>;
    fn compare(&Self, crate::Direction, &mut Budget) -> Result<Vec<Incompatibility>, TooComplex>;
    fn validate(&[u32], &[u8], &mut Budget) -> Result<(), PayloadError>;
    fn decode(&[u32], &[u8], &mut Budget) -> Result<String, PayloadError>;
    fn encode(&[u32], &str) -> Result<Vec<u8>, PayloadError>;
});

omitted_format!(JsonSchema {
    fn canonical() -> String;
    fn normalized() -> String;
    fn record_name() -> Option<String>;
    fn compare(&Self, crate::Comparison, &mut Budget) -> Result<Vec<Incompatibility>, TooComplex>;
    fn validate(&[u8], &mut Budget) -> Result<(), PayloadError>;
    fn encode(&str, &mut Budget) -> Result<Vec<u8>, PayloadError>;
});

impl JsonSchema {
    pub(crate) fn decode(_: &[u8]) -> Result<String, PayloadError> {
        unreachable!("no JSON schema can be parsed")
    }
}
