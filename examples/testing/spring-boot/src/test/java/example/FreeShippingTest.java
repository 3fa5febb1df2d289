package example;

import static org.awaitility.Awaitility.await;

import io.github.ottla.junit.OttlaTest;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

/** The property gives this class a second application context, whose listeners have the group ids of the first. */
@SpringBootTest(properties = "shop.shipping-cents=0")
@OttlaTest(topics = {"orders", "orders-dlt", "invoices"}, partitions = 3)
class FreeShippingTest {
    @Autowired Checkout checkout;
    @Autowired Ledger ledger;

    @ParameterizedTest
    @ValueSource(strings = {"kettle", "tray", "spoon"})
    void anInvoiceHasTheAmountOfItsOrder(String orderId) {
        checkout.place(orderId, 2000);

        await().until(() -> ledger.dueCents(orderId) == 2000);
    }
}
