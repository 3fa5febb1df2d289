package example;

import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.stereotype.Service;

/** Accepts orders. */
@Service
class Checkout {
    private final KafkaTemplate<String, String> kafka;

    Checkout(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    /** Returns once the order is stored. */
    void place(String orderId, long cents) {
        kafka.send("orders", orderId, Long.toString(cents)).join();
    }
}
