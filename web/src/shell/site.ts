/**
 * Whether this is the static site, which has no node behind it. `env` is undefined when tests import this file without
 * Vite.
 */
export const IS_SITE = import.meta.env?.MODE === "site";

export const REPOSITORY = "https://github.com/ottla/ottla";
