package io.github.ottla.junit;

/** The cluster did not start, or a call of the fault API failed. */
public final class OttlaException extends RuntimeException {
    private static final long serialVersionUID = 1;

    OttlaException(String message) {
        super(message);
    }

    OttlaException(String message, Throwable cause) {
        super(message, cause);
    }
}
