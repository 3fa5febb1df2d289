import { useEffect, useState } from "preact/hooks";
import { CommandButton } from "../../guide/controls";
import { RecordingStatus, Figure, useRecording } from "../../guide/figure";
import { Article, Link } from "../../guide/prose";
import { send } from "../../guide/script";
import { writeLink } from "../../simulation/permalink";
import { COMPONENTS } from "./components";
import { FOLLOWED, NARRATION_STEPS, SCRIPT, lagFormula } from "./run";

const SECTIONS = [...COMPONENTS, { id: "sandbox", title: "Sandbox" }];

export default function Page() {
  const current = useCurrentSection();
  const contents = SECTIONS.map(({ id, title }) => ({
    href: `${location.pathname}#${id}`,
    title,
    isCurrent: id === current,
  }));
  return (
    <Article title="Kafka in production" contents={contents}>
      <p>
        Apache Kafka is a distributed event streaming platform designed for{" "}
        <Link to="explore/run/scaling-consumers">high throughput</Link>,{" "}
        <Link to="explore/run/broker-crash">fault tolerance</Link> and <Link to="explore/replication">durability</Link>.
        It organizes streams of records into topics, which are split into partitions and replicated across a cluster of
        brokers.
      </p>
      <p>
        Producers send records to partition leaders. Follower replicas fetch those records to stay in the set of in-sync
        replicas (ISR), and consumer groups scale read throughput. If a leader’s broker fails, the controller elects a
        new leader to restore availability.
      </p>
      <p>
        This walkthrough explains eight components and why they exist. Their figures show one continuous run of a
        cluster with three brokers, and follow partition P1 of the topic <code>orders</code>.
      </p>
      {COMPONENTS.map(({ id, title, why, how, watch, claims, drawing }, index) => (
        <section id={id}>
          <h2>
            <small class="kicker">
              Component {index + 1} of {COMPONENTS.length}
            </small>{" "}
            {title}
          </h2>
          <p>{why}</p>
          <p>{how}</p>
          <div class="margin-note" role="note">
            <b>Watch for</b> {watch}
          </div>
          <Figure
            name={title}
            claims={claims}
            script={SCRIPT}
            narrationSteps={NARRATION_STEPS[id]}
            drawing={drawing}
            controls={<CommandButton label={`Send to P${FOLLOWED}`} commands={[send(1, FOLLOWED)]} />}
          />
        </section>
      ))}
      <Sandbox />
    </Article>
  );
}

function Sandbox() {
  const [ref, recording] = useRecording<HTMLElement>(SCRIPT);
  const [link, setLink] = useState<string | null>(null);
  const end = recording.steps.value.find(({ narrationStep }) => narrationStep === SCRIPT.narrationSteps.at(-1));
  useEffect(
    () => void (end && writeLink("explore/sandbox", { ...end.run, t_us: end.moment.t_us }).then(setLink)),
    [end],
  );
  return (
    <section id="sandbox" ref={ref}>
      <h2>Continue in the sandbox</h2>
      <p>
        During the run, a follower was isolated and a leader crashed, but billing processed every record. This is the
        final state of P1:
      </p>
      <p class="formula">{end ? lagFormula(end.moment) : <RecordingStatus recording={recording} />}</p>
      <p>
        The sandbox continues this run, including its history. Experiment with the partition count, the replication
        factor, <code>acks</code>, broker crashes and the size of the consumer group. For the cases in which these
        components do not behave as you may expect, read{" "}
        <Link to="learn/misconceptions">Edge cases and misconceptions</Link>.
      </p>
      <p>
        {link && (
          <a class="watch" href={link}>
            Open this cluster in the sandbox
          </a>
        )}
      </p>
    </section>
  );
}

/** Returns the id of the section that is one third of the way down the viewport. */
function useCurrentSection() {
  const [current, setCurrent] = useState<string | null>(null);
  useEffect(() => {
    const observer = new IntersectionObserver(
      (entries) => entries.forEach(({ isIntersecting, target }) => isIntersecting && setCurrent(target.id)),
      { rootMargin: "-33% 0px -66%" },
    );
    document.querySelectorAll("section[id]").forEach((section) => observer.observe(section));
    return () => observer.disconnect();
  }, []);
  return current;
}
