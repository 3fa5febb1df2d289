import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import type { Id, Message, Rec } from "../contract";
import { messageId, messageName } from "../simulation/message-id";
import { isSlowMotion, type Passed } from "../simulation/view";
import { SECOND } from "../text/format";
import { SelectionContext } from "./drawing";
import { keyClass } from "./key";
import { textWidth } from "./measure";

/** More messages than this are drawn without their names. */
const MAX_NAMED = 3;
const NAME_HEIGHT = 18;
/** The distance that a name keeps from the tracked record. It covers the envelope's movement between two frames. */
const CLEARANCE = 6;
export const ENVELOPE = "M-8-5.5h16v11h-16zl8 6.5 8-6.5";

/** Returns the SVG path from the sender of a request to its receiver, or `undefined` if the drawing has none. */
export type MessageRoute = (client: Id, server: Id, message: Message) => string | null | undefined;

/** Returns the messages in flight that last long enough to be seen at the current speed. */
export function visibleMessages(view: Passed | undefined): Message[] {
  if (view?.speed === undefined) return [];
  const { speed, t_us, messages } = view;
  return messages.filter(
    ({ sent_us, due_us, is_blocked }) =>
      !is_blocked && sent_us < t_us && (isSlowMotion(view) || due_us - sent_us >= speed * SECOND),
  );
}

/** Draws each Kafka message in flight as an envelope, at its true position between sender and receiver. */
export function Messages({ view, rec, route }: { view: Passed; rec?: Rec | null; route: MessageRoute }) {
  const selected = useContext(SelectionContext);
  const placed = visibleMessages(view).flatMap((message) => {
    const { from, to, is_response } = message;
    const path = is_response ? route(to, from, message) : route(from, to, message);
    return path ? { message, path } : [];
  });
  const isNamed = isSlowMotion(view) && placed.length <= MAX_NAMED;
  return (
    <g class={isNamed ? "messages named" : "messages"} aria-hidden="true">
      {placed.map(({ message, path }) => {
        const [id, { sent_us, due_us, is_response, recs }] = [messageId(message), message];
        const progress = (view.t_us - sent_us) / (due_us - sent_us);
        const isHighlighted = selected?.value === id || recs.some((carried) => carried === rec);
        return (
          <g
            key={`${id} ${due_us}`}
            class={isHighlighted ? "flight message is-highlighted" : "flight message"}
            style={{
              offsetPath: `path("${path}")`,
              offsetDistance: `${100 * (is_response ? 1 - progress : progress)}%`,
            }}
            onPointerDown={() => selected && (selected.value = id)}
          >
            <circle r={13} />
            <path class={new Set(message.keys).size === 1 ? keyClass(message.keys?.[0]) : undefined} d={ENVELOPE} />
            <Name text={messageName(message)} rec={rec} />
          </g>
        );
      })}
    </g>
  );
}

/** Names an envelope, at the first of several places that is inside the drawing and leaves the record `rec` visible. */
function Name({ text, rec }: { text: string; rec?: Rec | null }) {
  const ref = useRef<SVGGElement>(null);
  const width = textWidth(text) + 12;

  // The browser moves the envelope along its path, so only the browser knows where the name would be.
  useLayoutEffect(() => {
    const name = ref.current;
    const drawing = name?.ownerSVGElement;
    if (!name || !drawing) return;

    const marks = drawing.querySelectorAll(`[data-rec="${rec}"], .highlight-open, .tracked, .label.now`);
    const taken = [...marks].map((mark) => mark.getBoundingClientRect());
    const edge = drawing.getBoundingClientRect();
    const isFree = (box: DOMRect) =>
      box.left >= edge.left && box.right <= edge.right && !taken.some((mark) => areClose(box, mark));

    for (const [x, y] of placesFor(width)) {
      name.setAttribute("transform", `translate(${x} ${y})`);
      if (isFree(name.getBoundingClientRect())) return name.removeAttribute("visibility");
    }
    name.setAttribute("visibility", "hidden");
  });

  return (
    <g ref={ref} class="message-name">
      <rect width={width} height={NAME_HEIGHT} rx={NAME_HEIGHT / 2} />
      <text x={6} y={13}>
        {text}
      </text>
    </g>
  );
}

/** Returns the corners at which a name may start, relative to its envelope: above, right, left and below. */
const placesFor = (width: number) => [
  [-width / 2, -9 - NAME_HEIGHT],
  [18, -NAME_HEIGHT / 2],
  [-18 - width, -NAME_HEIGHT / 2],
  [-width / 2, 9],
];

const areClose = (first: DOMRect, second: DOMRect) =>
  first.left - CLEARANCE < second.right &&
  second.left - CLEARANCE < first.right &&
  first.top - CLEARANCE < second.bottom &&
  second.top - CLEARANCE < first.bottom;
