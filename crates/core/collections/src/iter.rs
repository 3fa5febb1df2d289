//! The iterators of [`OrdMap`](crate::OrdMap) and [`OrdSet`](crate::OrdSet), in ascending order of the keys.

use alloc::vec::{self, Vec};
use core::slice;

use crate::chunks::Position;

/// The entries of a run of chunks, of which the first and the last may be partial.
///
/// `Flatten` and `Chain` would do the same, with several times the code.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entries<Chunk, Chunks> {
    front: Chunk,
    middle: Chunks,
    back: Chunk,
}

pub(crate) type Shared<'a, K, V> = Entries<slice::Iter<'a, (K, V)>, slice::Iter<'a, Vec<(K, V)>>>;
pub(crate) type Exclusive<'a, K, V> = Entries<slice::IterMut<'a, (K, V)>, slice::IterMut<'a, Vec<(K, V)>>>;
pub(crate) type Owned<K, V> = Entries<vec::IntoIter<(K, V)>, vec::IntoIter<Vec<(K, V)>>>;

impl<Chunk, Chunks> Entries<Chunk, Chunks>
where
    Chunk: DoubleEndedIterator + ExactSizeIterator + Default,
    Chunks: DoubleEndedIterator<Item: IntoIterator<IntoIter = Chunk>> + ExactSizeIterator,
{
    pub(crate) fn all(mut chunks: Chunks) -> Self {
        let front = chunks.next().map(IntoIterator::into_iter).unwrap_or_default();
        Self { front, middle: chunks, back: Chunk::default() }
    }

    fn next(&mut self) -> Option<Chunk::Item> {
        if self.front.len() == 0 {
            let Some(chunk) = self.middle.next() else { return self.back.next() };
            self.front = chunk.into_iter();
        }
        self.front.next()
    }

    fn next_back(&mut self) -> Option<Chunk::Item> {
        if self.back.len() == 0 {
            let Some(chunk) = self.middle.next_back() else { return self.front.next_back() };
            self.back = chunk.into_iter();
        }
        self.back.next_back()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let known = self.front.len() + self.back.len();
        (known, (self.middle.len() == 0).then_some(known))
    }
}

impl<'a, K, V> Shared<'a, K, V> {
    pub(crate) fn between(chunks: &'a [Vec<(K, V)>], (start, end): (Position, Position)) -> Self {
        match &chunks[start.chunk..=end.chunk] {
            [first, middle @ .., last] => {
                Self { front: first[start.index..].iter(), middle: middle.iter(), back: last[..end.index].iter() }
            }
            only => Self { front: only[0][start.index..end.index].iter(), ..Self::default() },
        }
    }
}

impl<'a, K, V> Exclusive<'a, K, V> {
    pub(crate) fn between(chunks: &'a mut [Vec<(K, V)>], (start, end): (Position, Position)) -> Self {
        match &mut chunks[start.chunk..=end.chunk] {
            [first, middle @ .., last] => Self {
                front: first[start.index..].iter_mut(),
                middle: middle.iter_mut(),
                back: last[..end.index].iter_mut(),
            },
            only => Self { front: only[0][start.index..end.index].iter_mut(), ..Self::default() },
        }
    }
}

/// Defines an iterator over a part of each entry.
macro_rules! iterator {
    ($doc:literal, $name:ident $(<$a:lifetime>)?, $entries:ident, $item:ty, |$entry:pat_param| $part:expr) => {
        #[doc = $doc]
        #[must_use = "iterators are lazy"]
        pub struct $name<$($a,)? K, V>(pub(crate) $entries<$($a,)? K, V>);

        impl<$($a,)? K, V> Iterator for $name<$($a,)? K, V> {
            type Item = $item;

            fn next(&mut self) -> Option<$item> {
                let $entry = self.0.next()?;
                Some($part)
            }

            fn size_hint(&self) -> (usize, Option<usize>) {
                self.0.size_hint()
            }

            fn last(mut self) -> Option<$item> {
                self.next_back()
            }
        }

        impl<$($a,)? K, V> DoubleEndedIterator for $name<$($a,)? K, V> {
            fn next_back(&mut self) -> Option<$item> {
                let $entry = self.0.next_back()?;
                Some($part)
            }
        }
    };
}

iterator!("Borrowed entries.", Iter<'a>, Shared, (&'a K, &'a V), |(key, value)| (key, value));
iterator!("Borrowed keys.", Keys<'a>, Shared, &'a K, |(key, _)| key);
iterator!("Borrowed values.", Values<'a>, Shared, &'a V, |(_, value)| value);
iterator!("Entries with mutable values.", IterMut<'a>, Exclusive, (&'a K, &'a mut V), |(key, value)| (key, value));
iterator!("Mutable values.", ValuesMut<'a>, Exclusive, &'a mut V, |(_, value)| value);
iterator!("Owned entries.", IntoIter, Owned, (K, V), |entry| entry);
iterator!("Owned keys.", IntoKeys, Owned, K, |(key, _)| key);
iterator!("Owned values.", IntoValues, Owned, V, |(_, value)| value);

// Derived implementations would require keys and values that can be cloned.
macro_rules! cloneable {
    ($($name:ident),*) => {$(
        impl<K, V> Clone for $name<'_, K, V> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }
    )*};
}

cloneable!(Iter, Keys, Values);
