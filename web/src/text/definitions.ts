// A build replaces this module with its value (see vite.config.ts).

import markdown from "../../../docs/reference/glossary.md?raw";
import { readGlossary } from "./terms";

export const GLOSSARY = readGlossary(markdown);
