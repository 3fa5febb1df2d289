import type { ComponentChildren } from "preact";
import type { Ending } from "../../contract";
import { Facts, Section } from "../../panel/facts";
import { scenarios } from "../../shell/scenarios";
import { LagCharts } from "../../panel/lag";
import type { VariantOutcome } from "./outcomes";

export function Expectations({
  ending,
  wasChanged,
  children,
}: {
  ending: Ending;
  wasChanged: boolean;
  children: ComponentChildren;
}) {
  return (
    <Section title="Expectations">
      <Facts
        rows={ending.expect.map(({ description, holds, found }) =>
          holds
            ? { name: description, value: "holds" }
            : { name: description, value: `fails: ${found}`, appearance: "bad" },
        )}
      />
      {wasChanged && <p>You changed this run, so its results can differ from the scenario’s.</p>}
      {children}
    </Section>
  );
}

/** Compares the results of all variants, highlighting the one being shown. */
export function Results({
  outcomes,
  labels,
  hasLag,
}: {
  outcomes: VariantOutcome[];
  labels: string[];
  hasLag: boolean;
}) {
  if (labels.length === 0) return null;
  const figure = ({ ending, failure }: VariantOutcome, index: number) =>
    ending?.results[index]?.value ?? (failure ? null : "running");
  const failures = outcomes.map(
    ({ name, failure }) =>
      failure && (
        <p>
          <span class="bad">
            {name && `${name}: `}
            {failure}
          </span>
        </p>
      ),
  );
  const [only, second] = outcomes;
  if (only && !second)
    return (
      <Section title="Results">
        <Facts rows={labels.map((name, index) => ({ name, value: figure(only, index) }))} />
        {failures}
      </Section>
    );
  return (
    <Section title="Results by variant">
      <p>Measured at the end of each variant.</p>
      {labels.map((label, index) => (
        <div class="result" role="group" aria-label={label}>
          <h3>{label}</h3>
          <Facts
            rows={outcomes.map((outcome) => ({
              name: outcome.name,
              value: figure(outcome, index),
              appearance: outcome.isOnStage ? "now" : undefined,
            }))}
          />
        </div>
      ))}
      {failures}
      {hasLag && (
        <div class="result">
          <h3>Lag over time</h3>
          <LagCharts
            series={outcomes.flatMap(({ name, samples, isOnStage }) =>
              samples ? { name, samples, isHighlighted: isOnStage } : [],
            )}
          />
        </div>
      )}
    </Section>
  );
}

/** Links to the next scenario in the menu, or to the sandbox after the last one. */
export function Next({ slug }: { slug?: string }) {
  const all = scenarios();
  const next = all[all.findIndex((scenario) => scenario.slug === slug) + 1];
  return (
    <>
      Next:{" "}
      <a class="link" href={next ? `explore/run/${next.slug}` : "explore/sandbox"}>
        {next?.name ?? "Sandbox"}
      </a>
      .
    </>
  );
}
