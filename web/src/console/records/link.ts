import { url } from "../router";

/** Returns the address of a record's page. If the offset holds no record, that page shows the next one. */
export const recordLink = (topic: string, partition: number | string, offset: string | bigint) =>
  url`topics/${topic}/records/${partition}/${offset}`;
