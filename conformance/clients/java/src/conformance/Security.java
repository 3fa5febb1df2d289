package conformance;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.HashMap;
import java.util.Map;

/** The security properties of every client in this process. See harness/security/logins.py. */
final class Security {
    private static final Map<String, String> PROPERTIES = read();

    private Security() {}

    /** Returns a mutable copy of {@code settings} that includes the security properties. */
    static Map<String, Object> addTo(Map<String, ?> settings) {
        Map<String, Object> result = new HashMap<>(PROPERTIES);
        result.putAll(settings);
        return result;
    }

    private static Map<String, String> read() {
        String json = System.getenv().getOrDefault("CLIENT_SECURITY", "{}");
        try {
            Map<String, String> properties = new ObjectMapper().readValue(json, new TypeReference<>() {});
            String tokenUrl = properties.get("sasl.oauthbearer.token.endpoint.url");
            if (tokenUrl != null) {
                System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", tokenUrl);
            }
            return properties;
        } catch (JsonProcessingException e) {
            throw new IllegalArgumentException("CLIENT_SECURITY is not a JSON object of strings", e);
        }
    }
}
