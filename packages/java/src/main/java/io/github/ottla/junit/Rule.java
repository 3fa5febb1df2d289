package io.github.ottla.junit;

import java.time.Duration;

/** A rule in the cluster. Its methods fail once it is removed. */
public final class Rule {
    private final FaultApi api;
    private final String path;

    Rule(FaultApi api, String id) {
        this.api = api;
        this.path = "/rules/" + id;
    }

    /** Returns how often the rule has fired. */
    public long hits() {
        return Long.parseLong(api.get(path).get("hits").text());
    }

    /** Returns how many requests the rule has selected. */
    public long matches() {
        return Long.parseLong(api.get(path).get("matches").text());
    }

    /** Waits until the rule has fired this often. Throws {@link OttlaException} after 10 seconds. */
    public void awaitHits(long hits) {
        awaitHits(hits, Duration.ofSeconds(10));
    }

    /** Waits until the rule has fired this often. Throws {@link OttlaException} after the timeout. */
    public void awaitHits(long hits, Duration timeout) {
        api.waitingFor(timeout).get(path + "?hits=" + hits + "&timeout_ms=" + timeout.toMillis());
    }

    /** Removes the rule. Its delayed and held requests continue. */
    public void remove() {
        api.delete(path);
    }
}
