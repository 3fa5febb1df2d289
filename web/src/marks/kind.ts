// The kinds of component. Each has a color, which `styles/kinds.css` applies to the elements with its `data-kind`.

import type { Id } from "../contract";
import { splitId } from "../text/names";

export const KINDS = {
  producer: { name: "Producers", ids: ["prod"] },
  broker: { name: "Brokers", ids: ["broker", "rep"] },
  consumer: { name: "Consumers", ids: ["group", "cons"] },
  control: { name: "Controller, coordinators, registry", ids: ["ctrl", "coordinator", "txn", "registry"] },
};
export type Kind = keyof typeof KINDS;

const KIND_OF = new Map(Object.entries(KINDS).flatMap(([kind, { ids }]) => ids.map((id) => [id, kind as Kind])));

/** Topics and partitions have no kind: their colors are those of their records' keys. */
export const kindOf = (id: Id) => KIND_OF.get(splitId(id)[0]);
