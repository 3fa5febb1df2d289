import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;

/** A customer's order count and total order value. Both jobs use this class. */
public record Total(String customer, long orders, long cents) {
    private static final ObjectMapper JSON = new ObjectMapper();
    /** The JDBC sink needs a schema, which Connect's JsonConverter expects next to each payload. */
    private static final String ENVELOPE = """
        {"schema": {"type": "struct", "fields": [{"field": "customer", "type": "string"}, \
        {"field": "orders", "type": "int64"}, {"field": "cents", "type": "int64"}]}, "payload": %s}""";

    /** Converts one record from the topic "orders" into a total that covers only that order. */
    public static Total ofOrder(String json) {
        JsonNode order = parse(json.getBytes(StandardCharsets.UTF_8));
        return new Total(order.get("customer").asText(), 1, order.get("cents").asLong());
    }

    public Total plus(Total other) {
        return new Total(customer, orders + other.orders, cents + other.cents);
    }

    public byte[] serialize() {
        return ENVELOPE.formatted(JSON.<JsonNode>valueToTree(this)).getBytes(StandardCharsets.UTF_8);
    }

    public static Total deserialize(byte[] json) {
        return JSON.convertValue(parse(json).get("payload"), Total.class);
    }

    private static JsonNode parse(byte[] json) {
        try {
            return JSON.readTree(json);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
