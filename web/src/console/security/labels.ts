import { capitalize } from "../../text/format";

/** Turns one of Kafka's constants into words: `describe configs` for `DESCRIBE_CONFIGS`. */
export const wordsOf = (constant: string) => constant.toLowerCase().replaceAll("_", " ");

/** Like `wordsOf`, with an initial capital. */
export const labelOf = (constant: string) => capitalize(wordsOf(constant));
