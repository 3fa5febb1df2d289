package kafkatests;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import net.bytebuddy.implementation.bind.annotation.Argument;

/**
 * Chooses ports for Kafka's test kit from this worker's own range.
 *
 * <p>The kit binds a port, and the harness releases it for Ottla to bind. Another socket could take an ephemeral port
 * in between.
 */
public final class Ports {
    private static final int FIRST = Integer.getInteger("harness.ports.first");
    private static final int COUNT = Integer.getInteger("harness.ports.count");
    private static int next;

    /** Binds the address. If its port is 0, binds the next free port of the range. */
    public static synchronized ServerSocketChannel open(@Argument(1) InetSocketAddress address) throws IOException {
        for (int attempt = 1; ; attempt++) {
            int port = address.getPort() == 0 ? FIRST + next++ % COUNT : address.getPort();
            ServerSocketChannel channel = ServerSocketChannel.open();
            try {
                return channel.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            } catch (BindException e) {
                channel.close();
                if (attempt == COUNT) {
                    throw e;
                }
            }
        }
    }
}
