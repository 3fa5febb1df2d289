/**
 * An entity id: `broker:2`, `ctrl:101`, `prod:Orders`, `group:billing`, `cons:billing/C1`, `topic:orders`,
 * `part:orders/0`, `rep:orders/0@2`, `txn:enricher-C1` (a transactional id), `registry` or `cluster`.
 */
export type Id = string;
/** A partition: `orders/0`. */
export type Part = string;
/** A record number. The records of a run are numbered from 1 in the order in which they are sent. */
export type Rec = number;
/** Configuration properties, keyed by their Kafka names. */
export type Config = Record<string, string>;
