package example;

import static org.awaitility.Awaitility.await;

import io.github.ottla.junit.OttlaTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest
@OttlaTest(topics = {"orders", "orders-dlt", "invoices"}, partitions = 3)
class BillingTest {
    @Autowired Checkout checkout;
    @Autowired Ledger ledger;

    @Test
    void anInvoiceIncludesShipping() {
        checkout.place("teapot", 2000);

        await().until(() -> ledger.dueCents("teapot") == 2500);
    }

    @Test
    void eachOrderHasItsOwnInvoice() {
        checkout.place("cup", 300);
        checkout.place("saucer", 200);

        await().until(() -> ledger.dueCents("cup") == 800 && ledger.dueCents("saucer") == 700);
    }
}
