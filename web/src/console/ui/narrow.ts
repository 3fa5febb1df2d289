import { signal } from "@preact/signals";

const QUERY = matchMedia("(max-width: 599px)");

/** Whether the window is as narrow as a phone's. */
export const isNarrow = signal(QUERY.matches);

QUERY.addEventListener("change", () => (isNarrow.value = QUERY.matches));
