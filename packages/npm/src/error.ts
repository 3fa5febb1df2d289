/** The cluster did not start, or a call of the fault API failed. */
export class OttlaError extends Error {
  override readonly name = "OttlaError";
}
