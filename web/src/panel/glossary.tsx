// Selecting a glossary term shows its definition as the narration and highlights the matching shapes in the drawing.

import { useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { moveFocus } from "../controls/menu";
import { revealNarration } from "../shell/narration";
import { GLOSSARY, searchGlossary, termId, termOf, type GlossaryTerm } from "../text/glossary";
import type { Player } from "../simulation/player";
import type { View } from "../simulation/view";
import "./glossary.css";

/**
 * The entity kinds that each term can highlight. A term highlights the elements whose `data-word` matches it. If there
 * are none, it highlights all entities of the first listed kind that appears in the drawing.
 */
const KINDS: Partial<Record<GlossaryTerm, string[]>> = {
  Producer: ["prod"],
  Topic: ["topic", "part"],
  Partition: ["part", "rep"],
  Broker: ["broker", "rep"],
  "Leader and follower": ["rep"],
  "Consumer group": ["group", "cons"],
  "Offset and lag": ["group"],
  Rebalance: ["cons"],
  Consumer: ["cons"],
  Cluster: ["broker"],
  Log: ["rep", "part"],
  Replica: ["rep"],
  Controller: ["ctrl"],
  "Group coordinator": ["coordinator"],
  "Transaction coordinator": ["txn"],
};

function marksOf(word: GlossaryTerm): Element[] {
  // Exclude empty SVG paths, which are in the document but draw nothing.
  const marked = `[data-word="${word}"]:not([d=""])`;
  const selectors = [marked, ...(KINDS[word] ?? []).map((kind) => `[data-id^="${kind}:"]`)];
  return (
    selectors
      .map((selector) => [...document.querySelectorAll(`.stage ${selector}`)])
      .find((marks) => marks.length > 0) ?? []
  );
}

/** The top of the panel while no entity is selected. */
export function Glossary({ player, view }: { player: Player; view: View }) {
  const selected = termOf(player.selected.value);
  const [isDrawn, setDrawn] = useState(true);
  useEffect(() => {
    const marks = selected ? marksOf(selected) : [];
    setDrawn(!selected || marks.length > 0);
    marks.forEach((mark) => mark.setAttribute("data-term-match", ""));
    return () => marks.forEach((mark) => mark.removeAttribute("data-term-match"));
  });
  // Deselect the term as soon as the position in the run changes.
  useLayoutEffect(
    () => () => void (termOf(player.selected.value) && (player.selected.value = null)),
    [view.t_us, view.seq],
  );
  const select = async (word: GlossaryTerm) => {
    player.pause();
    // Wait for the last playback tick to render. That tick changes the position, which would deselect the term.
    await player.query(() => new Promise(requestAnimationFrame));
    player.selected.value = termId(word);
    revealNarration();
  };
  const entry = selected && GLOSSARY[selected];
  return (
    <div class={entry ? "hint term" : "hint"}>
      {entry ? (
        <p>
          {isDrawn ? "It is highlighted." : "Not highlighted here."}{" "}
          <a class="link" href={`learn/${entry.chapter}`}>
            Read more
          </a>
        </p>
      ) : (
        <p>Select any component.</p>
      )}
      <TermMenu selected={selected} onSelect={select} />
      {entry?.note && <p>{entry.note}</p>}
      {entry?.also && <p>Related: {entry.also.join(", ")}.</p>}
    </div>
  );
}

/** A menu of all terms. It has a search field, because the list is several screens long. */
function TermMenu({ selected, onSelect }: { selected?: GlossaryTerm; onSelect(term: GlossaryTerm): void }) {
  const id = useId();
  const popover = useRef<HTMLDivElement>(null);
  /** `null` while the menu is closed. */
  const [query, setQuery] = useState<string | null>(null);
  const terms = query === null ? [] : searchGlossary(query.trim());
  const choose = (term?: GlossaryTerm) => {
    if (!term) return;
    popover.current?.hidePopover();
    onSelect(term);
  };
  return (
    <>
      <button type="button" class="quiet" popovertarget={id} aria-haspopup="dialog">
        Glossary
      </button>
      <div
        ref={popover}
        id={id}
        class="menu glossary"
        popover="auto"
        role="dialog"
        aria-label="Glossary"
        onToggle={({ newState }) => setQuery((query) => (newState === "open" ? (query ?? "") : null))}
        onKeyDown={moveFocus}
      >
        <div>
          <input
            class="field"
            aria-label="Search the glossary"
            placeholder="Search, for example: ISR"
            autofocus
            value={query ?? ""}
            onInput={(event) => setQuery(event.currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key !== "Enter") return;
              // Closing the menu focuses its button. Stop this key press from activating the button and reopening the
              // menu.
              event.preventDefault();
              choose(terms[0]);
            }}
          />
        </div>
        {terms.length === 0 ? (
          <p>No term matches.</p>
        ) : (
          <div role="menu" aria-label="Terms">
            {terms.map((term) => (
              <button
                key={term}
                type="button"
                role="menuitemradio"
                aria-checked={term === selected}
                onClick={() => choose(term)}
              >
                <span>{term}</span> <small>{GLOSSARY[term].meaning}</small>
              </button>
            ))}
          </div>
        )}
      </div>
    </>
  );
}
