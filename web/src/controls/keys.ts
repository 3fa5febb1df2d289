import { useLayoutEffect, useRef } from "preact/hooks";

/** A button that was clicked keeps the focus, but whoever then presses Space means play. */
let isFocusByPointer = false;
addEventListener("pointerdown", () => (isFocusByPointer = true));
addEventListener("keydown", ({ key }) => void (isFocusByPointer &&= key !== "Tab"));

/** Keys of the whole page, by `KeyboardEvent.key`, letters in lower case. Fields, menus and dialogs keep theirs, and a button its Space. */
export function useKeys(keys: Record<string, () => unknown>) {
  const latest = useRef(keys);
  latest.current = keys;
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      const action = latest.current[event.key] ?? latest.current[event.key.toLowerCase()];
      const isChord = (event.ctrlKey || event.metaKey || event.altKey) && !event.getModifierState("AltGraph");
      const owners = `input:not([type=checkbox]), textarea, select${event.key === " " && !isFocusByPointer ? ", button, summary, input" : ""}`;
      if (!action || isChord || event.defaultPrevented || (event.target as Element).closest(owners)) return;
      if (document.querySelector(":popover-open, dialog[open]")) return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}
