/** The page was built as a static site: no node stands behind it. Tests import this file without Vite, and so without `env`. */
export const IS_SITE = import.meta.env?.MODE === "site";
