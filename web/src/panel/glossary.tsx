// Selecting a glossary term shows its definition as the narration and highlights the matching shapes in the drawing.

import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { Menu } from "../controls/menu";
import { revealNarration } from "../shell/narration";
import { GLOSSARY, termId, termOf, GLOSSARY_TERMS, type GlossaryTerm } from "../text/glossary";
import type { Player } from "../simulation/player";
import type { View } from "../simulation/view";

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
};

function marksOf(word: GlossaryTerm): Element[] {
  const selectors = [`[data-word="${word}"]`, ...(KINDS[word] ?? []).map((kind) => `[data-id^="${kind}:"]`)];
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
  const pick = async (word: GlossaryTerm) => {
    player.pause();
    // Wait for the last playback tick to render. It changes the position, which would deselect the term.
    await player.query(() => new Promise(requestAnimationFrame));
    player.selected.value = termId(word);
    revealNarration();
  };
  const items = GLOSSARY_TERMS.map((word) => ({
    label: word,
    note: GLOSSARY[word].meaning,
    isChosen: word === selected,
    run: () => pick(word),
  }));
  return (
    <div class="hint">
      {selected ? (
        <p>
          {isDrawn ? "It is in ink." : "It is not drawn here."}{" "}
          <a class="link" href={`learn/${GLOSSARY[selected].chapter}`}>
            Read more
          </a>
        </p>
      ) : (
        <p>Pick anything in the picture.</p>
      )}
      <Menu appearance="quiet" items={items}>
        Glossary
      </Menu>
    </div>
  );
}
