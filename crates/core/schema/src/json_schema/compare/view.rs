//! A simplified view of a schema for comparison: each subschema is one type, one set of values, or one combinator.

use crate::json_schema::model::{Model, Node, NodeId, Type};

/// A subschema, or a subset of its keywords.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    model: &'a Model,
    pub(super) node: &'a Node,
    pub(super) shape: Shape,
}

/// The identity of a [`View`].
pub(super) type ViewKey = (*const Node, Shape);

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Shape {
    Any,
    Never,
    Typed(Type),
    Enum,
    Const,
    Not,
    AllOf,
    AnyOf,
    OneOf,
    /// A list of types, which is an implicit `anyOf`.
    TypeList,
    /// References that have sibling keywords. Their targets form an implicit `allOf`.
    References,
    /// Several of the other shapes in one subschema, which are an implicit `allOf`.
    Parts,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Combinator {
    All,
    Any,
    One,
}

impl<'a> View<'a> {
    pub(super) fn new(model: &'a Model, id: NodeId) -> Self {
        let node = model.node(id);
        let mut parts = parts(node);
        let first = parts.next().unwrap_or(Shape::Any);
        Self { model, node, shape: if parts.next().is_some() { Shape::Parts } else { first } }
    }

    /// Returns the view of another subschema of the same model.
    pub(super) fn child(self, id: NodeId) -> Self {
        Self::new(self.model, id)
    }

    /// Returns the subschema of the first of these keywords that is present.
    pub(super) fn subschema(self, keywords: &[&str]) -> Option<Self> {
        keywords.iter().find_map(|keyword| self.node.subschema(keyword)).map(|id| self.child(id))
    }

    /// Returns whether a subschema has a default, either beside its `$ref` or at the target.
    pub(super) fn has_default(self, id: NodeId) -> bool {
        self.model.nodes[id].has_default || self.model.node(id).has_default
    }

    pub(super) const fn key(self) -> ViewKey {
        (std::ptr::from_ref(self.node), self.shape)
    }

    pub(super) const fn combinator(self) -> Option<Combinator> {
        match self.shape {
            Shape::AllOf | Shape::References | Shape::Parts => Some(Combinator::All),
            Shape::AnyOf | Shape::TypeList => Some(Combinator::Any),
            Shape::OneOf => Some(Combinator::One),
            Shape::Any | Shape::Never | Shape::Typed(_) | Shape::Enum | Shape::Const | Shape::Not => None,
        }
    }

    /// Returns the branches of a combinator. Other shapes have none.
    pub(super) fn branches(self) -> Vec<Self> {
        let children = |ids: &[NodeId]| ids.iter().map(|&id| self.child(id)).collect::<Vec<_>>();
        match self.shape {
            Shape::AllOf => children(&self.node.all_of),
            Shape::AnyOf => children(&self.node.any_of),
            Shape::OneOf => children(&self.node.one_of),
            Shape::References => children(&self.node.references),
            Shape::TypeList => self.node.types.iter().map(|&kind| Self { shape: Shape::Typed(kind), ..self }).collect(),
            Shape::Parts => parts(self.node).map(|shape| Self { shape, ..self }).collect(),
            Shape::Any | Shape::Never | Shape::Typed(_) | Shape::Enum | Shape::Const | Shape::Not => Vec::new(),
        }
    }
}

/// Splits a subschema into shapes. A value must match all of them. Without `type`, the other keywords imply the type.
fn parts(node: &Node) -> impl Iterator<Item = Shape> {
    let types = Type::ALL.into_iter().filter(|&kind| match node.types.as_slice() {
        [] => node.constrains(kind),
        declared => declared == [kind],
    });

    let others = [
        (node.is_false, Shape::Never),
        (node.types.len() > 1, Shape::TypeList),
        (node.enumeration.is_some(), Shape::Enum),
        (node.constant.is_some(), Shape::Const),
        (node.subschema("not").is_some(), Shape::Not),
        (!node.all_of.is_empty(), Shape::AllOf),
        (!node.any_of.is_empty(), Shape::AnyOf),
        (!node.one_of.is_empty(), Shape::OneOf),
        (!node.references.is_empty(), Shape::References),
    ];
    types.map(Shape::Typed).chain(others.into_iter().filter_map(|(is_present, shape)| is_present.then_some(shape)))
}
