/**
 * Whether this is the static site, which has no node behind it. `env` is undefined when tests import this file without
 * Vite.
 */
export const IS_SITE = import.meta.env?.MODE === "site";

/** Returns the link to a page of the manual, such as `operate/security#section`. On the static site, a page is a file. */
export const docsLink = (page: string) => `docs/${IS_SITE ? page.replace(/#|$/, ".html$&") : page}`;
