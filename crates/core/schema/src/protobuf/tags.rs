//! Reads and writes the tags in the options `confluent.message_meta` and `confluent.field_meta`.

use prost_types::uninterpreted_option::NamePart;
use prost_types::{DescriptorProto, UninterpretedOption};

use super::options::{self, Order};
use super::syntax;
use crate::SchemaError;
use crate::tags::{EntityType, Tagger};

const TAGS_MEMBER: &str = "tags";

/// Visits the messages of a scope, whose options must be uninterpreted. A path omits the package, and may name a
/// field's oneof.
pub(super) fn visit(messages: &mut [DescriptorProto], scope: &str, tagger: &mut Tagger<'_>) -> Result<(), SchemaError> {
    for message in messages.iter_mut().filter(|message| !syntax::is_map_entry(message)) {
        let path = tagger.path(scope, message.name())?;
        let written = &mut message.options.get_or_insert_default().uninterpreted_option;
        visit_options(written, "confluent.message_meta", &[(EntityType::Record, &path)], tagger)?;

        for field in &mut message.field {
            let oneof = syntax::written_oneof(field).and_then(|index| message.oneof_decl.get(index));
            let parent = oneof.map(|oneof| tagger.path(&path, oneof.name())).transpose()?;
            let short = tagger.path(&path, field.name())?;
            let long = tagger.path(parent.as_ref().unwrap_or(&path), field.name())?;
            let names = [(EntityType::Field, &*short), (EntityType::Field, &*long)];
            let written = &mut field.options.get_or_insert_default().uninterpreted_option;
            visit_options(written, "confluent.field_meta", &names, tagger)?;
        }

        visit(&mut message.nested_type, &path, tagger)?;
    }

    Ok(())
}

/// Visits the entity that has these options. If its tags change, all assignments to the option `meta` become one.
fn visit_options(
    written: &mut Vec<UninterpretedOption>,
    meta: &str,
    names: &[(EntityType, &str)],
    tagger: &mut Tagger<'_>,
) -> Result<(), SchemaError> {
    let is_meta = |option: &UninterpretedOption| match option.name.as_slice() {
        [first] | [first, _] => first.is_extension && first.name_part.trim_start_matches('.') == meta,
        _ => false,
    };

    let mut members = Vec::new();
    for option in written.iter().filter(|option| is_meta(option)) {
        match option.name.get(1) {
            Some(member) => members.push((member.name_part.clone(), options::value(option, Order::AsWritten)?)),
            None => members.extend(options::members(option)),
        }
    }

    let tags = members.iter().filter(|(key, _)| key == TAGS_MEMBER).flat_map(|(_, value)| options::strings(value));
    let Some(tags) = tagger.visit(names, tags.collect()) else { return Ok(()) };
    members.retain(|(key, _)| key != TAGS_MEMBER);

    if !tags.is_empty() {
        let literals: Vec<_> = tags.iter().map(|tag| options::quote(tag.as_bytes())).collect();
        members.push((TAGS_MEMBER.to_owned(), options::list('[', &literals, ']')));
    }

    let position = written.iter().position(is_meta).unwrap_or(written.len());
    written.retain(|option| !is_meta(option));

    if !members.is_empty() {
        let name = vec![NamePart { name_part: meta.to_owned(), is_extension: true }];
        let aggregate_value = Some(members.iter().map(|(key, value)| format!("{key}: {value} ")).collect());
        written.insert(position, UninterpretedOption { name, aggregate_value, ..UninterpretedOption::default() });
    }

    Ok(())
}
