package kafka.security.minikdc;

import java.util.Properties;

/** Hides Kafka's Kerberos server, which every SASL test loads and which would need Apache Directory's jars. */
public class MiniKdc {
    public static Properties createConfig() {
        return new Properties();
    }
}
