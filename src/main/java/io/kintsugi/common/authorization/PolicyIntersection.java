package io.kintsugi.common.authorization;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Compares and intersects valid access policies, statement by statement.
///
/// Errs on the side of fewer rights: an Allow that cannot be shown to lie within another counts as
/// exceeding it, and is left out of an intersection.
public final class PolicyIntersection {
  private PolicyIntersection() {}

  /// One resource of an Allow statement, or its whole `NotResource`.
  private record Allowance(
      Set<S3Action> actions, String resourceField, JsonNode resource, JsonNode condition) {
    boolean includesResourceOf(Allowance other) {
      if (resourceField.equals(other.resourceField) && resource.equals(other.resource)) {
        return true;
      }
      if (isNegated()) {
        return false;
      }
      var path = BucketPolicyParser.pathOf(resource.asText());
      if (!path.endsWith("*") || path.endsWith("$*")) {
        return false;
      }
      var otherPath = other.isNegated() ? "" : BucketPolicyParser.pathOf(other.resource.asText());
      return otherPath.startsWith(path.substring(0, path.length() - 1));
    }

    boolean includesConditionOf(Allowance other) {
      return condition.isEmpty() || condition.equals(other.condition);
    }

    boolean isNegated() {
      return resourceField.equals("NotResource");
    }

    boolean isWithin(List<Allowance> limits) {
      var exceeding = new HashSet<>(actions);
      limits.stream()
          .filter(limit -> limit.includesResourceOf(this) && limit.includesConditionOf(this))
          .forEach(limit -> exceeding.removeAll(limit.actions));
      return exceeding.isEmpty();
    }

    Optional<Allowance> intersect(Allowance other) {
      var place = includesResourceOf(other) ? other : other.includesResourceOf(this) ? this : null;
      var when = includesConditionOf(other) ? other : other.includesConditionOf(this) ? this : null;
      var shared = new TreeSet<>(actions);
      shared.retainAll(other.actions);
      return place == null || when == null || shared.isEmpty()
          ? Optional.empty()
          : Optional.of(new Allowance(shared, place.resourceField, place.resource, when.condition));
    }

    /// Returns the statement without its resource.
    ObjectNode toStatement() {
      var statement = JsonNodeFactory.instance.objectNode().put("Effect", "Allow");
      if (actions.size() == S3Action.values().length) {
        statement.put("Action", "s3:*");
      } else {
        var names = statement.putArray("Action");
        actions.stream().map(S3Action::policyName).sorted().forEach(names::add);
      }
      return condition.isEmpty() ? statement : statement.set("Condition", condition);
    }
  }

  /// Returns whether the Allow statements of `limits` cover those of `policies`.
  public static boolean allowsNoMore(List<String> policies, List<String> limits) {
    if (limits.containsAll(policies)) {
      return true;
    }
    var permitted = allowancesOf(limits);
    return allowancesOf(policies).stream().allMatch(each -> each.isWithin(permitted));
  }

  /// Returns whether `policies` have each Deny statement of `limits`.
  public static boolean deniesNoLess(List<String> policies, List<String> limits) {
    var denials = new HashSet<>(statementsOf(policies, "Deny").toList());
    return statementsOf(limits, "Deny").allMatch(denials::contains);
  }

  /// Returns a policy that allows what both `policies` and `limits` allow, and denies what either
  /// denies. Throws [IllegalArgumentException] if that is too large.
  ///
  /// @param others apply beside the result, which therefore omits what they say
  /// @return nothing if no statement is left
  public static Optional<String> intersect(
      List<String> policies, List<String> limits, List<String> others) {
    var permitted = allowancesOf(limits);
    var implied = allowancesOf(others);
    var resources = new LinkedHashMap<ObjectNode, Set<JsonNode>>();
    var statements = new LinkedHashSet<JsonNode>();
    allowancesOf(policies).stream()
        .flatMap(held -> permitted.stream().flatMap(limit -> held.intersect(limit).stream()))
        .filter(each -> !each.isWithin(implied))
        .forEach(each -> {
          if (each.isNegated()) {
            statements.add(each.toStatement().set("NotResource", each.resource()));
          } else {
            resources
                .computeIfAbsent(each.toStatement(), _ -> new LinkedHashSet<>())
                .add(each.resource());
          }
        });
    resources.forEach((statement, named) -> {
      var complete = statement.deepCopy();
      complete.putArray("Resource").addAll(named);
      statements.add(complete);
    });

    statementsOf(policies, "Deny").forEach(statements::add);
    statementsOf(limits, "Deny").forEach(statements::add);
    statementsOf(others, "Deny").forEach(statements::remove);
    if (statements.isEmpty()) {
      return Optional.empty();
    }
    var document = JsonNodeFactory.instance.objectNode().put("Version", "2012-10-17");
    document.putArray("Statement").addAll(statements);
    var text = document.toString();
    BucketPolicyParser.parseAccessPolicy(text);
    return Optional.of(text);
  }

  private static List<Allowance> allowancesOf(List<String> policies) {
    return statementsOf(policies, "Allow").flatMap(PolicyIntersection::split).toList();
  }

  private static Stream<Allowance> split(JsonNode statement) {
    boolean negated = statement.has("NotAction");
    var names = elements(statement.path(negated ? "NotAction" : "Action")).map(JsonNode::asText);
    var named = BucketPolicyParser.parseActions(names.toList());
    var actions = negated ? EnumSet.complementOf(named) : named;
    var condition = statement.path("Condition");
    return statement.has("NotResource")
        ? Stream.of(new Allowance(actions, "NotResource", statement.get("NotResource"), condition))
        : elements(statement.path("Resource"))
            .map(resource -> new Allowance(actions, "Resource", resource, condition));
  }

  /// Drops the `Sid`, which says nothing and could occur twice in a result.
  private static Stream<JsonNode> statementsOf(List<String> policies, String effect) {
    return policies.stream()
        .flatMap(policy -> elements(BucketPolicyParser.readJson(policy).path("Statement")))
        .filter(statement -> statement.path("Effect").asText().equals(effect))
        .map(statement -> ((ObjectNode) statement).<JsonNode>without("Sid"));
  }

  private static Stream<JsonNode> elements(JsonNode node) {
    return node.isArray() ? node.valueStream() : Stream.of(node);
  }
}
