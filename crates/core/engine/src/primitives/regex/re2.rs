//! Translates patterns from RE2/J syntax to the syntax of the `regex` crate.
//!
//! Both syntaxes derive from RE2, but they differ in constructs that clients occasionally use: quoting (`\Q…\E`),
//! Unicode classes (`\p{Greek}`), and which characters are operators inside brackets. Topic names contain only ASCII
//! letters, digits, `.`, `_` and `-`. So a Unicode class is replaced by the topic name characters that it contains, and
//! no Unicode tables are needed. Syntax that only the crate supports (`a**`, the `x` flag) is accepted.

use alloc::format;
use alloc::string::String;
use core::iter::Peekable;
use core::str::Chars;

/// Matches any byte.
const ANY: &str = r"\x00-\xFF";

/// The Unicode classes that can match part of a topic name. Each is paired with the topic name characters that it
/// contains.
const CLASSES: [(&str, &str); 12] = [
    ("Any", ANY),
    ("Common", r"0-9._\-"),
    ("L", "A-Za-z"),
    ("Latin", "A-Za-z"),
    ("Ll", "a-z"),
    ("Lu", "A-Z"),
    ("N", "0-9"),
    ("Nd", "0-9"),
    ("P", r"._\-"),
    ("Pc", "_"),
    ("Pd", r"\-"),
    ("Po", "."),
];

/// The other Unicode classes in RE2/J 1.8: general categories, then scripts.
const OTHER_CLASSES: &str = "
    C Cc Cf Co Cs Lm Lo Lt M Mc Me Mn Nl No Pe Pf Pi Ps S Sc Sk Sm So Z Zl Zp Zs
    Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid Canadian_Aboriginal Carian Cham Cherokee Coptic
    Cuneiform Cypriot Cyrillic Deseret Devanagari Egyptian_Hieroglyphs Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul
    Hanunoo Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li
    Kharoshthi Khmer Lao Lepcha Limbu Linear_B Lisu Lycian Lydian Malayalam Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki
    Old_Italic Old_Persian Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian Sinhala
    Sundanese Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai Tibetan Tifinagh Ugaritic Unknown Vai Yi";

/// The POSIX class names allowed inside brackets, as in `[[:alpha:]]`.
const POSIX_CLASSES: &str = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit";

/// Translates a pattern for the `regex` crate. The result is not validated.
///
/// # Errors
///
/// Returns a message if the pattern has an unknown class, an invalid range or a backreference.
pub(super) fn translate(pattern: &str) -> Result<String, String> {
    let mut out = String::with_capacity(pattern.len());
    let mut rest = pattern.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' if rest.next_if_eq(&'Q').is_some() => quoted(&mut rest, &mut out),
            '\\' => {
                escape(&mut rest, &mut out)?;
            }
            '[' => brackets(&mut rest, &mut out)?,
            '{' if !begins_repetition(rest.clone()) => literal(c, &mut out),
            c => out.push(c),
        }
    }

    Ok(out)
}

/// Returns whether the text after a `{` completes a repetition such as `{2}`, `{2,}` or `{2,3}`. Otherwise the brace is
/// a literal.
fn begins_repetition(mut rest: Peekable<Chars<'_>>) -> bool {
    let mut number = || {
        let mut digits = 0;
        while rest.next_if(char::is_ascii_digit).is_some() {
            digits += 1;
        }
        (digits, rest.next())
    };

    match number() {
        (0, _) => false,
        (_, Some(',')) => number().1 == Some('}'),
        (_, end) => end == Some('}'),
    }
}

/// Copies the text after `\Q` as literals, up to `\E` or the end of the pattern.
fn quoted(rest: &mut Peekable<Chars<'_>>, out: &mut String) {
    while let Some(c) = rest.next() {
        if c == '\\' && rest.next_if_eq(&'E').is_some() {
            return;
        }
        literal(c, out);
    }
}

fn literal(c: char, out: &mut String) {
    // Do not escape `<` or `>`, because `\<` and `\>` are word boundary assertions.
    if c.is_ascii_punctuation() && !['<', '>'].contains(&c) {
        out.push('\\');
    }
    out.push(c);
}

/// What an escape or an element inside brackets denotes.
#[derive(Debug, PartialEq, Eq)]
enum Item {
    Character,
    Class,
}

/// Translates the escape sequence after a backslash.
fn escape(rest: &mut Peekable<Chars<'_>>, out: &mut String) -> Result<Item, String> {
    match rest.next() {
        Some(sign @ ('p' | 'P')) => {
            unicode_class(sign == 'P', rest, out)?;
            return Ok(Item::Class);
        }
        // `\1` to `\7` are backreferences, unless another octal digit follows and makes them octal escapes.
        Some(c @ '1'..='7') if !rest.peek().is_some_and(|next| ('0'..='7').contains(next)) => {
            return Err(format!("backreference `\\{c}` is not supported by RE2"));
        }
        Some('x') if rest.next_if_eq(&'{').is_some() => {
            out.push_str(r"\x{");
            out.extend(core::iter::from_fn(|| rest.next_if(char::is_ascii_hexdigit)));
            out.extend(rest.next_if_eq(&'}'));
        }
        Some(c) if c.is_ascii_alphanumeric() => {
            out.extend(['\\', c]);
            if matches!(c, 'd' | 'D' | 's' | 'S' | 'w' | 'W') {
                return Ok(Item::Class);
            }
        }
        Some(c) => literal(c, out),
        None => out.push('\\'),
    }

    Ok(Item::Character)
}

/// Translates a Unicode class such as `\pL`, `\p{Greek}` or `\P{^Greek}`.
fn unicode_class(mut is_negated: bool, rest: &mut Peekable<Chars<'_>>, out: &mut String) -> Result<(), String> {
    let name: String = match rest.next() {
        Some('{') => rest.by_ref().take_while(|c| *c != '}').collect(),
        first => first.into_iter().collect(),
    };
    let bare = name.strip_prefix('^').unwrap_or(&name);
    is_negated ^= bare.len() < name.len();

    let characters = match CLASSES.iter().find(|(class, _)| *class == bare) {
        Some((_, characters)) => *characters,
        None if OTHER_CLASSES.split_whitespace().any(|class| class == bare) => {
            // Brackets cannot be empty, so write the empty class as the negation of any byte.
            is_negated = !is_negated;
            ANY
        }
        None => return Err(format!("unknown Unicode class `{bare}`")),
    };

    out.push_str(if is_negated { "[^" } else { "[" });
    out.push_str(characters);
    out.push(']');
    Ok(())
}

/// Translates a bracketed class. In RE2, the only nested brackets are POSIX classes like `[:alpha:]`, and the only
/// operator is `-`.
fn brackets(rest: &mut Peekable<Chars<'_>>, out: &mut String) -> Result<(), String> {
    out.push('[');
    if rest.next_if_eq(&'^').is_some() {
        out.push('^');
    }

    let mut is_first = true;
    while let Some(c) = rest.next() {
        if c == ']' && !is_first {
            out.push(']');
            break;
        }

        is_first = false;
        if item(c, rest, out)? == Item::Class {
            continue;
        }

        let mut lookahead = rest.clone();
        if lookahead.next() == Some('-') && lookahead.peek().is_some_and(|c| *c != ']') {
            *rest = lookahead;
            out.push('-');

            let end = rest.next().map(|c| if c == '\\' { escape(rest, out) } else { Ok(character(c, out)) });
            if end.transpose()? == Some(Item::Class) {
                return Err("a character range cannot end with a class".into());
            }
        }
    }

    Ok(())
}

fn character(c: char, out: &mut String) -> Item {
    literal(c, out);
    Item::Character
}

/// Translates the element inside brackets that starts with `c`.
fn item(c: char, rest: &mut Peekable<Chars<'_>>, out: &mut String) -> Result<Item, String> {
    if c == '\\' {
        return escape(rest, out);
    }

    let mut lookahead = rest.clone();
    if c != '[' || lookahead.next() != Some(':') {
        return Ok(character(c, out));
    }

    let mut name = String::new();
    while let Some(c) = lookahead.next_if(|c| *c == '^' || c.is_ascii_alphanumeric()) {
        name.push(c);
    }

    if lookahead.next() != Some(':') || lookahead.next() != Some(']') {
        return Ok(character(c, out));
    }
    if !POSIX_CLASSES.split_whitespace().any(|known| known == name.strip_prefix('^').unwrap_or(&name)) {
        return Err(format!("unknown character class `[:{name}:]`"));
    }

    *rest = lookahead;
    out.push_str(&format!("[:{name}:]"));
    Ok(Item::Class)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::super::Regex;

    const NAMES: [&str; 6] = ["K", "orders", "Orders-EU", "a.b", "v_2", "42"];

    /// The names that each pattern matches in RE2/J 1.8. `None` means that the pattern is rejected.
    const PATTERNS: [(&str, Option<&str>); 45] = [
        (r"\pL+", Some("K orders")),
        (r"\PL+", Some("42")),
        (r"\p{Lu}\p{Ll}+.*", Some("Orders-EU")),
        (r"(?i)\p{Lu}+", Some("K orders")),
        (r"\p{Latin}+", Some("K orders")),
        (r"\p{Greek}", Some("")),
        (r"\P{Greek}+", Some("K orders Orders-EU a.b v_2 42")),
        (r"\p{^Greek}+", Some("K orders Orders-EU a.b v_2 42")),
        (r"[\p{Greek}k-l]", Some("")),
        (r"[^\p{Latin}]+", Some("42")),
        (r"[\pL.]+", Some("K orders a.b")),
        (r"\p{Nd}+", Some("42")),
        (r"\p{Common}+", Some("42")),
        (r"\w+", Some("K orders v_2 42")),
        (r"[[:word:]]+", Some("K orders v_2 42")),
        (r"[[:^digit:]]+", Some("K orders Orders-EU a.b")),
        (r"(?i)k", Some("K")),
        (r"(?i)ORDERS\z", Some("orders")),
        (r"\Qa.b\E", Some("a.b")),
        (r"\Qa.b", Some("a.b")),
        (r"\\Qa", Some("")),
        (r"[a&&b].*", Some("a.b")),
        (r"[[a].*", Some("a.b")),
        (r"[]a.]+b", Some("a.b")),
        (r"[^]]+", Some("K orders Orders-EU a.b v_2 42")),
        (r"[a-]+.*", Some("a.b")),
        (r"[.--]+", None),
        (r"[\d-z]+", Some("42")),
        (r"a{2", Some("")),
        (r"orders{1}", Some("orders")),
        (r"[\w-]+", Some("K orders Orders-EU v_2 42")),
        (r"\113|\0642", Some("K 42")),
        (r"\x{4b}|[\x{32}-\x{34}]{2}", Some("K 42")),
        (r"\x{4b", None),
        (r"\p{latin}", None),
        (r"\p{Klingon}", None),
        (r"\p", None),
        (r"\pX", None),
        (r"[a-\pL]", None),
        (r"[[:letter:]]", None),
        (r"\C", None),
        (r"\Z", None),
        (r"(?=a)", None),
        (r"(a)\1", None),
        (r"[z-a]", None),
    ];

    #[test]
    fn patterns_match_as_in_re2j() {
        for (pattern, expected) in PATTERNS {
            let regex = Regex::new(pattern).ok();
            let matched =
                regex.map(|mut regex| NAMES.into_iter().filter(move |name| regex.is_match(name) == Some(true)));
            let matched = matched.map(|names| names.collect::<Vec<_>>().join(" "));
            assert_eq!(matched.as_deref(), expected, "{pattern}");
        }
    }
}
