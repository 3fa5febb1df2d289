package io.github.ottla.junit;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A JSON value. A library would conflict with the version that the application under test uses.
 *
 * @param text a string, a number or a boolean as text, and otherwise null
 * @param fields the fields of an object
 * @param items the items of an array
 */
record Json(String text, Map<String, Json> fields, List<Json> items) {
    /** A string, a bracket, or another literal. The input comes from Ottla, so separators are skipped unchecked. */
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|[\\[\\]{}]|[\\w.+-]+");
    private static final Pattern ESCAPE = Pattern.compile("\\\\u(\\p{XDigit}{4})|\\\\.");
    private static final Pattern NEEDS_ESCAPE = Pattern.compile("[\"\\\\\\p{Cntrl}]");

    Json get(String name) {
        Json field = fields.get(name);
        if (field == null) {
            throw new OttlaException("ottla sent no " + name + "; use the binary of this package's version");
        }
        return field;
    }

    static Json parse(String json) {
        Matcher tokens = TOKEN.matcher(json);
        return parse(next(tokens), tokens);
    }

    private static Json parse(String first, Matcher tokens) {
        Map<String, Json> fields = new LinkedHashMap<>();
        List<Json> items = new ArrayList<>();
        String text = null;
        switch (first) {
            case "{" -> {
                for (String key = next(tokens); !key.equals("}"); key = next(tokens)) {
                    fields.put(unquote(key), parse(next(tokens), tokens));
                }
            }
            case "[" -> {
                for (String token = next(tokens); !token.equals("]"); token = next(tokens)) {
                    items.add(parse(token, tokens));
                }
            }
            case "null" -> {}
            default -> text = first.startsWith("\"") ? unquote(first) : first;
        }
        return new Json(text, fields, items);
    }

    private static String next(Matcher tokens) {
        if (!tokens.find()) {
            throw new OttlaException("ottla sent incomplete JSON");
        }
        return tokens.group();
    }

    private static String unquote(String string) {
        return ESCAPE.matcher(string.substring(1, string.length() - 1)).replaceAll(escape -> {
            if (escape.group(1) != null) {
                return Matcher.quoteReplacement(Character.toString(Integer.parseInt(escape.group(1), 16)));
            }
            return escape.group().equals("\\/") ? "/" : Matcher.quoteReplacement(escape.group().translateEscapes());
        });
    }

    /** Writes an object whose values are strings, numbers and booleans. */
    static String write(Map<String, ?> fields) {
        return fields.entrySet().stream()
                .map(field -> literal(field.getKey()) + ":" + literal(field.getValue()))
                .collect(joining(",", "{", "}"));
    }

    private static String literal(Object value) {
        if (!(value instanceof String string)) {
            return value.toString();
        }
        String escaped = NEEDS_ESCAPE.matcher(string).replaceAll(c -> "\\\\u%04x".formatted(c.group().codePointAt(0)));
        return '"' + escaped + '"';
    }
}
