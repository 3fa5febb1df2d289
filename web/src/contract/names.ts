/** `broker:2`, `ctrl:101`, `prod:Orders`, `group:billing`, `cons:billing/C1`, `topic:orders`, `part:orders/0`, `rep:orders/0@2`, `cluster`. */
export type Id = string;
/** A partition: `orders/0`. */
export type Part = string;
/** The records of a run are numbered 1, 2, 3, ... in the order in which they are sent. */
export type Rec = number;
/** Settings under Kafka's names. */
export type Config = Record<string, string>;
