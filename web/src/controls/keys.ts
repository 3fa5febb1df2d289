import { useLayoutEffect, useRef } from "preact/hooks";

/**
 * Whether the focus was last moved by a click. A clicked button keeps the focus, but Space should then toggle playback
 * instead of pressing the button again.
 */
let isFocusByPointer = false;
addEventListener("pointerdown", () => (isFocusByPointer = true));
addEventListener("keydown", ({ key }) => void (isFocusByPointer &&= key !== "Tab"));

/**
 * Registers page-wide shortcuts, keyed by `KeyboardEvent.key` with letters in lowercase. Keys pressed in fields, menus
 * and dialogs are ignored. Space is also ignored on a button that was focused with the keyboard.
 */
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
