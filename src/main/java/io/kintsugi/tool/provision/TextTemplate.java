package io.kintsugi.tool.provision;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Fills in a template from this package's resources, without escaping anything.
///
/// `{{key}}` stands for a value. The lines between `{{#list}}` and `{{/list}}` are repeated for
/// each item of a list, whose values take precedence.
record TextTemplate(Map<String, String> values, Map<String, List<Map<String, String>>> lists) {
  private static final Pattern TAG =
      Pattern.compile("(?s)\\{\\{#(\\w+)}}\n(.*?)\\{\\{/\\1}}\n|\\{\\{([\\w.]+)}}");

  String render(String resource) throws IOException {
    try (var input = TextTemplate.class.getResourceAsStream(resource)) {
      return fill(new String(Objects.requireNonNull(input, resource).readAllBytes(), UTF_8));
    }
  }

  private String fill(String text) {
    return TAG.matcher(text)
        .replaceAll(tag ->
            Matcher.quoteReplacement(
                tag.group(1) == null
                    ? Objects.requireNonNull(values.get(tag.group(3)), tag.group(3))
                    : repeat(tag.group(1), tag.group(2))));
  }

  private String repeat(String list, String text) {
    return Objects.requireNonNull(lists.get(list), list).stream()
        .map(item -> with(item).fill(text))
        .collect(Collectors.joining());
  }

  TextTemplate with(Map<String, String> moreValues) {
    var merged = new HashMap<>(values);
    merged.putAll(moreValues);
    return new TextTemplate(merged, lists);
  }

  TextTemplate withList(String name, List<Map<String, String>> items) {
    var merged = new HashMap<>(lists);
    merged.put(name, items);
    return new TextTemplate(values, merged);
  }

  /// Omits the values, which include secrets.
  @Override
  public String toString() {
    return "TextTemplate" + values.keySet();
  }
}
