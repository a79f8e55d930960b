package io.kintsugi.common.authorization;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/// Derives the policy with which a deleted bucket returns.
public final class RestoredPolicy {
  private static final String ARN_PREFIX = "arn:aws:s3:::";

  private RestoredPolicy() {}

  /// Returns the Deny statements of a valid bucket policy, for the bucket's new name. The Allow
  /// statements are left out, because whoever deleted the bucket may have written them.
  public static Optional<String> of(String policy, String oldName, String newName) {
    return BucketPolicyParser.keepDenyStatements(policy)
        .map(denials -> oldName.equals(newName) ? denials : rename(denials, oldName, newName));
  }

  private static String rename(String policy, String oldName, String newName) {
    var root = BucketPolicyParser.readJson(policy);
    for (var statement : root.path("Statement")) {
      for (var field : statement.properties()) {
        if (List.of("Resource", "NotResource").contains(field.getKey())) {
          boolean exempts = field.getKey().startsWith("Not");
          field.setValue(map(field.getValue(), arn -> renameResource(arn, newName, exempts)));
        }
      }
      for (var operator : statement.path("Condition")) {
        for (var key : operator.properties()) {
          if (key.getKey().equalsIgnoreCase(ConditionKeys.COPY_SOURCE)) {
            key.setValue(map(key.getValue(), source -> renameSource(source, oldName, newName)));
          }
        }
      }
    }
    return root.toString();
  }

  /// A `*` in the bucket's name can also match a part of the key. Where the result cannot be exact,
  /// it denies more.
  private static String renameResource(String resource, String name, boolean exempts) {
    if (!resource.startsWith(ARN_PREFIX)) {
      return resource;
    }
    var path = BucketPolicyParser.pathOf(resource);
    var bucket = path.split("/", 2)[0];
    boolean spans = exempts ? bucket.endsWith("*") : bucket.contains("*");
    return ARN_PREFIX + name + (spans ? "*" : "") + path.substring(bucket.length());
  }

  private static String renameSource(String source, String oldName, String newName) {
    int start = source.startsWith("/") ? 1 : 0;
    return source.startsWith(oldName + "/", start) || source.startsWith(oldName + "*", start)
        ? source.substring(0, start) + newName + source.substring(start + oldName.length())
        : source;
  }

  private static ArrayNode map(JsonNode values, UnaryOperator<String> change) {
    var changed = JsonNodeFactory.instance.arrayNode();
    (values.isArray() ? values.valueStream() : Stream.of(values))
        .forEach(value -> changed.add(change.apply(value.asText())));
    return changed;
  }
}
