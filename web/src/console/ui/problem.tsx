// Displays the problems that the node has found. The pages judge nothing themselves.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Command } from "../../controls/command";
import { count, number } from "../../text/format";
import type { Problem, ProblemSubject, Severity } from "../api/schema";
import { printable } from "../printable";
import { url } from "../router";
import { Icon } from "./icon";
import type { Tone } from "./status";

const MAX_SHOWN = 8;

export const TONES: Record<Severity, Tone> = { notice: "busy", warning: "bad", degraded: "bad", failing: "bad" };

interface ListProps {
  problems: Problem[];
  /** Set it on the page of the problems' subject, which needs no link to itself. */
  isOwnPage?: boolean;
  /** Returns a button that carries out a remedy. */
  action?: (problem: Problem) => ComponentChildren;
}

/** One banner per problem, with its remedy and its effects. */
export function ProblemList({ problems, isOwnPage, action }: ListProps) {
  const [showsAll, setShowsAll] = useState(false);
  if (problems.length === 0) return null;

  const shown = showsAll ? problems : problems.slice(0, MAX_SHOWN);
  return (
    <section class="stack" aria-label="Problems">
      {shown.map((problem) => (
        <div class={TONES[problem.severity] === "bad" ? "callout problem" : "callout"} data-kind={problem.kind}>
          <Icon name={TONES[problem.severity]} />
          <div>
            <b>{printable(problem.sentence)}</b> <Advice problem={problem} isOwnPage={isOwnPage} />
            <Effects effects={problem.effects} />
          </div>
          {action?.(problem)}
        </div>
      ))}
      {shown.length < problems.length && (
        <button class="link" onClick={() => setShowsAll(true)}>
          Show all {number(problems.length)} problems
        </button>
      )}
    </section>
  );
}

function Advice({ problem: { remedy, subjects, lesson }, isOwnPage }: { problem: Problem; isOwnPage?: boolean }) {
  const page = isOwnPage ? undefined : subjects[0] && pageOf(subjects[0]);
  return (
    <>
      {remedy.map(({ text, command }) => (
        <>
          {printable(text)} {command && <Command text={printable(command)} />}
        </>
      ))}
      {page && (
        <a class="link" href={page.href}>
          Open {printable(page.name)}
        </a>
      )}
      {page && lesson && " · "}
      {lesson && (
        <a class="link scenario-link" href={lesson}>
          Learn more
        </a>
      )}
    </>
  );
}

/** The first effect of each kind. Its own remedy is collapsed, because the remedy of the cause also clears it. */
function Effects({ effects }: { effects: Problem[] }) {
  const firsts = effects.filter(({ kind }, index) => kind !== effects[index - 1]?.kind);
  return (
    <>
      {firsts.map((effect) => {
        const similar = effects.filter(({ kind }) => kind === effect.kind).length - 1;
        return (
          <details key={effect.kind} class="effect">
            <summary>
              {printable(effect.sentence)} {similar > 0 && `(${count(similar, "similar problem")})`}
            </summary>
            <Advice problem={effect} />
          </details>
        );
      })}
    </>
  );
}

function pageOf(subject: ProblemSubject): { href: string; name: string } | undefined {
  switch (subject.type) {
    case "cluster":
      return undefined;
    case "node":
      // The node may be a dedicated controller, which has no page of its own.
      return { href: "brokers", name: "the brokers" };
    case "topic":
    case "partition":
    case "replica":
      return { href: url`topics/${subject.topic}/partitions`, name: subject.topic };
    case "group":
      return { href: url`groups/${subject.group}`, name: subject.group };
    case "client":
      return { href: url`clients/${subject.user}/${subject.client_id}`, name: "the client" };
  }
}
