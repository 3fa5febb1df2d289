package io.github.ottla.junit;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Map;

/** The client of the fault API. */
record FaultApi(String url, Duration timeout) {
    /** Longer than the limits of the server, whose errors say more. */
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final HttpClient HTTP =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();

    FaultApi(String url) {
        this(url, TIMEOUT);
    }

    /** Returns a client for a call that asks the server to wait. */
    FaultApi waitingFor(Duration wait) {
        return new FaultApi(url, timeout.plus(wait));
    }

    Json get(String path) {
        return send("GET", path, BodyPublishers.noBody());
    }

    Json post(String path, Map<String, ?> fields) {
        return send("POST", path, BodyPublishers.ofString(Json.write(fields)));
    }

    void delete(String path) {
        send("DELETE", path, BodyPublishers.noBody());
    }

    private Json send(String method, String path, BodyPublisher body) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(url + path))
                .method(method, body)
                .timeout(timeout)
                .header("Content-Type", "application/json")
                .build();
        try {
            HttpResponse<String> response = HTTP.send(request, BodyHandlers.ofString());
            Json json = Json.parse(response.body());
            if (response.statusCode() >= 400) {
                throw new OttlaException(json.get("error").text() + " (HTTP " + response.statusCode() + ")");
            }
            return json;
        } catch (IOException error) {
            throw new OttlaException("cannot reach the fault API at " + url + ": " + error, error);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new OttlaException("interrupted while waiting for the fault API", error);
        }
    }
}
