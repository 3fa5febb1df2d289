// A picked word takes over the story, and its thing takes the ink, on whatever stage is there.

import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { Menu } from "../controls/menu";
import { revealStory } from "../shell/story";
import { GLOSSARY, wordId, wordOf, WORDS, type Word } from "../words/glossary";
import type { Player } from "../world/player";
import type { View } from "../world/view";

/** A word inks the marks that have it as their `data-word`. Where there are none, it inks the first of these kinds that is drawn. */
const KINDS: Partial<Record<Word, string[]>> = {
  Producer: ["prod"],
  Topic: ["topic", "part"],
  Partition: ["part", "rep"],
  Broker: ["broker", "rep"],
  "Leader and follower": ["rep"],
  "Consumer group": ["group", "cons"],
  "Offset and lag": ["group"],
  Rebalance: ["cons"],
};

function marksOf(word: Word): Element[] {
  const selectors = [`[data-word="${word}"]`, ...(KINDS[word] ?? []).map((kind) => `[data-id^="${kind}:"]`)];
  return selectors.map((selector) => [...document.querySelectorAll(`.stage ${selector}`)]).find((marks) => marks.length > 0) ?? [];
}

/** The top of the panel while no thing is picked. */
export function Glossary({ player, view }: { player: Player; view: View }) {
  const picked = wordOf(player.picked.value);
  const [isDrawn, setDrawn] = useState(true);
  useEffect(() => {
    const marks = picked ? marksOf(picked) : [];
    setDrawn(!picked || marks.length > 0);
    marks.forEach((mark) => mark.setAttribute("data-meant", ""));
    return () => marks.forEach((mark) => mark.removeAttribute("data-meant"));
  });
  // Story and ink go back to the run as soon as it moves.
  useLayoutEffect(() => () => void (wordOf(player.picked.value) && (player.picked.value = null)), [view.t_us, view.seq]);
  const pick = async (word: Word) => {
    player.pause();
    // The last tick of the clock must be drawn first, or it would let go of the word.
    await player.query(() => new Promise(requestAnimationFrame));
    player.picked.value = wordId(word);
    revealStory();
  };
  const items = WORDS.map((word) => ({ label: word, note: GLOSSARY[word].meaning, isChosen: word === picked, run: () => pick(word) }));
  return (
    <div class="hint">
      {picked ? (
        <p>
          {isDrawn ? "It is in ink." : "It is not drawn here."}{" "}
          <a class="link" href={`learn/${GLOSSARY[picked].chapter}`}>
            Read more
          </a>
        </p>
      ) : (
        <p>Pick anything in the picture.</p>
      )}
      <Menu look="quiet" items={items}>
        Glossary
      </Menu>
    </div>
  );
}
