package io.kintsugi.common.authorization;

import static io.kintsugi.core.Arguments.require;
import static io.kintsugi.core.UntrustedText.truncate;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.access.Principal;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Validates and compiles the JSON of a bucket policy or an access policy.
///
/// Whatever is not understood is refused, because an ignored element could allow more than its
/// author intended. Stored policies are parsed again when they are loaded, so validation must never
/// become stricter without a migration.
public final class BucketPolicyParser {
  public static final int MAX_ACCESS_POLICY_BYTES = 20 * 1024;

  private static final String VERSION = "2012-10-17";
  private static final String VERSION_WITHOUT_VARIABLES = "2008-10-17";
  private static final String RESOURCE_PREFIX = "arn:aws:s3:::";
  private static final String NAME = "(" + Principal.USER_NAME_SYNTAX + ")";
  private static final Pattern PRINCIPAL =
      Pattern.compile(
          "%s|arn:aws:iam::[\\w-]*:user/%s|arn:aws:iam::%s:root".formatted(NAME, NAME, NAME));

  /// Actions of S3 that no request here needs. They are accepted so that policies can be copied.
  private static final Pattern OTHER_ACTIONS =
      Pattern.compile(
          "s3:(HeadBucket|ListenNotification|RestoreObject"
              + "|DeleteBucketWebsite|PutBucket(Website|Logging|RequestPayment)"
              + "|Put(Accelerate|Replication)Configuration|Replicate(Object|Delete|Tags)"
              + "|(Get|Put)(Analytics|Inventory|Metrics|IntelligentTiering)Configuration"
              + "|GetObject(Version)?Torrent|GetObjectVersionForReplication"
              + "|ObjectOwnerOverrideToBucketOwner)",
          Pattern.CASE_INSENSITIVE);

  private static final Map<S3Action, String> LOWER_CASE_NAMES =
      Stream.of(S3Action.values())
          .collect(
              Collectors.toUnmodifiableMap(
                  action -> action, action -> action.policyName().toLowerCase(Locale.ROOT)));

  private static final JsonMapper JSON =
      JsonMapper.builder()
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  /// Null for an access policy.
  private final @Nullable String bucket;

  private final boolean variables;

  private BucketPolicyParser(@Nullable String bucket, boolean variables) {
    this.bucket = bucket;
    this.variables = variables;
  }

  /// Throws [IllegalArgumentException], with a message for the client, if the policy is invalid.
  public static BucketPolicy parse(String bucket, String text) {
    return compile(bucket, text);
  }

  /// Like [#parse] for the policy of a user, a group or a credential. It names no principals, may
  /// name any bucket, and may have no statements.
  public static BucketPolicy parseAccessPolicy(String text) {
    require(
        text.getBytes(UTF_8).length <= MAX_ACCESS_POLICY_BYTES,
        "The policy exceeds " + MAX_ACCESS_POLICY_BYTES + " bytes");
    return compile(null, text);
  }

  /// Returns a valid policy without its Allow statements, or nothing if it has no others.
  public static Optional<String> keepDenyStatements(String accessPolicy) {
    var root = (ObjectNode) readJson(accessPolicy);
    var denials = statementsOf(root).filter(statement -> !isAllow(statement)).toList();
    root.putArray("Statement").addAll(denials);
    return denials.isEmpty() ? Optional.empty() : Optional.of(root.toString());
  }

  public static boolean hasAllowStatement(String accessPolicy) {
    return statementsOf(readJson(accessPolicy)).anyMatch(BucketPolicyParser::isAllow);
  }

  private static Stream<JsonNode> statementsOf(JsonNode policy) {
    var all = policy.path("Statement");
    return all.isArray() ? all.valueStream() : Stream.of(all);
  }

  private static boolean isAllow(JsonNode statement) {
    return statement.path("Effect").asText().equals("Allow");
  }

  /// Returns the resources that a valid policy names, without their ARN prefix, and the actions
  /// that it names for each. A pattern that also matches objects is listed a second time, with
  /// `/*`.
  static Map<String, Set<S3Action>> listActionsByResource(String policy) {
    var named = new TreeMap<String, Set<S3Action>>();
    var all = readJson(policy).path("Statement");
    for (var statement : all.isArray() ? all : List.of(all)) {
      var actions = parseActions(strings(either(statement, "Action"), "Action"));
      var resources =
          statement.has("Resource") ? strings(statement.get("Resource"), "Resource") : List.of("*");
      resources.stream()
          .map(BucketPolicyParser::pathOf)
          .flatMap(path ->
              path.endsWith("*") && !path.contains("/")
                  ? Stream.of(path, path + "/*")
                  : Stream.of(path))
          .forEach(path ->
              named
                  .computeIfAbsent(path, _ -> EnumSet.noneOf(S3Action.class))
                  .addAll(statement.has("NotAction") ? EnumSet.complementOf(actions) : actions));
    }
    return named;
  }

  static JsonNode readJson(String text) {
    try {
      return JSON.readTree(text);
    } catch (JsonProcessingException e) {
      var at = e.getLocation();
      throw new IllegalArgumentException(
          "The policy is not valid JSON or repeats a field"
              + (at == null
                  ? ""
                  : " (line %d, column %d)".formatted(at.getLineNr(), at.getColumnNr())),
          e);
    }
  }

  private static BucketPolicy compile(@Nullable String bucket, String text) {
    var root = readJson(text);
    requireObject(root, "The policy", "Version", "Id", "Statement");
    var version = root.has("Version") ? root.get("Version").asText() : VERSION_WITHOUT_VARIABLES;
    require(
        version.equals(VERSION) || version.equals(VERSION_WITHOUT_VARIABLES),
        "The Version must be " + VERSION);
    if (bucket == null && root.path("Statement").isArray() && root.get("Statement").isEmpty()) {
      return BucketPolicy.EMPTY;
    }
    var parser = new BucketPolicyParser(bucket, version.equals(VERSION));
    var statements = new ArrayList<PolicyStatement>();
    var nodes = elements(root.path("Statement"), "Statement");
    for (var statement : nodes) {
      try {
        statements.add(parser.parseStatement(statement, statements.size() + 1));
      } catch (IllegalArgumentException e) {
        var place = nodes.size() == 1 ? "" : " (statement " + (statements.size() + 1) + ")";
        throw new IllegalArgumentException(e.getMessage() + place, e);
      }
    }
    return new BucketPolicy(statements);
  }

  private PolicyStatement parseStatement(JsonNode node, int number) {
    requireObject(
        node,
        "A statement",
        "Sid",
        "Effect",
        "Principal",
        "NotPrincipal",
        "Action",
        "NotAction",
        "Resource",
        "NotResource",
        "Condition");
    var effect = node.path("Effect").asText();
    require(effect.equals("Allow") || effect.equals("Deny"), "The Effect must be Allow or Deny");
    boolean allow = effect.equals("Allow");
    require(
        bucket != null || !(node.has("Principal") || node.has("NotPrincipal")),
        "An access policy must not name a Principal");
    require(!allow || !node.has("NotPrincipal"), "NotPrincipal requires the Effect Deny");
    var named = parseActions(strings(either(node, "Action"), "Action"));
    var actions = node.has("NotAction") ? EnumSet.complementOf(named) : named;
    var resources = strings(either(node, "Resource"), "Resource");
    var patterns = resources.stream().map(this::parseResource).toList();
    var folded =
        allow || node.has("NotResource")
            ? List.<WildcardPattern>of()
            : resources.stream()
                .map(r -> WildcardPattern.compile(TreeKeyAliases.fold(pathOf(r)), true, variables))
                .toList();
    require(
        bucket == null
            || node.has("NotResource")
            || actions.stream()
                .allMatch(
                    action -> action.allowedWith() != action || action == S3Action.LIST_ALL_BUCKETS)
            || anyApplies(actions, resources),
        "Action does not apply to any resource(s) in statement");
    var conditions =
        node.has("Condition") ? parseConditions(node.get("Condition")) : List.<PolicyCondition>of();
    require(
        conditions.stream().noneMatch(PolicyCondition::usesExistingTag)
            || actions.stream().anyMatch(S3Action::seesExistingTags),
        "s3:ExistingObjectTag does not apply to any action in the statement");
    return new PolicyStatement(
        number + (node.has("Sid") ? " (" + truncate(node.get("Sid").asText(), 100) + ")" : ""),
        allow,
        bucket == null
            ? Set.of(PolicyStatement.EVERYONE)
            : parsePrincipals(either(node, "Principal")),
        node.has("NotPrincipal"),
        coveredActions(actions, !allow, node.has("NotAction")),
        patterns,
        folded,
        node.has("NotResource"),
        conditions);
  }

  /// A Deny covers every spelling of its actions, except those that `NotAction` exempts by name.
  private static Set<S3Action> coveredActions(
      Set<S3Action> actions, boolean deny, boolean notAction) {
    var covered = EnumSet.allOf(S3Action.class);
    covered.removeIf(action ->
        (deny && !notAction)
            ? actions.stream().noneMatch(action::isSpellingOf)
            : !actions.contains(action.allowedWith()));
    return covered;
  }

  private static Set<String> parsePrincipals(JsonNode node) {
    if (PolicyStatement.EVERYONE.equals(node.textValue())) {
      return Set.of(PolicyStatement.EVERYONE);
    }
    requireObject(node, "The Principal", "AWS", "CanonicalUser");
    var users = new HashSet<String>();
    for (var values : node) {
      strings(values, "Principal").forEach(value -> users.add(parsePrincipal(value)));
    }
    require(!users.isEmpty(), "The Principal must not be empty");
    return users;
  }

  private static String parsePrincipal(String text) {
    if (text.equals(PolicyStatement.EVERYONE)) {
      return text;
    }
    var matcher = PRINCIPAL.matcher(text);
    require(matcher.matches(), "Invalid principal in policy: " + text);
    return matcher.group(matcher.group(1) != null ? 1 : matcher.group(2) != null ? 2 : 3);
  }

  static EnumSet<S3Action> parseActions(List<String> names) {
    var actions = EnumSet.noneOf(S3Action.class);
    for (var name : names) {
      var pattern = WildcardPattern.compile(name.toLowerCase(Locale.ROOT), true, false);
      var evaluation = new PolicyEvaluation();
      var matching =
          Stream.of(S3Action.values())
              .filter(action ->
                  pattern.matches(requireNonNull(LOWER_CASE_NAMES.get(action)), null, evaluation))
              .toList();
      require(
          !matching.isEmpty() || OTHER_ACTIONS.matcher(name).matches(),
          "Policy has invalid action: " + name);
      actions.addAll(matching);
    }
    return actions;
  }

  private WildcardPattern parseResource(String resource) {
    var error = "Policy has invalid resource: " + resource;
    require(resource.equals("*") || resource.startsWith(RESOURCE_PREFIX), error);
    var path = pathOf(resource);
    if (bucket != null) {
      var bucketPattern = WildcardPattern.compile(path.split("/", 2)[0], true, false);
      require(bucketPattern.matches(bucket, null, new PolicyEvaluation()), error);
    }
    return WildcardPattern.compile(path, true, variables);
  }

  static String pathOf(String resource) {
    return resource.equals("*") ? resource : resource.substring(RESOURCE_PREFIX.length());
  }

  private static boolean anyApplies(Set<S3Action> actions, List<String> resources) {
    boolean namesBucket = resources.stream().anyMatch(resource -> !resource.contains("/"));
    boolean namesObjects =
        resources.stream().anyMatch(resource -> resource.contains("/") || resource.contains("*"));
    return actions.stream()
        .anyMatch(action -> action.scope() == S3Action.Scope.BUCKET ? namesBucket : namesObjects);
  }

  private List<PolicyCondition> parseConditions(JsonNode node) {
    require(node.isObject(), "The Condition must be an object");
    var conditions = new ArrayList<PolicyCondition>();
    for (var operator : node.properties()) {
      require(
          operator.getValue().isObject() && !operator.getValue().isEmpty(),
          "The condition " + operator.getKey() + " must map keys to values");
      for (var key : operator.getValue().properties()) {
        var values = strings(key.getValue(), key.getKey());
        conditions.add(new PolicyCondition(operator.getKey(), key.getKey(), values, variables));
      }
    }
    return conditions;
  }

  /// Returns the field `name` or its negated form.
  private static JsonNode either(JsonNode statement, String name) {
    require(
        statement.has(name) != statement.has("Not" + name),
        "A statement needs exactly one of " + name + " and Not" + name);
    return statement.get(statement.has(name) ? name : "Not" + name);
  }

  /// Accepts a single value in place of a list.
  private static List<JsonNode> elements(JsonNode node, String name) {
    var elements = node.isArray() ? node.valueStream().toList() : List.of(node);
    require(!node.isMissingNode() && !elements.isEmpty(), name + " must not be missing or empty");
    return elements;
  }

  private static List<String> strings(JsonNode node, String name) {
    var elements = elements(node, name);
    require(
        elements.stream().allMatch(element -> element.isValueNode() && !element.isNull()),
        name + " must be a string or a list of strings");
    return elements.stream().map(JsonNode::asText).distinct().toList();
  }

  private static void requireObject(JsonNode node, String what, String... fields) {
    require(node.isObject(), what + " must be a JSON object");
    for (var field : node.properties()) {
      require(
          List.of(fields).contains(field.getKey()),
          what + " has the unsupported field " + field.getKey());
    }
  }
}
