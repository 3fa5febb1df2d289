package kafkatests;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HashMap;
import java.util.Map;
import net.bytebuddy.implementation.bind.annotation.Argument;
import net.bytebuddy.implementation.bind.annotation.This;
import org.apache.kafka.common.test.PreboundSocketFactoryManager;
import org.apache.kafka.server.ServerSocketFactory;

/**
 * Chooses the ports of the nodes, from a block that only this JVM uses.
 *
 * <p>Kafka's test kit reserves a port by listening on it. That does not work for another process: a child that is being
 * spawned holds a copy of each of the JVM's sockets, so a port can stay in use after the JVM has closed it.
 */
public final class Ports {
    // Some tests expect that nothing listens on port 12345. The other suites and the ephemeral ports are above END.
    private static final int START = 13000;
    private static final int END = 20000;
    private static final int BLOCK_SIZE = 250;
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    /** The test kit gives each node its own socket factory, which therefore identifies the node. */
    private record Listener(ServerSocketFactory node, String name) { }

    private static final Map<Listener, Integer> RESERVED = new HashMap<>();
    /** Holds the block's first port until the JVM exits, which keeps out other workers, even those of other runs. */
    private static final ServerSocket BLOCK_LOCK = lockBlock();
    private static int offset;

    /** Replaces the method with which the test kit reserves a port before it creates the node. */
    public static synchronized int reserve(
        @This PreboundSocketFactoryManager kit, @Argument(0) int nodeId, @Argument(1) String listener
    ) {
        return RESERVED.computeIfAbsent(new Listener(kit.getOrCreateSocketFactory(nodeId), listener), key -> next());
    }

    /** Returns the port that the test kit has reserved, or else the configured one, or a new one if that is 0. */
    static synchronized int choose(ServerSocketFactory node, String listener, int configured) {
        Integer reserved = RESERVED.get(new Listener(node, listener));
        if (reserved != null) {
            return reserved;
        }
        return configured == 0 ? next() : configured;
    }

    private static int next() {
        for (int attempt = 1; attempt < BLOCK_SIZE; attempt++) {
            offset = offset % (BLOCK_SIZE - 1) + 1;
            int port = BLOCK_LOCK.getLocalPort() + offset;
            if (!hasListener(port)) {
                return port;
            }
        }
        throw new IllegalStateException("every port of the block at " + BLOCK_LOCK.getLocalPort() + " is in use");
    }

    private static boolean hasListener(int port) {
        try {
            new Socket(LOOPBACK, port).close();
            return true;
        } catch (ConnectException refused) {
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static ServerSocket lockBlock() {
        for (int port = START; port < END; port += BLOCK_SIZE) {
            try {
                return new ServerSocket(port, 1, LOOPBACK);
            } catch (BindException taken) {
                // Another worker has this block.
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
        throw new IllegalStateException("every block of ports from " + START + " to " + END + " is in use");
    }
}
