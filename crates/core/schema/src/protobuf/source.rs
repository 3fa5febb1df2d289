//! Parses untrusted text with `protox-parse`, and loads its imports.
//!
//! The parser limits messages and groups to 31 levels and does not recurse into option values. This module guards
//! against the inputs for which its stack or memory use is not bounded.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ottla_collections::{OrdMap, OrdSet};
use prost_types::FileDescriptorProto;

use super::model::Model;
use super::options::Order;
use super::print;
use super::{builtin, custom_options, descriptor, lexer};
use crate::limits::{MAX_SCHEMA_BYTES, excerpt};
use crate::{Budget, Reference, SchemaError, TooComplex};

/// The name of a schema's own file, as in Confluent's registry.
const FILE_NAME: &str = "default";
/// The number of `FileDescriptorProto.syntax`, which identifies that statement in the source info.
const SYNTAX_FIELD: i32 = 12;
/// Limits the name of an extended message, because the parser copies it into each extension.
const MAX_EXTENDEE_BYTES: usize = 256;
/// Limits the option bytes that the parser copies from an `extensions` statement into each of its ranges.
const MAX_COPIED_OPTION_BYTES: u64 = 1 << 18;

/// Parses `.proto` text or a descriptor in base64. Type names and options are as written, and `syntax` is `None` only
/// if the text has no such statement. A descriptor lacks its custom options: see [`with_custom_options`].
///
/// # Errors
/// The text is malformed or exceeds a limit.
pub(super) fn parse(text: &str) -> Result<FileDescriptorProto, SchemaError> {
    let Some(mut file) = parse_descriptor(text)? else { return parse_text(text) };
    custom_options::decode(&mut file, &Model::default())?;

    // Print the descriptor and parse the result, so that both input forms get the same checks and the stored text is
    // known to parse.
    parse_text(&print::file(&file, Order::AsWritten, MAX_SCHEMA_BYTES)?)
}

/// Returns the `.proto` text of a descriptor in base64, if it has custom options that `model` declares.
///
/// # Errors
/// An option does not match its declaration, or the text exceeds a limit.
pub(super) fn with_custom_options(text: &str, model: &Model) -> Result<Option<String>, SchemaError> {
    let Some(mut file) = parse_descriptor(text)? else { return Ok(None) };
    if !custom_options::decode(&mut file, model)? {
        return Ok(None);
    }
    print::file(&file, Order::AsWritten, MAX_SCHEMA_BYTES).map(Some)
}

/// Returns `root` followed by its transitive imports, and then by the references in `unimported`. An import that is
/// neither referenced nor built in is skipped, because it is an error only if one of its types is used.
///
/// # Errors
/// An imported reference is malformed.
pub(super) fn with_imports(
    root: FileDescriptorProto,
    references: &[Reference<'_>],
    unimported: &[String],
) -> Result<Vec<FileDescriptorProto>, SchemaError> {
    let texts: OrdMap<_, _> = references.iter().map(|reference| (reference.name, reference.text)).collect();
    let mut pending = [unimported, &root.dependency].concat();

    let mut files = vec![root];
    let mut seen = OrdSet::new();
    while let Some(name) = pending.pop() {
        if !seen.insert(name.clone()) {
            continue;
        }

        let in_import = |error: SchemaError| SchemaError::new(format!("in the import {}: {error}", excerpt(&name)));
        let referenced = texts.get(name.as_str()).map(|text| parse(text)).transpose().map_err(in_import)?;
        if let Some(file) = referenced.or_else(|| builtin::file(&name)) {
            pending.extend(file.dependency.iter().cloned());
            files.push(FileDescriptorProto { name: Some(name), ..file });
        }
    }

    Ok(files)
}

/// `.proto` text cannot be mistaken for base64, because every declaration contains a `;` or a `{`.
fn parse_descriptor(text: &str) -> Result<Option<FileDescriptorProto>, SchemaError> {
    match STANDARD.decode(text.trim()) {
        Ok(bytes) if !bytes.is_empty() => descriptor::parse(&bytes).map(Some),
        Ok(_) | Err(_) => Ok(None),
    }
}

fn parse_text(text: &str) -> Result<FileDescriptorProto, SchemaError> {
    if lexer::tokens(text).next() == Some("edition") {
        return Err(SchemaError::new("Protobuf editions are not supported; use the syntax proto2 or proto3"));
    }

    check_copies(text)?;

    let text = simplify(text)?;
    let mut file = protox_parse::parse(FILE_NAME, &text).map_err(|error| {
        let offset = error.span().map_or(text.len(), |span| span.start);
        let line = 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count();
        SchemaError::new(format!("line {line}: {}", excerpt(&error.to_string())))
    })?;

    let locations = file.source_code_info.take().unwrap_or_default().location;
    if file.syntax.is_none() && locations.iter().any(|location| location.path == [SYNTAX_FIELD]) {
        file.syntax = Some("proto2".to_owned());
    }

    Ok(file)
}

/// Removes comments and escapes non-ASCII text, but keeps line numbers. This prevents a stack overflow: in an
/// unoptimized build, the parser's generated lexer can use a stack frame for each multi-byte character of a token.
fn simplify(text: &str) -> Result<String, SchemaError> {
    let mut simple = String::with_capacity(text.len());
    // A byte order mark is part of the language, and arrives in requests and in the records of other registries.
    for piece in lexer::pieces(text.strip_prefix('\u{feff}').unwrap_or(text)) {
        if lexer::is_blank(piece) {
            simple.push(' ');
            simple.extend(piece.matches('\n'));
        } else if piece.starts_with("/*") {
            return Err(SchemaError::new("a comment is not terminated"));
        } else if lexer::is_string(piece) && !piece.is_ascii() {
            for byte in piece.bytes() {
                if byte.is_ascii() {
                    simple.push(char::from(byte));
                } else {
                    simple.extend(byte.escape_ascii().map(char::from));
                }
            }
        } else {
            simple.push_str(piece);
        }
    }

    Ok(simple)
}

/// Rejects the statements that the parser would expand quadratically.
fn check_copies(text: &str) -> Result<(), TooComplex> {
    let mut budget = Budget::new(MAX_COPIED_OPTION_BYTES);
    let mut tokens = lexer::tokens(text).peekable();
    while let Some(token) = tokens.next() {
        if token == "extensions" && tokens.peek().is_some_and(|next| next.starts_with(|c: char| c.is_ascii_digit())) {
            budget.spend(copied_option_bytes(&mut tokens))?;
        } else if token == "extend" || token.starts_with("extend.") {
            let name = std::iter::from_fn(|| tokens.next_if(|next| lexer::is_word(next)));
            if token.len() + name.map(str::len).sum::<usize>() > MAX_EXTENDEE_BYTES {
                return Err(TooComplex);
            }
        }
    }

    Ok(())
}

/// Consumes the rest of an `extensions` statement, and returns the size of the additional copies of its options.
fn copied_option_bytes<'a>(tokens: &mut impl Iterator<Item = &'a str>) -> usize {
    let mut copies = 0_usize;
    let mut option_bytes = 0_usize;
    let mut depth = 0_usize;
    for token in tokens {
        match token {
            ";" | "}" if depth == 0 => break,
            "{" => depth += 1,
            "}" => depth -= 1,
            "," if option_bytes == 0 => copies += 1,
            _ => {}
        }

        if option_bytes > 0 || token == "[" {
            option_bytes += token.len();
        }
    }

    copies.saturating_mul(option_bytes)
}
