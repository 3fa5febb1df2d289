import { useContext } from "preact/hooks";
import type { Id, Message, Rec } from "../contract";
import { messageId, messageName } from "../simulation/message-id";
import { isSlowMotion, type Passed } from "../simulation/view";
import { SECOND } from "../text/format";
import { SelectionContext } from "./drawing";
import { keyClass } from "./key";
import { textWidth } from "./measure";

/** More messages than this are drawn without their names. */
const MAX_NAMED = 3;
const EDGE_WIDTH = 60;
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
            <Name text={messageName(message)} isAtEdge={parseFloat(path.slice(1)) < EDGE_WIDTH} />
          </g>
        );
      })}
    </g>
  );
}

/** Centers a name above its envelope, or puts it to the right where the drawing's left edge would clip it. */
function Name({ text, isAtEdge }: { text: string; isAtEdge: boolean }) {
  const width = textWidth(text) + 12;
  return (
    <g class="message-name" transform={isAtEdge ? "translate(12 -9)" : `translate(${-width / 2} -27)`}>
      <rect width={width} height={18} rx={9} />
      <text x={6} y={13}>
        {text}
      </text>
    </g>
  );
}
