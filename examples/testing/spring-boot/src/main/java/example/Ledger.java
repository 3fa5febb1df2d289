package example;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.stereotype.Service;

/** Adds up the invoices of each order. */
@Service
class Ledger {
    private final Map<String, Long> dueCents = new ConcurrentHashMap<>();

    @KafkaListener(topics = "invoices", groupId = "ledger", properties = "group.protocol=consumer")
    void book(ConsumerRecord<String, String> invoice) {
        dueCents.merge(invoice.key(), Long.parseLong(invoice.value()), Long::sum);
    }

    long dueCents(String orderId) {
        return dueCents.getOrDefault(orderId, 0L);
    }
}
