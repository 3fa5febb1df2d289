//! Exact decimal numbers.

use num_bigint::{BigInt, Sign};
use prost::encoding::{decode_varint, encode_varint};

use crate::json::Json;

/// Bounds the digits and the scale, because conversions take quadratic time. PostgreSQL's `numeric` has this limit.
const MAX_DIGITS: u32 = 1_000;
/// JSON parsers reject numbers that overflow a double.
const MAX_INTEGER_DIGITS: i64 = 308;

/// The number `unscaled / 10^scale`.
#[derive(Debug)]
pub(super) struct Decimal {
    unscaled: BigInt,
    pub(super) scale: i32,
}

impl Decimal {
    /// Reads the unscaled integer in big-endian two's complement.
    pub(super) fn from_bytes(bytes: &[u8], scale: i32) -> Option<Self> {
        Self::new(BigInt::from_signed_bytes_be(bytes), scale)
    }

    /// Reads Avro's `big-decimal`.
    pub(super) fn from_avro(mut bytes: &[u8]) -> Option<Self> {
        let length = decode_varint(&mut bytes).ok().filter(|zigzag| zigzag % 2 == 0)? / 2;
        let (unscaled, mut rest) = bytes.split_at_checked(length.try_into().ok()?)?;
        let zigzag = u32::try_from(decode_varint(&mut rest).ok()?).ok()?;

        if !rest.is_empty() {
            return None;
        }
        Self::from_bytes(unscaled, (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }

    /// Parses a number, which may be quoted. The scale is that of the text, so `1.50` has the scale 2.
    pub(super) fn parse(value: &Json) -> Option<Self> {
        let (Json::Number(text) | Json::String(text)) = value else { return None };
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let mut digits = whole.strip_prefix(['-', '+']).unwrap_or(whole).bytes().chain(fraction.bytes());
        if mantissa.len() > 2 * MAX_DIGITS as usize || !digits.all(|byte| byte.is_ascii_digit()) {
            return None;
        }

        let scale = i32::try_from(fraction.len()).ok()?.checked_sub(exponent.parse().ok()?)?;
        Self::new(format!("{whole}{fraction}").parse().ok()?, scale)
    }

    fn new(unscaled: BigInt, scale: i32) -> Option<Self> {
        // A digit takes less than 4 bits. Check the bits first, because counting digits is slow.
        let is_small = unscaled.bits() <= u64::from(4 * MAX_DIGITS) && scale.unsigned_abs() <= MAX_DIGITS;
        is_small.then_some(Self { unscaled, scale }).filter(|it| it.fits(Some(MAX_DIGITS)))
    }

    /// Returns the same number with another scale, unless that needs rounding.
    pub(super) fn rescale(self, scale: i32) -> Option<Self> {
        let shift = scale.abs_diff(self.scale);
        if shift > 2 * MAX_DIGITS {
            return None;
        }

        let factor = BigInt::from(10).pow(shift);
        if scale >= self.scale {
            return Self::new(self.unscaled * factor, scale);
        }

        Self::new(&self.unscaled / &factor, scale).filter(|it| &it.unscaled * factor == self.unscaled)
    }

    /// Returns the number of digits of the unscaled integer.
    pub(super) fn precision(&self) -> usize {
        self.unscaled.magnitude().to_string().len()
    }

    pub(super) fn fits(&self, precision: Option<u32>) -> bool {
        precision.is_none_or(|limit| self.precision() <= limit as usize)
    }

    /// Returns a number from which [`Self::parse`] recovers the scale.
    pub(super) fn to_json(&self) -> Option<Json> {
        let digits = self.unscaled.magnitude().to_string();
        if i64::try_from(digits.len()).ok()? - i64::from(self.scale) > MAX_INTEGER_DIGITS {
            return None;
        }

        let sign = if self.unscaled.sign() == Sign::Minus { "-" } else { "" };
        Some(Json::Number(match usize::try_from(self.scale) {
            Ok(0) => format!("{sign}{digits}"),
            Ok(scale) => {
                let padded = format!("{digits:0>width$}", width = scale + 1);
                let (whole, fraction) = padded.split_at(padded.len() - scale);
                format!("{sign}{whole}.{fraction}")
            }
            Err(_) => format!("{sign}{digits}E+{}", -self.scale),
        }))
    }

    /// Returns the unscaled integer in `size_bytes` if it fits, and by default in as few bytes as possible.
    pub(super) fn to_bytes(&self, size_bytes: Option<usize>) -> Option<Vec<u8>> {
        let bytes = self.unscaled.to_signed_bytes_be();
        let padding = size_bytes.unwrap_or(bytes.len()).checked_sub(bytes.len())?;
        Some([vec![if self.unscaled.sign() == Sign::Minus { 0xff } else { 0 }; padding], bytes].concat())
    }

    /// Writes Avro's `big-decimal`.
    pub(super) fn to_avro(&self) -> Option<Vec<u8>> {
        let unscaled = self.to_bytes(None)?;
        let mut bytes = Vec::new();
        encode_varint((unscaled.len() as u64) << 1, &mut bytes);
        bytes.extend(unscaled);
        encode_varint(((self.scale << 1) ^ (self.scale >> 31)).cast_unsigned().into(), &mut bytes);
        Some(bytes)
    }
}
