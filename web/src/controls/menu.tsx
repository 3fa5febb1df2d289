import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { clamp } from "../marks/geometry";
import { messageOf } from "../text/format";
import { useActionError, type Action } from "./action";

export interface MenuItem extends Action {
  /** Set on the items of a single-choice menu. */
  isChosen?: boolean;
  /** The heading under which the item is listed. Set it on all items of a menu, or on none. */
  group?: string;
}

interface MenuProps {
  /** The button's CSS classes, such as `button`, `quiet` or `word`. */
  appearance: string;
  /** The accessible name, if the button's text is not descriptive enough. */
  name?: string;
  shortcut?: string;
  items: MenuItem[] | (() => Promise<MenuItem[]>);
  children: ComponentChildren;
}

/** A button that opens a popover menu. */
export function Menu({ appearance, name, shortcut, items, children }: MenuProps) {
  const id = useId();
  const [button, menu] = [useRef<HTMLButtonElement>(null), useRef<HTMLElement>(null)];
  // Freeze the items when the menu opens, so that they do not change under the pointer while the run plays.
  const [shown, setShown] = useState<MenuItem[] | null>(null);
  const [attempt, errorMessage] = useActionError();
  useLayoutEffect(() => {
    if (shown && button.current && menu.current) present(menu.current, button.current);
  }, [shown]);
  const fill = async () =>
    setShown(
      Array.isArray(items)
        ? items
        : await items().catch((error) => [
            { label: "Try again", note: messageOf(error), run: () => button.current?.click() },
          ]),
    );
  const choose = ({ run }: MenuItem) => {
    menu.current?.hidePopover();
    button.current?.focus();
    void attempt(run);
  };
  const entry = (item: MenuItem) => (
    <button
      type="button"
      role={item.isChosen === undefined ? "menuitem" : "menuitemradio"}
      aria-checked={item.isChosen}
      aria-disabled={Boolean(item.disabled)}
      onClick={() => item.disabled || choose(item)}
    >
      <span>{item.label}</span> <small>{item.disabled ?? item.note}</small>
    </button>
  );
  const section = (name?: string) => {
    const entries = shown?.filter(({ group }) => group === name).map(entry);
    return name ? (
      <span role="group" aria-label={name}>
        <b aria-hidden="true">{name}</b>
        {entries}
      </span>
    ) : (
      entries
    );
  };
  return (
    <>
      <button
        ref={button}
        type="button"
        class={appearance}
        popovertarget={id}
        aria-haspopup="menu"
        aria-label={name}
        aria-keyshortcuts={shortcut}
      >
        {children}
      </button>
      <span
        ref={menu}
        id={id}
        class="menu"
        popover="auto"
        role="menu"
        onToggle={({ newState }) => (newState === "open" ? fill() : setShown(null))}
        onKeyDown={moveFocus}
      >
        {[...new Set(shown?.map(({ group }) => group))].map(section)}
      </span>
      {errorMessage}
    </>
  );
}

const MARGIN = 8;

/** Positions the menu on the side of the button with more space, and focuses the chosen item. */
function present(menu: HTMLElement, button: HTMLElement) {
  const at = button.getBoundingClientRect();
  const below = innerHeight - at.bottom;
  menu.style.maxHeight = `${Math.max(at.top, below) - 2 * MARGIN}px`;
  const left = at.left > innerWidth * 0.6 ? at.right - menu.offsetWidth : at.left - 20;
  menu.style.left = `${clamp(left, MARGIN, innerWidth - menu.offsetWidth - MARGIN)}px`;
  menu.style.top = `${below > at.top ? at.bottom + MARGIN : at.top - MARGIN - menu.offsetHeight}px`;
  (menu.querySelector<HTMLElement>('[aria-checked="true"]') ?? menu.querySelector("button"))?.focus();
}

export function moveFocus(event: KeyboardEvent) {
  const menu = event.currentTarget as HTMLElement;
  if (event.key === "Tab") return menu.hidePopover();
  const items = [...menu.querySelectorAll("button")];
  const at = items.findIndex((item) => item === event.target);
  const next = { ArrowDown: (at + 1) % items.length, ArrowUp: at - 1, Home: 0, End: -1 }[event.key];
  if (next === undefined) return;
  event.preventDefault();
  items.at(next)?.focus();
}
