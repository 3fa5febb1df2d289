import { useRef } from "preact/hooks";
import { toggleComparison } from "../compare/compared";
import { IconButton } from "../controls/icon";
import { useKeys } from "../controls/keys";
import { Facts, Section } from "../panel/facts";
import { isGuided, isMotionReduced, isQuiet, isTextMode } from "../shell/preferences";
import { SPEEDS, type Player } from "../simulation/player";

const KEYS = {
  "Play or pause": "Space",
  "Step back or forward": ", .",
  "Step by a single event": "< >",
  "Previous or next scenario step": "[ ]",
  "Slower, faster or automatic pace": "- + 0",
  "Move in the drawing or timeline": "← ↑ ↓ →",
  "Select or deselect": "Enter Esc",
  "Break something": "F",
  "Inspect or drop a message": "M",
  "Show the cause of the last event": "W",
  "Search events": "/",
  "Compare two runs": "C",
  "Change the seed": "S",
  "Copy a link to this moment": "L",
  "Text mode": "T",
  "Show these shortcuts": "?",
};

export function useSceneKeys(player: Player) {
  const steps = () => [player.setup?.spec.steps?.length ? { kinds: ["scenario."] } : { level: "notice" as const }];
  const shift = (by: number) => () => {
    const speed = player.pace.value === "narrated" ? 1 : player.pace.value;
    player.pace.value = SPEEDS[SPEEDS.indexOf(speed) + by] ?? speed;
  };
  useKeys({
    " ": () => player.toggle(),
    ".": () => player.step(),
    ",": () => player.back(),
    ">": () => player.step([{ level: "trace" }]),
    "<": () => player.back([{ level: "trace" }]),
    "]": () => player.step(steps()),
    "[": () => player.back(steps()),
    "+": shift(1),
    "=": shift(1),
    "-": shift(-1),
    "0": () => (player.pace.value = "narrated"),
    c: () => toggleComparison(player),
    f: () => document.querySelector<HTMLElement>('[aria-keyshortcuts="F"]')?.click(),
    t: isTextMode.toggle,
  });
}

export function Help() {
  const dialog = useRef<HTMLDialogElement>(null);
  const show = () => dialog.current?.showModal();
  useKeys({ "?": show });
  const switches = {
    "Show tables instead of the drawing": isTextMode,
    "Pause at each narrated event": isGuided,
    "Reduce motion": isMotionReduced,
    "Mute narration for screen readers": isQuiet,
  };
  return (
    <Section title="Display options">
      <div class="switches">
        {Object.entries(switches).map(([name, preference]) => (
          <label>
            <input type="checkbox" checked={preference.value} onChange={preference.toggle} /> {name}
          </label>
        ))}
      </div>
      <div class="row">
        <button class="button" onClick={show}>
          Keyboard shortcuts
        </button>
      </div>
      <dialog ref={dialog} aria-label="Keyboard shortcuts">
        <header>
          <h2>Keyboard shortcuts</h2>
          <IconButton name="Close" onClick={() => dialog.current?.close()} />
        </header>
        <Facts rows={Object.entries(KEYS).map(([name, value]) => ({ name, value }))} />
      </dialog>
    </Section>
  );
}
