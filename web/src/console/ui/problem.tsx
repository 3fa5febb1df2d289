// Displays the problems that the node has found. The pages judge nothing themselves.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Command } from "../../controls/command";
import { docsLink } from "../../shell/site";
import { count, number } from "../../text/format";
import type { Problem, ProblemSubject, Severity } from "../api/schema";
import { clientHref } from "../clients/model";
import { timeSpan } from "../format";
import { printable } from "../printable";
import { url } from "../router";
import { Icon } from "./icon";
import { WithCommands, type Tone } from "./status";

const MAX_SHOWN = 8;

const TONES: Record<Severity, Tone> = { notice: "busy", warning: "bad", degraded: "bad", failing: "bad" };

interface AdviceProps {
  /** Set it on the page of the problems' subject, which needs no link to itself. */
  isOwnPage?: boolean;
  /** Returns a further link or button for a problem, such as one that carries out the remedy. */
  action?: (problem: Problem) => ComponentChildren;
}

interface ListProps extends AdviceProps {
  problems: Problem[];
  /** How many problems are shown at first. */
  limit?: number;
}

/** One banner per problem, with its remedy and its effects. */
export function ProblemList({ problems, isOwnPage, limit = MAX_SHOWN, action }: ListProps) {
  const [showsAll, setShowsAll] = useState(false);
  if (problems.length === 0) return null;

  // An open dialog or effect must stay open when other problems come and go.
  const keyOf = (problem: Problem) =>
    `${problem.kind} ${problems.filter(({ kind }) => kind === problem.kind).indexOf(problem)}`;
  const shown = showsAll ? problems : problems.slice(0, limit);
  return (
    <section class="stack" aria-label="Problems">
      {shown.map((problem) => (
        <div key={keyOf(problem)} class={TONES[problem.severity] === "bad" ? "callout problem" : "callout"}>
          <Icon name={TONES[problem.severity]} />
          <div>
            <b>{printable(problem.sentence)}</b>{" "}
            {problem.last_seen_ms_ago !== null && `Last seen ${timeSpan(problem.last_seen_ms_ago)} ago. `}
            <Advice problem={problem} isOwnPage={isOwnPage} action={action} />
            <Effects effects={problem.effects} action={action} />
          </div>
        </div>
      ))}
      {shown.length < problems.length && (
        <div>
          <button class="link" onClick={() => setShowsAll(true)}>
            Show all {number(problems.length)} problems
          </button>
        </div>
      )}
    </section>
  );
}

/** The steps of a problem's remedy, followed by its links. */
function Advice({ problem, isOwnPage, action }: AdviceProps & { problem: Problem }) {
  const { kind, remedy, subjects, lesson } = problem;
  const page = isOwnPage ? undefined : subjects[0] && pageOf(subjects[0]);
  return (
    <div class="advice">
      {remedy.map(({ text, command }) => (
        <>
          <WithCommands text={printable(text)} /> {command && <Command text={printable(command)} />}
        </>
      ))}
      <div class="advice-links">
        {action?.(problem)}
        {page && (
          <a class="link" href={page.href}>
            Open {printable(page.name)}
          </a>
        )}
        <a class="link" href={docsLink(`troubleshoot/problems#${kind}`)} target="_blank">
          Troubleshooting
        </a>
        {lesson && (
          <a class="link" href={lesson}>
            Learn more
          </a>
        )}
      </div>
    </div>
  );
}

/** The first effect of each kind. Its own remedy is collapsed, because the remedy of the cause also clears it. */
function Effects({ effects, action }: Pick<AdviceProps, "action"> & { effects: Problem[] }) {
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
            <Advice problem={effect} action={action} />
          </details>
        );
      })}
    </>
  );
}

function pageOf(subject: ProblemSubject): { href: string; name: string } | undefined {
  switch (subject.type) {
    case "cluster":
    case "login":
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
      return { href: clientHref(subject), name: "the client" };
  }
}
