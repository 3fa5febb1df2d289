import type { Id } from "../contract";
import { GLOSSARY } from "./definitions";
import type { GlossaryTerm } from "./terms";

export { GLOSSARY, type GlossaryTerm };
export const GLOSSARY_TERMS = Object.keys(GLOSSARY) as GlossaryTerm[];

/** Returns the terms that match `query`. Name matches come first, then synonym matches, then definition matches. */
export function searchGlossary(query: string): GlossaryTerm[] {
  const mentions = (texts: string[] = []) => texts.some((text) => text.toLowerCase().includes(query.toLowerCase()));
  const byName = GLOSSARY_TERMS.filter((term) => mentions([term]));
  const bySynonym = GLOSSARY_TERMS.filter((term) => mentions(GLOSSARY[term].also));
  const byMeaning = GLOSSARY_TERMS.filter((term) => mentions([GLOSSARY[term].meaning]));
  const exact = byName.filter((term) => term.length === query.length);
  return [...new Set([...exact, ...byName, ...bySynonym, ...byMeaning])];
}

/** Returns an id for a term, so that the term can be selected in the same way as an entity. */
export const termId = (word: GlossaryTerm): Id => `word:${word}`;
export const termOf = (id?: Id | null) => GLOSSARY_TERMS.find((word) => termId(word) === id);
