// A selected message has no id of its own in the simulation. Its id in the page is the query that finds it:
// `msg:<time>,<sender>,<receiver>,<API>,<request or response>,<record>`.

import type { Event, Id, Message, MessageFilter } from "../contract";

/** Selects the latest message that matches `filter` and was sent at or before `t_us`. */
export interface MessageQuery {
  t_us: number;
  filter: MessageFilter;
}

const kindOf = ({ is_response }: Pick<MessageFilter, "is_response">) => (is_response ? "response" : "request");
/** Returns `Produce request`. */
export const messageName = (message: Pick<Message, "api" | "is_response">) => `${message.api} ${kindOf(message)}`;

const encode = (t_us: number, filter: MessageFilter): Id =>
  `msg:${[t_us, filter.from, filter.to, filter.api, kindOf(filter), filter.rec].join(",")}`;

export const messageId = (message: Message) => encode(message.sent_us, { ...message, rec: message.recs[0] });

/** Returns `null` if `id` is not the id of a message. */
export function queryOf(id: Id): MessageQuery | null {
  const [, time, from, to, api, kind, rec] = /^msg:(\d{1,10}),(.*),(.*),(\w+),(\w+),(\d{0,9})$/.exec(id) ?? [];
  if (!time) return null;
  const filter = { from: from || undefined, to: to || undefined, api, is_response: kind === "response" };
  return { t_us: Number(time), filter: { ...filter, rec: rec ? Number(rec) : undefined } };
}

/** Returns the id of the message that an event sends or receives. */
export function messageOfEvent({ kind, d, t_us, node, recs: [rec] }: Event): Id | null {
  switch (kind) {
    case "producer.request":
      return encode(t_us, { from: node, to: `broker:${d.to}`, api: "Produce", rec });
    case "producer.acked":
      return encode(t_us, { from: `broker:${d.from}`, to: node, api: "Produce", is_response: true });
    case "log.copied":
    case "consumer.polled":
      return encode(t_us, { from: `broker:${d.from}`, to: node, api: "Fetch", is_response: true, rec });
    case "commit.requested":
      return encode(t_us, { from: node, api: d.is_transactional ? "TxnOffsetCommit" : "OffsetCommit" });
    default:
      return null;
  }
}
