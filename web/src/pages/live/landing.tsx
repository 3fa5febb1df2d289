import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { CLUSTER_SPEC } from "../../cluster/spec";
import { Buttons } from "../../controls/action";
import { Setting } from "../../controls/setting";
import { range } from "../../marks/geometry";
import { writeLink } from "../../simulation/permalink";
import { ScenarioCards, ScenarioList } from "./cards";

/** Links to the guide, the explorer and the scenarios. `children` shows the live cluster's status. */
export function Landing({ heading: Heading, children }: { heading: "h1" | "h2"; children?: ComponentChildren }) {
  return (
    <div class="home">
      <div class="intro">
        <div class="welcome">
          <Heading>Watch a Kafka cluster work. Then&nbsp;break&nbsp;it.</Heading>
          <p>
            Ottla is a Kafka-compatible streaming platform. The explorer runs its real broker and client code on a
            simulated network, which you can pause, rewind and break.
          </p>
          <div class="row">
            <a class="button first" href="learn">
              Start with the guide
            </a>
            <a class="button" href="explore">
              Open the explorer
            </a>
          </div>
        </div>
        {children && <section aria-label="Your cluster">{children}</section>}
        <Builder />
      </div>
      <div class="featured">
        <ScenarioCards />
      </div>
      <ScenarioList />
    </div>
  );
}

function Builder() {
  const [brokers, setBrokers] = useState(3);
  const [partitions, setPartitions] = useState(3);
  const [requestedRf, setRf] = useState(3);
  const rf = Math.min(requestedRf, brokers);
  const run = async () => {
    const config = { "min.insync.replicas": rf > 2 ? "2" : "1" };
    const topics = CLUSTER_SPEC.topics.map((topic) => ({ ...topic, partitions, rf, config }));
    location.assign(
      await writeLink("explore/sandbox", { spec: { ...CLUSTER_SPEC, name: "Sandbox", cluster: { brokers }, topics } }),
    );
  };
  const rfChoices = range(1, 6).map((value) => ({
    value,
    disabled: value > brokers ? "Each replica needs its own broker." : undefined,
  }));
  return (
    <section>
      Simulate a cluster with{" "}
      <span class="unbroken">
        <Setting<number> name="Brokers" value={brokers} choices={range(1, 6)} onChange={setBrokers} />{" "}
        {brokers === 1 ? "broker" : "brokers"},
      </span>{" "}
      <span class="unbroken">
        <Setting<number> name="Partitions" value={partitions} choices={range(1, 7)} onChange={setPartitions} />{" "}
        {partitions === 1 ? "partition" : "partitions"}
      </span>{" "}
      and{" "}
      <span class="unbroken">
        replication factor <Setting<number> name="Replication factor" value={rf} choices={rfChoices} onChange={setRf} />
        .
      </span>
      <div class="row">
        <Buttons actions={[{ label: "Open the sandbox", run }]} />
      </div>
    </section>
  );
}
