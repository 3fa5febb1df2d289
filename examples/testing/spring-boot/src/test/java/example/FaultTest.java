package example;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.ottla.junit.Cluster;
import io.github.ottla.junit.Fault;
import io.github.ottla.junit.OttlaTest;
import io.github.ottla.junit.Rule;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest
@OttlaTest(topics = {"orders", "orders-dlt", "invoices"}, partitions = 3)
class FaultTest {
    @Autowired Checkout checkout;
    @Autowired Ledger ledger;
    @Autowired Cluster ottla;

    @Test
    void aRejectedInvoiceIsSentAgain() {
        Rule rule = ottla.addRule(Fault.error("TOPIC_AUTHORIZATION_FAILED").api("Produce").topic("invoices").times(1));

        checkout.place("lamp", 1000);
        awaitProcessed();

        assertThat(rule.hits()).isEqualTo(1);
        assertThat(ledger.dueCents("lamp")).isEqualTo(1500);
    }

    @Test
    void anOrderIsGivenUpAfterThreeAttempts() {
        Rule rule = ottla.addRule(Fault.error("TOPIC_AUTHORIZATION_FAILED").api("Produce").topic("invoices"));

        checkout.place("rug", 1000);
        awaitProcessed();

        assertThat(rule.hits()).isEqualTo(3);
        assertThat(ledger.dueCents("rug")).isZero();
    }

    @Test
    void aLostResponseDoesNotBillTwice() {
        Rule rule = ottla.addRule(Fault.disconnect().api("Produce").topic("invoices").after().times(1));

        checkout.place("chair", 1000);
        awaitProcessed();

        assertThat(rule.hits()).isEqualTo(1);
        assertThat(ledger.dueCents("chair")).isEqualTo(1500);
    }

    @Test
    void billingRejoinsItsGroupAfterAnEviction() {
        ottla.awaitAssigned("billing");
        ottla.evictMember("billing");
        ottla.awaitAssigned("billing");

        checkout.place("desk", 1000);
        awaitProcessed();

        assertThat(ledger.dueCents("desk")).isEqualTo(1500);
    }

    private void awaitProcessed() {
        ottla.awaitCaughtUp("billing", "orders");
        ottla.awaitCaughtUp("ledger", "invoices");
    }
}
