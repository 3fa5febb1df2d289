package conformance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import org.apache.kafka.common.errors.UnsupportedVersionException;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;

/** Sends raw requests on plain sockets, encoded and decoded by Kafka's generated message classes. */
final class Wire {
    private static final int CORRELATION_ID = 77;
    private static final int RESPONSE_TIMEOUT_MS = 4_000;
    private final String host;
    private final int port;
    private final Map<String, Socket> sockets = new HashMap<>();

    Wire(String bootstrap) {
        int colon = bootstrap.lastIndexOf(':');
        host = bootstrap.substring(0, colon);
        port = Integer.parseInt(bootstrap.substring(colon + 1));
    }

    /**
     * Sends {"api", "version", "body"}. Returns {"response"}, {"closed"}, {"silent"} on timeout, or {"unsendable"} if
     * the version does not support a field.
     *
     * <p>With "wait": false, returns without reading the response. A later call without "body", on the same
     * "connection", reads the response. A new connection goes to "port", or else to the bootstrap port.
     */
    JsonNode exchange(JsonNode request) throws Exception {
        ApiMessageType api = ApiMessageType.valueOf(request.get("api").asText());
        short version = (short) request.get("version").asInt();
        ObjectNode result = JsonNodeFactory.instance.objectNode();
        byte[] frame;
        try {
            frame = request.has("body") ? encode(api, version, request.get("body")) : new byte[0];
        } catch (UnsupportedVersionException e) {
            return result.put("unsendable", e.getMessage());
        }
        ByteBuffer payload = send(request, frame, result);
        if (payload == null) {
            return result;
        }
        ResponseHeaderData header =
            new ResponseHeaderData(new ByteBufferAccessor(payload), api.responseHeaderVersion(version));
        if (header.correlationId() != CORRELATION_ID) {
            result.put("correlation_id", header.correlationId());
        }
        short responseVersion = version;
        if (api == ApiMessageType.API_VERSIONS && (version > api.highestSupportedVersion(true) || version < 0)) {
            responseVersion = 0;
        }
        ApiMessage response = api.newResponse();
        response.read(new ByteBufferAccessor(payload), responseVersion);
        result.set("response", Json.of(response, responseVersion));
        if (payload.hasRemaining()) {
            result.put("trailing_bytes", payload.remaining());
        }
        return result;
    }

    /** Sends the bytes in {"hex"} unchanged, and returns the response frame as {"hex"}. */
    JsonNode frame(JsonNode request) throws Exception {
        ObjectNode result = JsonNodeFactory.instance.objectNode();
        ByteBuffer payload = send(request, HexFormat.of().parseHex(request.get("hex").asText()), result);
        if (payload != null) {
            byte[] bytes = new byte[payload.remaining()];
            payload.get(bytes);
            result.put("hex", HexFormat.of().formatHex(bytes));
        }
        return result;
    }

    private byte[] encode(ApiMessageType api, short version, JsonNode body) throws Exception {
        ApiMessage message = api.newRequest();
        Json.fill(message, body, version);
        // Encode an unsupported version with the schema of the nearest supported one.
        short nearest =
            (short) Math.max(api.lowestSupportedVersion(), Math.min(version, api.highestSupportedVersion(true)));
        short headerVersion = api.requestHeaderVersion(nearest);
        RequestHeaderData header = new RequestHeaderData()
                                       .setRequestApiKey(api.apiKey())
                                       .setRequestApiVersion(version)
                                       .setCorrelationId(CORRELATION_ID)
                                       .setClientId("conformance");
        ByteBuffer head = MessageUtil.toByteBufferAccessor(header, headerVersion).buffer();
        ByteBuffer tail = MessageUtil.toByteBufferAccessor(message, nearest).buffer();
        ByteBuffer all = ByteBuffer.allocate(4 + head.remaining() + tail.remaining());
        all.putInt(head.remaining() + tail.remaining()).put(head).put(tail);
        return all.array();
    }

    private ByteBuffer send(JsonNode request, byte[] frame, ObjectNode result) throws IOException {
        String name = request.path("connection").asText("main");
        Socket socket = sockets.get(name);
        if (socket == null) {
            socket = new Socket(host, request.path("port").asInt(port));
            socket.setTcpNoDelay(true);
            sockets.put(name, socket);
        }
        try {
            socket.setSoTimeout(request.path("silent_after_ms").asInt(RESPONSE_TIMEOUT_MS));
            socket.getOutputStream().write(frame);
            if (!request.path("wait").asBoolean(true)) {
                result.put("sent", true);
                return null;
            }
            DataInputStream in = new DataInputStream(socket.getInputStream());
            byte[] payload = new byte[in.readInt()];
            in.readFully(payload);
            return ByteBuffer.wrap(payload);
        } catch (java.net.SocketTimeoutException e) {
            result.put("silent", true);
        } catch (IOException e) {
            result.put("closed", true);
        }
        sockets.remove(name).close();
        return null;
    }
}
