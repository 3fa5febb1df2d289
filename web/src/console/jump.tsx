// Jumps to a section, topic, group, client or subject by its name.
import { useEffect, useState } from "preact/hooks";
import { useKeys } from "../controls/keys";
import type { List } from "./api/client";
import type { ClientListing, GroupRow, RestorableTopic, TopicRow } from "./api/schema";
import { useApi } from "./api/use-api";
import { clientHref, clientName } from "./clients/model";
import { url } from "./router";
import { SECTION_TITLES, sectionHref, sectionsOf } from "./sections";
import { Dialog, closeDialog, openDialog } from "./ui/dialog";
import { Icon } from "./ui/icon";
import { Missing } from "./ui/loaded";
import { Name } from "./ui/name";

const MAX_RESULTS = 12;

interface Destination {
  name: string;
  kind: string;
  href: string;
}

interface JumpProps {
  hasTopology: boolean;
}

/** Opens the search, as do `/` and Ctrl-K. */
export function JumpButton({ hasTopology }: JumpProps) {
  const open = () => openDialog(<JumpDialog hasTopology={hasTopology} />);
  useKeys({ "/": open });

  // Unlike a plain key, the chord also works in a field.
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey) || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      open();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [hasTopology]);

  return (
    <button type="button" class="jump-button" aria-keyshortcuts="/ Control+K Meta+K" onClick={open}>
      <Icon name="search" />
      <span>Go to…</span>
      <kbd aria-hidden="true">/</kbd>
    </button>
  );
}

function JumpDialog({ hasTopology }: JumpProps) {
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const { destinations, isLoading, failures } = useDestinations(hasTopology);
  const results = bestMatches(destinations, text);
  const current = Math.min(chosen, results.length - 1);

  // An Enter that precedes the lists takes effect once no better result can arrive.
  const [isSubmitted, setSubmitted] = useState(false);
  const isSettled = !isLoading || current > 0 || results[0]?.name === text.trim();
  useEffect(() => {
    if (!isSubmitted || !isSettled) return;
    setSubmitted(false);
    document.getElementById(`jump-${current}`)?.click();
  });

  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) setChosen((current + step + results.length) % results.length);
    else if (event.key === "Enter") setSubmitted(true);
    else return;
    event.preventDefault();
  };

  return (
    <Dialog title="Go to">
      <div class="jump" aria-busy={isLoading}>
        <input
          class="field"
          role="combobox"
          aria-label="Name"
          aria-controls="jump-results"
          aria-expanded={results.length > 0}
          aria-activedescendant={results.length > 0 ? `jump-${current}` : undefined}
          placeholder="A topic, group, client or subject"
          autocomplete="off"
          spellcheck={false}
          value={text}
          onInput={(event) => {
            setText(event.currentTarget.value);
            setChosen(0);
            setSubmitted(false);
          }}
          onKeyDown={onKeyDown}
        />
        <div id="jump-results" role="listbox" aria-label="Results" hidden={results.length === 0}>
          {results.map(({ name, kind, href }, index) => (
            <a
              id={`jump-${index}`}
              role="option"
              aria-selected={index === current}
              tabindex={-1}
              href={href}
              onClick={closeDialog}
            >
              <Name name={name} />
              <small>{kind}</small>
            </a>
          ))}
        </div>
        {results.length === 0 && <p class="muted">{isLoading ? "Loading…" : "Nothing has that name."}</p>}
        <Missing reasons={failures} />
      </div>
    </Dialog>
  );
}

function useDestinations(hasTopology: boolean) {
  const topics = useApi<List<TopicRow>>("topics", null);
  const groups = useApi<List<GroupRow>>("groups", null);
  const clients = useApi<ClientListing>("clients", null);
  const subjects = useApi<List<string>>("subjects", null);
  const deleted = useApi<List<RestorableTopic>>("topics/deleted", null);

  const destinations: Destination[] = [];
  for (const section of sectionsOf(hasTopology))
    destinations.push({ name: SECTION_TITLES[section].name, kind: "Page", href: sectionHref(section) });
  for (const { name } of topics.data?.items ?? [])
    destinations.push({ name, kind: "Topic", href: url`topics/${name}` });
  for (const { id } of groups.data?.items ?? [])
    destinations.push({ name: id, kind: "Group", href: url`groups/${id}` });
  for (const client of clients.data?.items ?? [])
    destinations.push({ name: clientName(client), kind: "Client", href: clientHref(client) });
  for (const name of subjects.data?.items ?? [])
    destinations.push({ name, kind: "Subject", href: url`schemas/${name}` });
  for (const name of new Set(deleted.data?.items.map((topic) => topic.name)))
    destinations.push({ name, kind: "Deleted topic", href: url`topics/${name}` });

  // A cluster need not have a registry or a backup.
  const optional = Object.entries({ subjects, "deleted topics": deleted });
  const lists = [
    ...Object.entries({ topics, groups, clients }),
    ...optional.filter(([, { error }]) => error?.isTransient ?? true),
  ];
  return {
    destinations,
    isLoading: lists.some(([, { data, error }]) => !data && !error),
    failures: lists.flatMap(([name, { error }]) => (error ? `Cannot list the ${name}: ${error.message}` : [])),
  };
}

/** Returns the destinations that contain every word of `text`: an equal name first, then those that start so. */
function bestMatches(destinations: Destination[], text: string): Destination[] {
  const wanted = text.trim().toLowerCase();
  const words = wanted.split(/\s+/);
  const matches = destinations.filter(({ name }) => words.every((word) => name.toLowerCase().includes(word)));

  const rank = ({ name }: Destination) => {
    if (name.toLowerCase() === wanted) return 0;
    return name.toLowerCase().startsWith(wanted) ? 1 : 2;
  };
  return matches.sort((first, second) => rank(first) - rank(second)).slice(0, MAX_RESULTS);
}
