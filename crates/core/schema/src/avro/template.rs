//! Builds a value with a placeholder for every field.

use super::tree::{Kind, Primitive, Tree, TypeId, Union};
use super::union::needs_wrapper;
use crate::json::Json;
use crate::limits::descend;
use crate::{Budget, PayloadError, TooComplex};

pub(super) fn template(tree: &Tree, budget: &mut Budget) -> Result<Json, PayloadError> {
    let template = Builder { tree, budget, path: Vec::new() }.value(tree.root)?;
    template.ok_or_else(|| PayloadError::new("the schema has no finite value"))
}

struct Builder<'a> {
    tree: &'a Tree,
    budget: &'a mut Budget,
    /// The types of the values that contain the current one.
    path: Vec<TypeId>,
}

impl Builder<'_> {
    /// Returns `None` if the value would have to contain a value of an enclosing type.
    fn value(&mut self, id: TypeId) -> Result<Option<Json>, TooComplex> {
        if self.path.contains(&id) {
            return Ok(None);
        }

        descend(self.path.len())?;
        self.path.push(id);

        let value = self.tree[id].logical.map_or_else(|| self.stored(id), |it| Ok(Some(it.example())))?;
        self.path.pop();
        self.budget.spend(1 + value.as_ref().and_then(Json::as_str).map_or(0, str::len))?;
        Ok(value)
    }

    fn stored(&mut self, id: TypeId) -> Result<Option<Json>, TooComplex> {
        Ok(Some(match &self.tree[id].kind {
            Kind::Primitive(Primitive::Null) => Json::Null,
            Kind::Primitive(Primitive::Boolean) => Json::Bool(false),
            Kind::Primitive(Primitive::Int | Primitive::Long) => Json::Number("0".to_owned()),
            Kind::Primitive(Primitive::Float | Primitive::Double) => Json::Number("0.0".to_owned()),
            Kind::Primitive(Primitive::Bytes | Primitive::String) => Json::String(String::new()),
            Kind::Fixed(size) => self.budget.spend(*size).map(|()| Json::from_code_points(&vec![0; *size]))?,
            Kind::Enum(it) => return Ok(it.symbols.first().cloned().map(Json::String)),
            Kind::Array(item) => Json::Array(self.value(*item)?.into_iter().collect()),
            Kind::Map(item) => Json::Object(self.value(*item)?.map(|it| ("key".to_owned(), it)).into_iter().collect()),
            Kind::Union(union) => return self.branch(union),
            Kind::Record(record) => {
                let mut members = Vec::new();
                for field in &record.fields {
                    self.budget.spend(field.name.len())?;
                    let Some(value) = self.value(field.type_id)? else { return Ok(None) };
                    members.push((field.name.clone(), value));
                }
                Json::Object(members)
            }
        }))
    }

    /// Prefers a branch other than null, because it shows more of the schema.
    fn branch(&mut self, union: &Union) -> Result<Option<Json>, TooComplex> {
        let mut fallback = None;
        for (position, id) in union.branches.iter().enumerate() {
            match self.value(*id)? {
                None => {}
                Some(Json::Null) => fallback = Some(Json::Null),
                Some(value) if needs_wrapper(self.tree, union, position, &value, self.budget)? => {
                    return Ok(Some(Json::Object(vec![(self.tree[*id].branch_name().to_string(), value)])));
                }
                plain => return Ok(plain),
            }
        }

        Ok(fallback)
    }
}
