package io.kintsugi.gateway.s3;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;

/// An S3 request as text, and the variants in which clients might send it.
///
/// @param params of the form `name=value`, or the bare name of a sub-resource
/// @param headers of the form `name: value`
public record RequestSample(
    String method, String path, List<String> params, List<String> headers, String body) {
  private static final Pattern START_TAG = Pattern.compile("<(\\w+)[^>]*>");
  private static final String NAMESPACE = " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"";
  private static final ObjectMapper JSON = new ObjectMapper();

  /// Parses a request line, header lines and, after an empty line, a body whose lines are joined.
  public static RequestSample parse(String text) {
    var parts = text.strip().split("\n\n", 2);
    var lines = parts[0].lines().toList();
    var request = lines.getFirst().split("[ ?&]", -1);
    var body = parts.length == 1 ? "" : parts[1].replace("\n", "");
    return new RequestSample(
        request[0],
        request[1],
        List.of(request).subList(2, request.length),
        lines.subList(1, lines.size()),
        body.replaceFirst("^<\\w+", "$0" + NAMESPACE));
  }

  public String target() {
    return params.isEmpty() ? path : path + "?" + String.join("&", params);
  }

  /// Returns the variants by their description. Each differs from this request in one respect.
  public Map<String, RequestSample> variants() throws JsonProcessingException {
    var variants = new LinkedHashMap<String, RequestSample>();
    vary(
        params,
        "=",
        (name, changed) ->
            variants.put(name, new RequestSample(method, path, changed, headers, body)));
    vary(
        headers,
        ": ",
        (name, changed) ->
            variants.put(name, new RequestSample(method, path, params, changed, body)));
    BiConsumer<String, String> bodies =
        (name, changed) ->
            variants.putIfAbsent(name, new RequestSample(method, path, params, headers, changed));
    if (body.startsWith("<")) {
      varyXml(bodies);
    } else if (body.startsWith("{")) {
      var root = JSON.readTree(body);
      varyJson(root, root, bodies);
    }
    variants.values().removeIf(this::equals);
    return variants;
  }

  /// Leaves alone what selects the operation.
  private static void vary(
      List<String> pairs, String separator, BiConsumer<String, List<String>> out) {
    for (int i = 0; i < pairs.size(); i++) {
      var pair = pairs.get(i).split(separator, 2);
      if (pair.length == 2 && !pair[0].equals("uploadId")) {
        var changed = new ArrayList<>(pairs);
        changed.set(i, pair[0] + separator);
        out.accept("empty " + pair[0], List.copyOf(changed));
        changed.set(i, pair[0] + separator + otherCase(pair[1]));
        out.accept("other case of " + pair[0], List.copyOf(changed));
        changed.remove(i);
        out.accept("without " + pair[0], List.copyOf(changed));
      }
    }
    out.accept(separator.equals("=") ? "reordered query" : "reordered headers", pairs.reversed());
  }

  /// Changes only what looks like a keyword.
  private static String otherCase(String value) {
    if (value.matches("true|false|url")) {
      return value.toUpperCase(Locale.ROOT);
    }
    return value.matches("[A-Z][\\w]+") ? value.toLowerCase(Locale.ROOT) : value;
  }

  /// Relies on no element containing another of the same name.
  private void varyXml(BiConsumer<String, String> out) {
    out.accept("without namespace", body.replace(NAMESPACE, ""));
    out.accept("with declaration", "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n" + body);
    out.accept("indented", body.replaceAll("(</\\w+>|<\\w+[^>]*>(?=<\\w))", "$1\n  "));
    for (var tag : START_TAG.matcher(body).results().toList()) {
      var name = tag.group(1);
      int contentEnd = body.indexOf("</" + name + ">", tag.end());
      var content = body.substring(tag.end(), contentEnd);
      var head = body.substring(0, tag.end());
      var tail = body.substring(contentEnd);
      out.accept(
          "without <" + name + ">",
          body.substring(0, tag.start()) + tail.substring(name.length() + 3));
      out.accept("empty <" + name + ">", head + tail);
      out.accept("other case of <" + name + ">", head + otherCase(content) + tail);
      if (content.startsWith("<")) {
        var children =
            Pattern.compile("<(\\w+)[^>]*>.*?</\\1>")
                .matcher(content)
                .results()
                .map(m -> m.group())
                .toList();
        out.accept("reordered <" + name + ">", head + String.join("", children.reversed()) + tail);
      }
    }
  }

  private static void varyJson(JsonNode root, JsonNode node, BiConsumer<String, String> out) {
    if (node instanceof ObjectNode object) {
      for (var member : List.copyOf(object.deepCopy().properties())) {
        var name = member.getKey();
        var value = member.getValue();
        object.remove(name);
        out.accept("without \"" + name + "\"", root.toString());
        object.set(
            name,
            value.isTextual()
                ? object.textNode("")
                : value.isArray() ? object.arrayNode() : object.objectNode());
        out.accept("empty \"" + name + "\"", root.toString());
        if (value.isArray()) {
          object.set(name, value.get(0));
          out.accept("single \"" + name + "\"", root.toString());
        }
        object.set(name, value);
      }
    }
    node.valueStream().toList().forEach(child -> varyJson(root, child, out));
  }
}
