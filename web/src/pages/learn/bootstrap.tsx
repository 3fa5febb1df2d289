import { CommonBelief, Definition, Definitions, InOttla } from "../../guide/prose";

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
          <br />
          listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,…
          <br />
          inter.broker.listener.name=INSIDE
        </code>
      </p>
      <p>A client is given the advertised addresses of the listener on which it asked.</p>
      <InOttla>
        Without <code>advertised.listeners</code>, a node advertises to each client the address that the client
        connected to. Apache Kafka advertises the host in <code>listeners</code>, or else the machine’s name. If a
        container’s port is published under another number, both need the setting.
      </InOttla>
    </>
  );
}
