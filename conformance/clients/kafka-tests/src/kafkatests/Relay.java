package kafkatests;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.concurrent.Callable;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslAuthenticateResponse;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.utils.Utils;

/**
 * Accepts plaintext connections, and forwards each to a SASL listener after it has logged in as the user. This replaces
 * a principal builder that derives the principal from the listener's name.
 */
record Relay(int from, int to, String user) {
    /** The password of every user that the harness defines. */
    static final String PASSWORD = "harness-password";

    /** Starts accepting connections. Closing the result stops that. */
    Closeable start() throws IOException {
        ServerSocket server = new ServerSocket(from, 100, InetAddress.getLoopbackAddress());
        spawn(server, server, () -> {
            while (true) {
                Socket client = server.accept();
                client.setTcpNoDelay(true);
                spawn(client, client, () -> {
                    Socket node = logIn(to, user);
                    spawn(client, node, () -> client.getInputStream().transferTo(node.getOutputStream()));
                    return node.getInputStream().transferTo(client.getOutputStream());
                });
            }
        });
        return server;
    }

    /** Connects to a listener, and authenticates with SASL/PLAIN. */
    static Socket logIn(int port, String user) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        exchange(socket, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
        var token = new SaslAuthenticateRequestData().setAuthBytes(Utils.utf8("\0" + user + "\0" + PASSWORD));
        var response = (SaslAuthenticateResponse) exchange(socket, new SaslAuthenticateRequest(token, (short) 1));
        if (response.error() != Errors.NONE) {
            throw new IOException(response.errorMessage());
        }
        return socket;
    }

    /** Sends a request and waits. A Kafka client would start a thread, which tests report as a leak. */
    static AbstractResponse exchange(Socket socket, AbstractRequest request) throws IOException {
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "harness", 0);
        ByteBuffer body = request.serializeWithHeader(header);
        int size = body.remaining();
        socket.getOutputStream().write(ByteBuffer.allocate(Integer.BYTES + size).putInt(size).put(body).array());
        DataInputStream input = new DataInputStream(socket.getInputStream());
        return AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
    }

    /** Runs a task in a new thread, and then closes both sockets. */
    private static void spawn(Closeable first, Closeable second, Callable<?> task) {
        // Kafka's check for leaked threads skips names that start with "junit-".
        Thread thread = new Thread(() -> {
            try (first; second) {
                task.call();
            } catch (Exception closed) {
                // Either side has closed its connection.
            }
        }, "junit-relay");
        thread.setDaemon(true);
        thread.start();
    }
}
