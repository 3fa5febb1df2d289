// The guide's first chapter, and the front page of the static site. It builds Kafka one idea at a time, and uses no
// term before it has explained it.

import type { ComponentChildren } from "preact";
import type { ControlKind } from "../../../controls/commands";
import { KeyField, SendButton } from "../../../guide/controls";
import { Cluster } from "../../../guide/drawings";
import { type DrawingProps, Figure } from "../../../guide/figure";
import { CommonBelief, Link } from "../../../guide/prose";
import type { Script } from "../../../guide/script";
import { IS_SITE } from "../../../shell/site";
import type { Claims } from "../../../simulation/claim";
import { Concepts } from "./concepts";
import * as designs from "./designs";
import { PlainDetails } from "./details";
import { TOURS } from "../../../shell/tours";
import { LIFECYCLE } from "./lifecycle";
import { Sketch } from "./sketch";
import "./intro.css";

const FirstSketch = (props: DrawingProps) => <Sketch {...props} isFirst />;
// A broker that restarts registers with the controller, which then elects a leader. A frozen one simply carries on.
const UncontrolledSketch = (props: DrawingProps) => <Sketch {...props} switchedOff="freeze" />;
const ControllerSketch = (props: DrawingProps) => <Sketch {...props} hasController />;
const GroupSketch = (props: DrawingProps) => <Sketch {...props} hasGroup />;

interface DesignProps {
  name: string;
  claims: Claims;
  script: Script;
  kinds: ControlKind[];
  drawing?: typeof FirstSketch;
  children?: ComponentChildren;
}

const Design = ({ drawing = Sketch, children = null, ...figure }: DesignProps) => (
  <Figure {...figure} drawing={drawing} controls={children} details={PlainDetails} />
);

export function Introduction() {
  return (
    <>
      <p>
        A shop takes an order, and other programs must act on it, though they may be busy or down. So the shop just
        writes it down, as a <dfn>record</dfn> at the end of a list called a <dfn>log</dfn>. Try it:
      </p>
      <Figure
        name="One log"
        claims={["a record keeps its offset"]}
        script={designs.ONE_LOG}
        drawing={FirstSketch}
        kinds={[]}
        details={PlainDetails}
        placeholder={import.meta.env.FIRST_FIGURE}
        appearance="bare"
      />
      <p class="real" role="note">
        <b>This is not an animation.</b> Every figure runs the real server and client code of{" "}
        <Link to="docs/">Ottla</Link>, which is compatible with Kafka{IS_SITE && ", in your browser"}. Only the clock,
        the network and the disks are simulated. Know Kafka already?{" "}
        <Link to="explore/cluster">See all of it at once</Link>.
      </p>
      <p>
        That is nearly all that a log can do. Records are added at the end, and are never edited or reordered, so each
        keeps its number for good. That number is its <dfn>offset</dfn>. Click on a record to look inside: its{" "}
        <dfn>value</dfn> is the order, and its <dfn>key</dfn> says whom it is about. We draw each shopper’s key with its
        own color and letter.
      </p>
      <p>
        A program that writes records is a <dfn>producer</dfn>, and the server that keeps the log on its disk is a{" "}
        <dfn>broker</dfn>. It seems too simple to be useful. Let’s use it anyway, and repair it each time it breaks. By
        the end of this page, we will have built Apache Kafka.
      </p>

      <h2>Someone reads it</h2>
      <p>
        A program that reads the log is a <dfn>consumer</dfn>. Ours is called billing. It fetches a record, charges the
        shopper, and then <dfn>commits</dfn>: it saves the offset of the next record to read, like a bookmark. The
        number of records past the bookmark is its <dfn>lag</dfn>.
      </p>
      <p>Switch billing off with its power button, wait a moment, and switch it on again.</p>
      <Design
        name="Two consumers"
        claims={["a record keeps its offset", "the lag is what follows the committed offset"]}
        script={designs.READERS}
        kinds={["consumerPower"]}
      />
      <CommonBelief>
        that Kafka is a message queue. A queue deletes a message once it is consumed. A log keeps it, for a week by
        default.
      </CommonBelief>
      <p>
        The shop never noticed, and billing carried on from its bookmark. Now switch on audit, which has never run. It
        reads every order from offset 0, because reading takes nothing out of a log. A new reader costs one more
        bookmark, and nobody has to change the shop.
      </p>

      <h2>Too many orders</h2>
      <p>
        Charging a card takes about a third of a second. That was fine until the shop became popular. The slider sets
        how many records it sends per second.
      </p>
      <Design
        name="One consumer falls behind"
        claims={["the lag is what follows the committed offset"]}
        script={designs.OVERLOADED}
        kinds={["rate"]}
      />
      <p>
        Nothing fails, and yet each shopper waits longer than the last. A second copy of billing would not help: with a
        bookmark of its own, it would charge everyone again.
      </p>
      <p>
        So let’s split the log in three, and give each part its own broker and its own consumer. The parts are{" "}
        <dfn>partitions</dfn>, here P0 to P2, and together they form a <dfn>topic</dfn>. The producer deals the records
        out in turn, like cards. One of the consumers, C2, has just been off for three seconds.
      </p>
      <Design
        name="Records are dealt out in turn"
        claims={["the partitions take turns"]}
        script={designs.IN_TURN}
        kinds={["consumerPower"]}
      />
      <p>
        Three consumers are fast enough, but we have broken something. One shopper’s records are now spread over three
        logs, and nothing keeps those logs in step. While C2 was away, the others ran ahead. “Cancel my order” can now
        be handled before the order.
      </p>

      <h2>Same key, same partition</h2>
      <p>
        We never needed all orders in sequence, only each shopper’s. So the producer <dfn>hashes</dfn> the key, which
        scrambles it into a number, and that number picks the partition. Here is the same pause again. Watch where each
        letter goes, or send your own name a few times.
      </p>
      <Design
        name="The key picks the partition"
        claims={["one key, one partition"]}
        script={designs.BY_KEY}
        kinds={["consumerPower"]}
      >
        <KeyField initial="uma" />
      </Design>
      <p>
        A consumer can still fall behind, but a shopper’s records queue up in one log, where none can overtake another.
        This is the only order that Kafka promises: within a partition, never across them.
      </p>

      <h2>A broker dies</h2>
      <p>
        With three machines, we have three times as many that can fail. Let’s leave the consumers aside for a moment and
        pull a plug.
      </p>
      <Design
        name="A broker is off"
        claims={["a crash keeps the log", "one key, one partition"]}
        script={designs.BROKER_DOWN}
        kinds={["brokerPower"]}
      />
      <p>
        The producer cannot send those shoppers’ records elsewhere without mixing up their order, so it holds on to
        them. Switch Broker 2 on, and they pour in. We were lucky: had its disk died, P1 would be gone for good.
      </p>
      <p>
        The cure is to keep each partition on several brokers. We’ll follow just one partition, with three copies called{" "}
        <dfn>replicas</dfn>. One is the <dfn>leader</dfn>, which takes the writes. The <dfn>followers</dfn> fetch from
        it, much as consumers do. A line called the <dfn>high watermark</dfn> marks how far all of them have got. Only
        when it passes a record may consumers read it, and only then does the producer get its <dfn>ack</dfn>, the
        acknowledgment that the record is safe.
      </p>
      <p>All this takes a few milliseconds, so send a record and watch it in slow motion.</p>
      <Design
        name="Three replicas"
        claims={["a crash keeps the log", "without a controller, the leader stays"]}
        script={designs.REPLICATED}
        drawing={UncontrolledSketch}
        kinds={["brokerPower"]}
      >
        <SendButton />
      </Design>
      <p>
        Now switch off the leader, and send again. Two perfect copies stand by, and nothing happens. Reset, switch off a
        follower instead, and send: the leader waits for it forever. Our records are safe, but <i>any</i> of three
        machines can now stop the shop.
      </p>

      <h2>Someone has to decide</h2>
      <p>
        A follower cannot simply promote itself. To it, a dead leader and a broken cable look the same, and two leaders
        would write two different logs. So we leave the decision to a <dfn>controller</dfn>. Each broker sends it a{" "}
        <dfn>heartbeat</dfn>, which refills that broker’s ring. When a ring runs empty, the broker counts as dead.
      </p>
      <p>
        The controller also keeps the list of replicas that are alive and up to date: the <dfn>in-sync replicas</dfn>,
        or ISR. The high watermark waits only for those, and a new leader is chosen from among them. Switch off the
        leader once more.
      </p>
      <Design
        name="The controller elects a leader"
        claims={["a crash keeps the log", "only an unclean election loses acknowledged records"]}
        script={designs.CONTROLLED}
        kinds={["brokerPower"]}
        drawing={ControllerSketch}
      />
      <p>
        After a few seconds, the producer finds the new leader and sends what it was holding. No acknowledged record is
        missing, and that is no accident: an ack meant that the whole ISR had the record. Switch the old leader on, and
        it returns as a follower.
      </p>
      <p>
        And if the controller dies? In production there are usually three, which agree by majority vote with a protocol
        called <dfn>KRaft</dfn>. What they agree on is, of course, a log.
      </p>

      <h2>A consumer dies</h2>
      <p>Back to billing, where each consumer is still tied to one partition.</p>
      <Design
        name="A consumer is off"
        claims={["one partition, one consumer", "the lag is what follows the committed offset"]}
        script={designs.CONSUMER_DOWN}
        kinds={["consumerPower"]}
      />
      <p>
        We have seen this problem before, and the same trick works. The consumers form a <dfn>consumer group</dfn>, and
        send heartbeats to one of the brokers, their <dfn>group coordinator</dfn>. Whenever one joins, leaves or falls
        silent, the group <dfn>rebalances</dfn>: it divides the partitions again. Switch a consumer off, or add and
        remove some with + and −.
      </p>
      <Design
        name="A consumer group rebalances"
        claims={["one partition, one consumer"]}
        script={designs.GROUP}
        kinds={["consumerPower", "members"]}
        drawing={GroupSketch}
      />
      <p>
        Did you try a fourth consumer? It stays idle, because a partition has only one reader in a group. And look at
        billing’s total after a crash or two. A partition’s new owner resumes at the last commit, and these consumers
        commit only every two seconds. Whatever the old owner charged since then is charged again. That problem gets{" "}
        <Link to="learn/offsets">a chapter of its own</Link>.
      </p>
      <p>
        One question is left: where are the bookmarks kept, so that they survive a crash? By now you can guess. They are
        records in a replicated log, a topic named <code>__consumer_offsets</code>.
      </p>

      <h2>The whole cluster</h2>
      <p>
        Here is everything at once, as it runs in production. The brokers together are a <dfn>cluster</dfn>. Each row is
        a broker, and each column is a partition with three replicas, so its <dfn>replication factor</dfn> (RF) is 3.
        Every broker leads one partition and follows the other two. A log’s <dfn>log end offset</dfn> (LEO) is the
        offset that its next record will get, and <code>acks=all</code> is the producer’s request to wait for the whole
        ISR. Step in whenever you like: the scissors cut a network link, and the hourglass slows it.
      </p>
      <Figure
        name="The lifecycle of a record in a cluster"
        claims={["one key, one partition", "a crash keeps the log"]}
        script={LIFECYCLE}
        drawing={Cluster}
        appearance="wide"
      />
      <p>
        It would have been a bewildering picture to start with, but each part is there because something broke without
        it. The same design carries <Link to="explore/sandbox?variant=payments">payments</Link>,{" "}
        <Link to="explore/sandbox?variant=analytics">analytics</Link> and the messages between{" "}
        <Link to="explore/sandbox?variant=orders">microservices</Link>. Underneath, it is still a list to which you can
        only append.
      </p>

      <h2>Kafka in 10 concepts</h2>
      <Concepts />
      <p>
        Each concept links to a chapter that goes deeper. The guide describes Apache Kafka 4.x, and notes where Ottla
        differs. Its figures shorten some timeouts: a ring on this page lasts as little as 4 seconds, where Kafka gives
        a broker 9 and a consumer 45. Where this page does without a controller or a group, the timeout is simply longer
        than the run, and a broker that is off is only suspended. To break things on a larger scale, build a cluster in
        the <Link to="explore/sandbox">sandbox</Link>.
      </p>
      <p>If you would rather watch than read on, three tours narrate a whole cluster:</p>
      <ul>
        {TOURS.map(({ href, title, summary }) => (
          <li>
            <Link to={href}>{title}</Link>. {summary}
          </li>
        ))}
      </ul>
    </>
  );
}
