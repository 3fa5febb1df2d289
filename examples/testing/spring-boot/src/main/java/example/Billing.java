package example;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.stereotype.Service;

/** Writes an invoice for each order. */
@Service
class Billing {
    private final KafkaTemplate<String, String> kafka;
    private final long shippingCents;

    Billing(KafkaTemplate<String, String> kafka, @Value("${shop.shipping-cents}") long shippingCents) {
        this.kafka = kafka;
        this.shippingCents = shippingCents;
    }

    @KafkaListener(topics = "orders", groupId = "billing")
    void bill(ConsumerRecord<String, String> order) {
        long cents = Long.parseLong(order.value()) + shippingCents;
        // Without the wait, the order would be committed even if its invoice is rejected.
        kafka.send("invoices", order.key(), Long.toString(cents)).join();
    }
}
