//! The words of a search, and how they match a text.

use rust_stemmers::{Algorithm, Stemmer};

/// Further terms are ignored, which bounds the cost of a search.
const MAX_TERMS: usize = 16;
/// The words of a question that say nothing about its subject.
const FILLERS: [&str; 24] = [
    "a", "an", "and", "are", "can", "do", "does", "for", "from", "how", "i", "in", "is", "it", "my", "of", "on", "or",
    "the", "to", "what", "when", "why", "with",
];

/// What stands between two spaces of a query. A name such as `min.insync.replicas` is one term with several words,
/// which must occur in a row.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Term {
    /// The stems of the words, for each way to write the term.
    spellings: Vec<Vec<String>>,
}

impl Term {
    /// Splits a query into its terms.
    pub(crate) fn all_in(query: &str) -> Vec<Self> {
        let is_filler = |typed: &&str| words(typed).iter().all(|word| FILLERS.contains(&&*word.to_lowercase()));
        let has_subject = !query.split_whitespace().all(|typed| is_filler(&typed));

        let typed = query.split_whitespace().filter(|typed| !words(typed).is_empty());
        typed.filter(|typed| !has_subject || !is_filler(typed)).take(MAX_TERMS).map(Self::new).collect()
    }

    fn new(typed: &str) -> Self {
        let typed = words(typed);
        let typed = if let [owner, "s"] = typed[..] { vec![owner] } else { typed };
        let mut spellings = vec![typed.iter().map(|word| stem(word)).collect()];

        // Java reports the error NOT_ENOUGH_REPLICAS as org.apache.kafka.common.errors.NotEnoughReplicasException.
        if let Some(class) = typed.last()
            && let Some(error) = class.strip_suffix("Exception").filter(|error| !error.is_empty())
        {
            spellings.extend([vec![stem(class)], split_at_capitals(error).into_iter().map(stem).collect()]);
        }
        Self { spellings }
    }

    /// Returns how often the term occurs among the [`words`] of a text.
    pub(crate) fn count_in(&self, text: &[&str]) -> usize {
        let count = |stems: &Vec<String>| {
            let is_match = |run: &&[&str]| run.iter().zip(stems).all(|(word, stem)| has_stem(word, stem));
            text.windows(stems.len()).filter(is_match).count()
        };
        self.spellings.iter().map(count).max().unwrap_or(0)
    }
}

pub(crate) fn words(text: &str) -> Vec<&str> {
    text.split(|character: char| !character.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

fn has_stem(word: &str, wanted: &str) -> bool {
    // Stemming changes only the end of a word, so this spares it for nearly all words of the manual.
    let start = &wanted.as_bytes()[..wanted.len().saturating_sub(1).clamp(1, 4)];
    let may_match =
        !start.is_ascii() || word.as_bytes().get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
    may_match && stem(word) == wanted
}

fn stem(word: &str) -> String {
    Stemmer::create(Algorithm::English).stem(&word.to_lowercase()).into_owned()
}

fn split_at_capitals(name: &str) -> Vec<&str> {
    let starts = name.match_indices(char::is_uppercase).map(|(start, _)| start).filter(|start| *start > 0);
    let bounds = Vec::from_iter([0].into_iter().chain(starts).chain([name.len()]));
    bounds.array_windows().map(|&[start, end]| &name[start..end]).collect()
}
