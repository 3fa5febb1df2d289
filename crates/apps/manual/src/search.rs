//! Ranks the sections for a query, with BM25 and a bonus for headings.
//!
//! A search reads every page. That takes milliseconds, so there is no index to build or to keep in memory.

use crate::contents::SUMMARY;
use crate::file::File;
use crate::manual::Manual;
use crate::markdown::Section;
use crate::query::{Term, words};

/// What a term scores in a section's heading, and in the title of its page. In the body, it scores at most 1.
const HEADING_SCORE: f64 = 2.0;
const TITLE_SCORE: f64 = 0.5;
/// BM25's `k1` and `b`: how slowly repetitions stop counting, and how much a long section is discounted.
const SATURATION: f64 = 1.2;
const LENGTH_DISCOUNT: f64 = 0.75;
/// The length of a typical section, in words.
const TYPICAL_LENGTH: f64 = 150.0;
/// These pages are for those who work on Ottla, so they come after the pages for its users.
const INTERNAL_DIRECTORIES: [&str; 3] = ["docs/adr/", "docs/format/", "docs/internals/"];
const INTERNAL_WEIGHT: f64 = 0.4;
/// The length of an excerpt, and how much of it comes before the first match, in words.
const EXCERPT_LENGTH: usize = 24;
const EXCERPT_LEAD: usize = 8;

/// A section that matches a query.
#[derive(Debug)]
pub struct Hit {
    /// The name of the page, with the anchor unless this is the page's first section.
    pub address: String,
    /// The title of the page, followed by the section's heading.
    pub title: String,
    /// The passage that matches best, without markup.
    pub excerpt: String,
}

/// Where one term occurs in one section.
#[derive(Debug, Clone, Copy)]
struct Occurrences {
    is_in_heading: bool,
    is_in_title: bool,
    in_body: usize,
}

impl Occurrences {
    const fn is_in_section(self) -> bool {
        self.is_in_heading || self.in_body > 0
    }
}

#[derive(Debug)]
struct Candidate<'a> {
    page: &'a File,
    page_title: String,
    section: Section,
    heading_length: usize,
    body_length: usize,
    /// One for each term of the query.
    terms: Vec<Occurrences>,
}

impl Manual {
    /// Returns at most `limit` sections, the best first. Case and the endings of words do not matter.
    #[must_use]
    pub fn search(&self, query: &str, limit: usize) -> Vec<Hit> {
        let terms = Term::all_in(query);
        let pages = self.files.iter().filter(|file| file.path != SUMMARY);
        let mut candidates = Vec::from_iter(pages.flat_map(|page| Candidate::all_of(page, &terms)));

        let rarities = Vec::from_iter((0..terms.len()).map(|term| rarity(&candidates, term)));
        candidates.retain(|candidate| candidate.terms.iter().any(|term| term.is_in_section()));

        let mut ranked = Vec::from_iter(candidates.into_iter().map(|it| (it.score(&rarities), it)));
        ranked.sort_by(|(a, _), (b, _)| b.total_cmp(a));
        ranked.into_iter().take(limit).map(|(_, candidate)| candidate.into_hit(&terms)).collect()
    }
}

/// Returns the inverse document frequency of the term with this index.
fn rarity(candidates: &[Candidate<'_>], term: usize) -> f64 {
    let matching = candidates.iter().filter(|candidate| candidate.terms[term].is_in_section()).count();
    (candidates.len() as f64 / (matching as f64 + 0.5)).ln_1p()
}

impl<'a> Candidate<'a> {
    fn all_of(page: &'a File, terms: &[Term]) -> Vec<Self> {
        let sections = page.sections();
        let page_title = sections.first().map(|section| section.heading.clone()).unwrap_or_default();
        let title = words(&page_title);

        let candidate = |section: Section| {
            let heading = words(&section.heading);
            let body = words(&section.body);
            let terms = Vec::from_iter(terms.iter().map(|term| Occurrences {
                is_in_heading: term.count_in(&heading) > 0,
                is_in_title: term.count_in(&title) > 0,
                in_body: term.count_in(&body),
            }));

            let heading_length = heading.len();
            let body_length = body.len();
            Self { page, page_title: page_title.clone(), section, heading_length, body_length, terms }
        };
        sections.into_iter().map(candidate).collect()
    }

    fn score(&self, rarities: &[f64]) -> f64 {
        let found = self.terms.iter().zip(rarities).filter(|(term, _)| term.is_in_section() || term.is_in_title);
        let sum: f64 = found.clone().map(|(term, rarity)| rarity * self.term_score(*term)).sum();

        // A section with all of the terms should beat one that has only some of them, even in its heading.
        let coverage = found.map(|(_, rarity)| rarity).sum::<f64>() / rarities.iter().sum::<f64>();
        let is_internal = INTERNAL_DIRECTORIES.iter().any(|directory| self.page.path.starts_with(directory));
        sum * coverage.powi(2) * if is_internal { INTERNAL_WEIGHT } else { 1.0 }
    }

    fn term_score(&self, term: Occurrences) -> f64 {
        let relative_length = 1.0 - LENGTH_DISCOUNT + LENGTH_DISCOUNT * self.body_length as f64 / TYPICAL_LENGTH;
        let in_body = term.in_body as f64 / (term.in_body as f64 + SATURATION * relative_length);

        // Of two headings with the term, the shorter one is more about it.
        let in_heading = if term.is_in_heading { HEADING_SCORE + 0.5 / self.heading_length as f64 } else { 0.0 };
        in_body + in_heading + if term.is_in_title { TITLE_SCORE } else { 0.0 }
    }

    fn into_hit(self, terms: &[Term]) -> Hit {
        let Self { page, page_title, section, .. } = self;
        let excerpt = excerpt(&section.body, terms);

        if section.is_title() {
            Hit { address: page.address(None), title: page_title, excerpt }
        } else {
            let title = format!("{page_title}: {}", section.heading);
            Hit { address: page.address(Some(&section.anchor)), title, excerpt }
        }
    }
}

/// Returns a part of the first line that has the most terms.
fn excerpt(body: &str, terms: &[Term]) -> String {
    let count_terms = |text: &str| {
        let text = words(text);
        terms.iter().filter(|term| term.count_in(&text) > 0).count()
    };
    let lines = body.lines().filter(|line| !line.trim().is_empty());
    let line = lines.rev().max_by_key(|line| count_terms(line)).unwrap_or_default();

    let line = Vec::from_iter(line.trim_end_matches([' ', '|']).split_whitespace());
    let first_match = line.iter().position(|word| count_terms(word) > 0).unwrap_or(0);
    let start = first_match.saturating_sub(EXCERPT_LEAD).min(line.len().saturating_sub(EXCERPT_LENGTH));
    let end = line.len().min(start + EXCERPT_LENGTH);

    let ellipsis = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{}{}", ellipsis(start > 0), line[start..end].join(" "), ellipsis(end < line.len()))
}
