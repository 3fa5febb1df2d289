import { url, withQuery } from "../router";
import { formatsFromUrl } from "./formats";

/**
 * Returns the address of a record's page, in the current formats. If the offset holds no record, that page shows the
 * next one.
 */
export const recordLink = (topic: string, partition: number | string, offset: string | bigint) =>
  withQuery(url`topics/${topic}/records/${partition}/${offset}`, formatsFromUrl());
