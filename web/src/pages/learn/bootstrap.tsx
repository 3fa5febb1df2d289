import { Connections } from "../../guide/connections";
import { CommandButton } from "../../guide/controls";
import { Figure } from "../../guide/figure";
import { CommonBelief, Definition, Definitions, InOttla } from "../../guide/prose";
import { allAcked, fault, ordersSpec, type Script, send } from "../../guide/script";
import { SECOND } from "../../text/format";

const sendToAll = [0, 1, 2].map((partition) => send(1, partition));

const script: Script = {
  spec: ordersSpec({
    partitions: sendToAll.length,
    rf: 1,
    producer: { "request.timeout.ms": "2000", "delivery.timeout.ms": "8000" },
  }),
  narrationSteps: [
    {
      do: sendToAll,
      until: allAcked,
      text: "From one broker’s metadata, checkout has learned all three leaders. It has its own connection to each.",
    },
    {
      do: [send(1, 2)],
      until: { kinds: ["producer.acked"] },
      highlight: "broker:3",
      text: "A record for P2 goes straight to Broker 3, whichever broker the producer asked first.",
    },
    {
      do: [fault("cut", "prod:checkout", "broker:2"), send(1, 1)],
      until: SECOND,
      text: "Now suppose that Broker 2’s address does not work from checkout’s machine. A record for P1 waits.",
    },
    {
      do: [send(1, 0)],
      until: { kinds: ["producer.acked"] },
      highlight: "broker:1",
      text: "The other partitions still work. Broker 2 is healthy, so the controller has no reason to replace it.",
    },
    {
      until: { kinds: ["producer.failed"] },
      prediction: {
        question: "Broker 2 is healthy, but checkout cannot reach it. What happens to a record for P1?",
        choices: ["another broker forwards it", "P1 gets a new leader", "its send times out"],
        answer: "its send times out",
      },
      text: "No other broker can take the record. The send times out after delivery.timeout.ms, 8 s in this figure.",
    },
  ],
};

export function Bootstrap() {
  return (
    <>
      <p>
        Your client connects, and it can list the topics. Then a send times out. How can a cluster be reachable and
        unreachable at the same time?
      </p>
      <CommonBelief>
        that the bootstrap server forwards records to the right broker. No broker does that, so one load balancer
        address in front of all brokers is not enough.
      </CommonBelief>
      <p>
        A client connects in two stages. First it asks any address in <code>bootstrap.servers</code> for the cluster’s
        metadata: the leader of each partition, and the address of each broker. Then it connects to the leaders
        directly, <i>at the addresses in that response</i>. The address that you configured was only an introduction.
      </p>
      <Figure
        name="A client connects to every leader"
        claims={["only its leader takes a record"]}
        script={script}
        drawing={Connections}
        controls={<CommandButton label="Send to every partition" commands={sendToAll} />}
      />
      <p>
        List two or three bootstrap servers, so that a client can start while one of them is down. A running client asks
        the brokers that it already knows. Since Kafka 4.0, the Java client returns to the bootstrap servers if none of
        those responds.
      </p>
      <h2>Where the addresses come from</h2>
      <p>Each broker reports its own address, and it has two settings that are easy to confuse.</p>
      <Definitions>
        <Definition term="listeners">
          Where the broker accepts connections, such as <code>PLAINTEXT://0.0.0.0:9092</code>.
        </Definition>
        <Definition term="advertised.listeners">
          Where it tells clients to connect. This address must work <i>from the client’s machine</i>.
        </Definition>
      </Definitions>
      <p>
        The classic mistake is a broker in a container that advertises <code>kafka:9092</code>. Your laptop reaches it
        through a published port, receives the metadata, and cannot resolve <code>kafka</code>. Advertise{" "}
        <code>localhost</code> instead, and clients in other containers try to connect to themselves. The fix is one
        listener for each network:
      </p>
      <p class="formula">
        <code>
          listeners=INSIDE://:9092,OUTSIDE://:19092
          <br />
          advertised.listeners=INSIDE://kafka:9092,OUTSIDE://localhost:19092
        </code>
      </p>
      <p>
        A client is given the advertised addresses of the listener on which it asked. The names are yours to choose, and{" "}
        <code>listener.security.protocol.map</code> says which of them use TLS.
      </p>
      <InOttla>
        Without <code>advertised.listeners</code>, a node advertises to each client the address that the client
        connected to. Apache Kafka advertises the host in <code>listeners</code>, or else the machine’s name. If a
        container’s port is published under another number, both need the setting.
      </InOttla>
    </>
  );
}
