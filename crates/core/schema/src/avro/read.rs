//! The walk over a binary payload, which validation and decoding share.

use prost::encoding::decode_varint;

use super::tree::{Kind, Primitive, Record, Tree, TypeId, Union};
use crate::limits::descend;
use crate::{Budget, PayloadError, TooComplex};

/// Checks that `payload` is exactly one value of the schema, and returns the result that `builder` assembles.
pub(super) fn read<B: Builder>(
    tree: &Tree,
    payload: &[u8],
    mut builder: B,
    budget: &mut Budget,
) -> Result<B::Value, PayloadError> {
    if tree.is_raw_bytes() {
        return Ok(builder.scalar(tree.root, Scalar::Bytes(payload))?);
    }

    let mut reader = Reader { tree, input: Input(payload), builder, budget };
    let value = reader.read_value(tree.root, 0)?;
    match reader.input.0.len() {
        0 => Ok(value),
        extra => Err(PayloadError::new(format!("{extra} trailing bytes follow the value"))),
    }
}

/// A value that contains no others. An enum symbol is a `String`, and a fixed is `Bytes`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scalar<'a> {
    Null,
    Boolean(bool),
    Integer(i64),
    Float(f32),
    Double(f64),
    Bytes(&'a [u8]),
    String(&'a str),
}

/// Assembles a result from the values of a payload, innermost first.
pub(super) trait Builder {
    type Value;
    /// A field of a record, or an entry of a map.
    type Member;

    fn scalar(&mut self, id: TypeId, scalar: Scalar<'_>) -> Result<Self::Value, TooComplex>;
    fn array(&mut self, items: Vec<Self::Value>) -> Result<Self::Value, TooComplex>;
    fn member(&mut self, key: &str, value: Self::Value) -> Result<Self::Member, TooComplex>;
    /// Receives the members of a record, with its type, or of a map.
    fn object(&mut self, record: Option<TypeId>, members: Vec<Self::Member>) -> Result<Self::Value, TooComplex>;
    /// Receives the value of the branch at `position`.
    fn branch(
        &mut self,
        union: &Union,
        position: usize,
        value: Self::Value,
        budget: &mut Budget,
    ) -> Result<Self::Value, TooComplex>;
}

/// Builds nothing. A `Vec<()>` never allocates, so validating a valid payload allocates no memory.
pub(super) struct Discard;

impl Builder for Discard {
    type Value = ();
    type Member = ();

    fn scalar(&mut self, _: TypeId, _: Scalar<'_>) -> Result<(), TooComplex> {
        Ok(())
    }

    fn array(&mut self, _: Vec<()>) -> Result<(), TooComplex> {
        Ok(())
    }

    fn member(&mut self, _: &str, (): ()) -> Result<(), TooComplex> {
        Ok(())
    }

    fn object(&mut self, _: Option<TypeId>, _: Vec<()>) -> Result<(), TooComplex> {
        Ok(())
    }

    fn branch(&mut self, _: &Union, _: usize, (): (), _: &mut Budget) -> Result<(), TooComplex> {
        Ok(())
    }
}

struct Reader<'a, B> {
    tree: &'a Tree,
    input: Input<'a>,
    builder: B,
    budget: &'a mut Budget,
}

impl<B: Builder> Reader<'_, B> {
    fn read_value(&mut self, id: TypeId, depth: usize) -> Result<B::Value, PayloadError> {
        let tree = self.tree;
        let depth = descend(depth)?;
        self.budget.spend(1)?;

        let scalar = match &tree[id].kind {
            Kind::Primitive(primitive) => self.input.primitive(*primitive)?,
            Kind::Fixed(size) => Scalar::Bytes(self.input.take(*size)?),
            Kind::Enum(it) => Scalar::String(&it.symbols[self.input.index("enum", it.symbols.len())?]),
            Kind::Record(record) => return self.read_record(id, record, depth),
            Kind::Array(item) => return self.read_array(*item, depth),
            Kind::Map(value) => return self.read_map(*value, depth),
            Kind::Union(union) => {
                let position = self.input.index("union", union.branches.len())?;
                let value = self.read_value(union.branches[position], depth)?;
                return Ok(self.builder.branch(union, position, value, self.budget)?);
            }
        };
        Ok(self.builder.scalar(id, scalar)?)
    }

    fn read_record(&mut self, id: TypeId, record: &Record, depth: usize) -> Result<B::Value, PayloadError> {
        let mut members = Vec::new();
        for field in &record.fields {
            members.push(self.read_member(&field.name, field.type_id, depth)?);
        }
        Ok(self.builder.object(Some(id), members)?)
    }

    fn read_array(&mut self, item: TypeId, depth: usize) -> Result<B::Value, PayloadError> {
        let items =
            self.read_blocks(|this, index| this.read_value(item, depth).map_err(|error| error.at_index(index)))?;
        Ok(self.builder.array(items)?)
    }

    fn read_map(&mut self, value: TypeId, depth: usize) -> Result<B::Value, PayloadError> {
        let members = self.read_blocks(|this, _| {
            let key = this.input.string()?;
            this.read_member(key, value, depth)
        })?;
        Ok(self.builder.object(None, members)?)
    }

    fn read_member(&mut self, key: &str, id: TypeId, depth: usize) -> Result<B::Member, PayloadError> {
        let value = self.read_value(id, depth).map_err(|error| error.in_field(key))?;
        Ok(self.builder.member(key, value)?)
    }

    /// Reads the blocks of an array or a map. `read_item` receives the index of the item.
    fn read_blocks<T>(
        &mut self,
        read_item: impl Fn(&mut Self, usize) -> Result<T, PayloadError>,
    ) -> Result<Vec<T>, PayloadError> {
        let mut items = Vec::new();
        loop {
            let count = self.input.long()?;
            if count == 0 {
                return Ok(items);
            }

            // A negative count is followed by the size of the block, which readers use to skip it.
            let declared_bytes = if count < 0 { Some(self.input.length()?) } else { None };
            let count = usize::try_from(count.unsigned_abs()).map_err(|_| TooComplex)?;

            // Charge the item count to the budget. Items can take zero bytes, so the payload size does not bound their
            // count.
            self.budget.spend(count)?;

            let remaining_bytes = self.input.0.len();
            for _ in 0..count {
                items.push(read_item(self, items.len())?);
            }

            let actual_bytes = remaining_bytes - self.input.0.len();
            if let Some(declared) = declared_bytes.filter(|declared| *declared != actual_bytes) {
                return Err(PayloadError::new(format!("a block declares {declared} bytes, but has {actual_bytes}")));
            }
        }
    }
}

/// The unread part of a payload.
struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn primitive(&mut self, primitive: Primitive) -> Result<Scalar<'a>, PayloadError> {
        Ok(match primitive {
            Primitive::Null => Scalar::Null,
            Primitive::Boolean => match self.chunk::<1>()? {
                [byte @ (0 | 1)] => Scalar::Boolean(byte == 1),
                [byte] => return Err(PayloadError::new(format!("a boolean must be 0 or 1, not {byte}"))),
            },
            Primitive::Int => Scalar::Integer(self.int()?.into()),
            Primitive::Long => Scalar::Integer(self.long()?),
            Primitive::Float => Scalar::Float(f32::from_le_bytes(self.chunk()?)),
            Primitive::Double => Scalar::Double(f64::from_le_bytes(self.chunk()?)),
            Primitive::Bytes => Scalar::Bytes(self.bytes()?),
            Primitive::String => Scalar::String(self.string()?),
        })
    }

    fn long(&mut self) -> Result<i64, PayloadError> {
        let zigzag =
            decode_varint(&mut self.0).map_err(|_| PayloadError::new("an integer is truncated or too long"))?;
        Ok((zigzag >> 1).cast_signed() ^ -((zigzag & 1).cast_signed()))
    }

    fn int(&mut self) -> Result<i32, PayloadError> {
        let remaining_bytes = self.0.len();
        let value = self.long()?;
        let value =
            i32::try_from(value).map_err(|_| PayloadError::new(format!("{value} is out of range for an int")))?;

        // Like Java's decoder, reject an encoding longer than 5 bytes, even if the value fits in an int.
        if remaining_bytes - self.0.len() > 5 {
            Err(PayloadError::new("an int is longer than 5 bytes"))
        } else {
            Ok(value)
        }
    }

    /// Reads the index of one of `count` symbols or branches.
    fn index(&mut self, keyword: &str, count: usize) -> Result<usize, PayloadError> {
        let index = self.int()?;
        let invalid = || PayloadError::new(format!("the {keyword} index {index} is out of range 0..{count}"));
        usize::try_from(index).ok().filter(|index| *index < count).ok_or_else(invalid)
    }

    fn length(&mut self) -> Result<usize, PayloadError> {
        let length = self.long()?;
        usize::try_from(length).map_err(|_| PayloadError::new(format!("the length {length} is invalid")))
    }

    fn string(&mut self) -> Result<&'a str, PayloadError> {
        std::str::from_utf8(self.bytes()?).map_err(|_| PayloadError::new("a string is not valid UTF-8"))
    }

    fn bytes(&mut self) -> Result<&'a [u8], PayloadError> {
        let length = self.length()?;
        self.take(length)
    }

    fn take(&mut self, size: usize) -> Result<&'a [u8], PayloadError> {
        let (bytes, rest) = self.0.split_at_checked(size).ok_or_else(|| self.truncated(size))?;
        self.0 = rest;
        Ok(bytes)
    }

    fn chunk<const N: usize>(&mut self) -> Result<[u8; N], PayloadError> {
        let (bytes, rest) = self.0.split_first_chunk::<N>().ok_or_else(|| self.truncated(N))?;
        self.0 = rest;
        Ok(*bytes)
    }

    fn truncated(&self, size: usize) -> PayloadError {
        PayloadError::new(format!("the value needs {size} bytes, but only {} remain", self.0.len()))
    }
}
