package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Converts between S3 lifecycle configurations and retention rules.
///
/// Every unknown or repeated element is refused. Ignoring a filter would delete objects that the
/// client meant to keep.
public final class LifecycleXml {
  private static final long DAY_MILLIS = Duration.ofDays(1).toMillis();
  private static final Instant FIRST_DATE = Instant.parse("0000-01-01T00:00:00Z");
  private static final String ROOT = "LifecycleConfiguration";
  private static final String NONCURRENT = "NoncurrentVersionExpiration";
  private static final String ABORT = "AbortIncompleteMultipartUpload";
  private static final String MARKER = "ExpiredObjectDeleteMarker";
  private static final String LARGER = "ObjectSizeGreaterThan";
  private static final String SMALLER = "ObjectSizeLessThan";
  private static final String KEEP = "NewerNoncurrentVersions";
  private static final String TRANSITION = "Transition";
  private static final String NONCURRENT_TRANSITION = "NoncurrentVersionTransition";

  /// Part of a configuration that was read from MinIO.
  private static final String MINIO_TIMESTAMP = "ExpiryUpdatedAt";

  /// Fits 1,000 rules with ten tags each.
  private static final int MAX_ELEMENTS = 50_000;

  private LifecycleXml() {}

  /// A configuration as rules, and as the XML to return for them.
  ///
  /// @param xml the elements as they were sent, with an ID for every rule
  public record Parsed(List<RetentionRule> rules, String xml) {
    public Parsed {
      rules = List.copyOf(rules);
    }
  }

  /// Parses a configuration for a bucket that has no rules.
  public static Parsed parse(byte[] document) {
    return parse(document, List.of());
  }

  /// Parses the configuration that replaces the `current` rules. A client that adds one rule sends
  /// the others back, so a rule that arrives as S3 shows it stays exactly as it is.
  public static Parsed parse(byte[] document, List<RetentionRule> current) {
    var byShown = new HashMap<RetentionRule, RetentionRule>();
    var shown = toElements(current);
    for (int i = 0; i < current.size(); i++) {
      byShown.put(meaningOf(shown.get(i)), current.get(i));
    }
    var rules = new ArrayList<RetentionRule>();
    var xml = XmlWriter.document(ROOT);
    for (var element : children(XmlElement.parse(document, ROOT, MAX_ELEMENTS))) {
      if (element.name().equals("Rule")) {
        var sent = readRule(element, "rule-" + (rules.size() + 1));
        var kept = byShown.get(sent.withoutForm());
        rules.add(kept == null ? requireWholeDays(sent) : kept);
        xml.open("Rule").put("ID", sent.id());
        element.children().stream()
            .filter(child -> !child.name().equals("ID"))
            .forEach(child -> copy(child, xml));
        xml.close();
      } else if (!element.name().equals(MINIO_TIMESTAMP)) {
        throw unsupported(element);
      }
    }
    if (rules.isEmpty()) {
      throw XmlElement.malformed("A lifecycle configuration needs at least one Rule.");
    }
    requireNotShortened(current, rules);
    return new Parsed(rules, xml.body());
  }

  /// Returns the response for these rules. Each has the form in which it was sent, unless it has
  /// been changed since.
  ///
  /// @param sent the XML of the latest [Parsed] configuration, or null
  public static XmlWriter write(List<RetentionRule> rules, @Nullable String sent) {
    if (sent == null) {
      return write(rules);
    }
    var forms = new HashMap<RetentionRule, XmlElement>();
    XmlElement.parseStored(sent, ROOT).children().forEach(rule -> forms.put(meaningOf(rule), rule));
    var xml = XmlWriter.document(ROOT);
    toElements(rules).forEach(rule -> copy(forms.getOrDefault(meaningOf(rule), rule), xml));
    return xml;
  }

  private static List<XmlElement> toElements(List<RetentionRule> rules) {
    return XmlElement.parseStored(write(rules).body(), ROOT).children();
  }

  private static RetentionRule meaningOf(XmlElement rule) {
    return readRule(rule, "").withoutForm();
  }

  /// Writes values as the parser has understood them, because clients may be stricter.
  private static void copy(XmlElement element, XmlWriter xml) {
    var text =
        switch (element.name()) {
          case "Prefix", "ID", "Key", "Value" -> element.text();
          case MARKER -> Boolean.toString(parseFlag(element));
          default -> element.text().strip();
        };
    xml.open(element.name()).text(text);
    element.children().forEach(child -> copy(child, xml));
    xml.close();
  }

  /// S3 has only whole days. Other ages are rounded down, so that nobody counts on an object for
  /// longer than it is kept.
  static XmlWriter write(List<RetentionRule> rules) {
    var xml = XmlWriter.settings(ROOT);
    for (var rule : rules) {
      xml.open("Rule").put("ID", rule.id());
      writeFilter(xml, rule);
      xml.put("Status", rule.enabled() ? "Enabled" : "Disabled");
      if (rule.expireAfterMillis() != null
          || rule.expireAt() != null
          || rule.removeDeleteMarkers()) {
        xml.open("Expiration")
            .put("Days", toDays(rule.expireAfterMillis()))
            .put("Date", toDate(rule.expireAt()))
            .put(MARKER, rule.removeDeleteMarkers() ? "true" : null)
            .close();
      }
      if (rule.noncurrentAfterMillis() != null) {
        var ageMillis = rule.statedNoncurrentAge();
        xml.open(NONCURRENT)
            .put("NoncurrentDays", ageMillis == null ? null : toDays(ageMillis))
            .put(KEEP, rule.keepNoncurrent() == 0 ? null : rule.keepNoncurrent())
            .close();
      }
      rule.transitions().forEach(transition -> writeTransition(xml, transition));
      if (rule.abortUploadsAfterMillis() != null) {
        xml.open(ABORT).put("DaysAfterInitiation", toDays(rule.abortUploadsAfterMillis())).close();
      }
      xml.close();
    }
    return xml;
  }

  private static void writeTransition(XmlWriter xml, StorageTransition transition) {
    var days = toDays(transition.afterMillis());
    if (transition.noncurrent()) {
      int keep = transition.keepNoncurrent();
      xml.open(NONCURRENT_TRANSITION)
          .put("NoncurrentDays", days)
          .put(KEEP, keep == 0 ? null : keep);
    } else {
      xml.open(TRANSITION)
          .put("Days", transition.at() == null ? days : null)
          .put("Date", transition.at());
    }
    xml.put("StorageClass", transition.storageClass()).close();
  }

  private static void writeFilter(XmlWriter xml, RetentionRule rule) {
    if (rule.plainPrefix()) {
      xml.put("Prefix", rule.prefix());
      return;
    }
    var filter = rule.filter();
    if (filter == null) {
      xml.open("Filter").put("Prefix", rule.prefix()).close();
      return;
    }
    var prefix = rule.prefix().isEmpty() ? null : rule.prefix();
    long conditions =
        filter.tags().size()
            + Stream.of(prefix, filter.largerThanBytes(), filter.smallerThanBytes())
                .filter(Objects::nonNull)
                .count();
    xml.open("Filter");
    if (conditions > 1) {
      xml.open("And");
    }
    xml.put("Prefix", prefix);
    filter
        .tags()
        .forEach((key, value) -> xml.open("Tag").put("Key", key).put("Value", value).close());
    xml.put(LARGER, filter.largerThanBytes()).put(SMALLER, filter.smallerThanBytes());
    if (conditions > 1) {
      xml.close();
    }
    xml.close();
  }

  /// A date before the year 0, which S3 cannot show, has passed just as that year has.
  private static @Nullable Instant toDate(@Nullable Instant time) {
    return time != null && time.isBefore(FIRST_DATE) ? FIRST_DATE : time;
  }

  private static @Nullable Long toDays(@Nullable Long millis) {
    return millis == null ? null : millis / DAY_MILLIS;
  }

  /// Refuses a changed rule that repeats a rounded age, and so would delete earlier than meant.
  private static void requireNotShortened(List<RetentionRule> current, List<RetentionRule> sent) {
    var sentById = new HashMap<String, RetentionRule>();
    sent.forEach(rule -> sentById.put(rule.id(), rule));
    for (var rule : current) {
      var next = sentById.get(rule.id());
      if (next != null) {
        requireNotRounded(rule, rule.expireAfterMillis(), next.expireAfterMillis());
        requireNotRounded(rule, rule.noncurrentAfterMillis(), next.noncurrentAfterMillis());
        requireNotRounded(rule, rule.abortUploadsAfterMillis(), next.abortUploadsAfterMillis());
      }
    }
  }

  private static void requireNotRounded(
      RetentionRule rule, @Nullable Long millis, @Nullable Long sentMillis) {
    if (millis != null
        && sentMillis != null
        && sentMillis < millis
        && sentMillis / DAY_MILLIS == millis / DAY_MILLIS) {
      throw S3GatewayException.invalidRequest(
          "Rule %s has the age %s, which S3 shows in whole days, so saving it would shorten it. Change the rule in the dashboard or on the command line, or give it another ID."
              .formatted(rule.id(), DurationFormat.formatPeriod(millis)));
    }
  }

  public static RetentionRule parseRule(XmlElement element, String defaultId) {
    return requireWholeDays(readRule(element, defaultId));
  }

  /// Refuses the values that S3 shows for a finer rule, but does not let a client set.
  private static RetentionRule requireWholeDays(RetentionRule rule) {
    requireNotZero("Days", rule.expireAfterMillis());
    requireNotZero("NoncurrentDays", rule.noncurrentAfterMillis());
    requireNotZero("DaysAfterInitiation", rule.abortUploadsAfterMillis());
    requireMidnight(rule.expireAt());
    rule.transitions().forEach(transition -> requireMidnight(transition.at()));
    return rule;
  }

  private static void requireMidnight(@Nullable Instant date) {
    if (date != null && !date.truncatedTo(ChronoUnit.DAYS).equals(date)) {
      throw invalidDate();
    }
  }

  private static void requireNotZero(String element, @Nullable Long millis) {
    if (millis != null && millis == 0) {
      throw S3GatewayException.invalidArgument(
          element
              + " must be a positive integer. To change a rule of less than a day, which S3 shows"
              + " as 0, use the dashboard or the command line.",
          element);
    }
  }

  private static RetentionRule readRule(XmlElement element, String defaultId) {
    var transitions = new ArrayList<StorageTransition>();
    var others = new ArrayList<XmlElement>();
    for (var child : children(element)) {
      switch (child.name()) {
        case TRANSITION -> transitions.add(readTransition(child));
        case NONCURRENT_TRANSITION -> transitions.add(readNoncurrentTransition(child));
        default -> others.add(child);
      }
    }
    var rule = fields(others, "ID", "Status", "Prefix", "Filter", "Expiration", NONCURRENT, ABORT);
    var expiration = fields(rule.get("Expiration"), "Days", "Date", MARKER);
    var noncurrent = fields(rule.get(NONCURRENT), "NoncurrentDays", KEEP);
    var abort = fields(rule.get(ABORT), "DaysAfterInitiation");
    var id = text(rule.get("ID"));
    int keep = parseCount(noncurrent.get(KEEP));
    if (expiration.containsKey("Days") && expiration.containsKey("Date")) {
      throw XmlElement.malformed("An Expiration has either Days or a Date.");
    }
    var conditions = findConditions(rule);
    boolean removesMarkers = parseFlag(expiration.get(MARKER));
    // Terraform sends an Expiration that expires nothing if a rule has no other action.
    boolean idle =
        rule.containsKey("Expiration")
            && Set.of(MARKER).containsAll(expiration.keySet())
            && !removesMarkers
            && noncurrent.isEmpty()
            && abort.isEmpty()
            && transitions.isEmpty();
    return new RetentionRule(
        id.isEmpty() ? defaultId : id,
        choice("Status", text(rule.get("Status")), "Enabled", "Disabled") && !idle,
        text(single(conditions, "Prefix")),
        parseDays(expiration.get("Days")),
        parseNoncurrentAge(noncurrent.get("NoncurrentDays"), keep),
        keep,
        removesMarkers,
        parseDays(abort.get("DaysAfterInitiation")),
        new RetentionFilter(
            parseTags(conditions),
            parseSize(single(conditions, LARGER)),
            parseSize(single(conditions, SMALLER))),
        parseDate(expiration.get("Date")),
        rule.containsKey("Prefix") && !rule.containsKey("Filter"),
        transitions);
  }

  /// MinIO's clients send zero days beside a date, and may leave out the days if they are zero.
  private static StorageTransition readTransition(XmlElement element) {
    var fields = fields(element, "Days", "Date", "StorageClass");
    long afterMillis = parseTransitionAge(fields.get("Days"));
    if (afterMillis > 0 && fields.containsKey("Date")) {
      throw XmlElement.malformed("A Transition has either Days or a Date.");
    }
    return new StorageTransition(
        readStorageClass(element, fields), false, afterMillis, parseDate(fields.get("Date")), 0);
  }

  private static StorageTransition readNoncurrentTransition(XmlElement element) {
    var fields = fields(element, "NoncurrentDays", KEEP, "StorageClass");
    return StorageTransition.ofNoncurrent(
        readStorageClass(element, fields),
        parseTransitionAge(fields.get("NoncurrentDays")),
        parseCount(fields.get(KEEP)));
  }

  private static String readStorageClass(XmlElement transition, Map<String, XmlElement> fields) {
    var name = text(fields.get("StorageClass")).strip();
    if (name.isEmpty()) {
      throw XmlElement.malformed("A " + transition.name() + " needs a StorageClass.");
    }
    return name;
  }

  private static long parseTransitionAge(@Nullable XmlElement days) {
    if (days != null && !text(days).strip().matches("0|[1-9][0-9]{0,8}")) {
      throw S3GatewayException.invalidArgument(
          days.name() + " must be zero or a positive integer.", days.name());
    }
    return parseCount(days) * DAY_MILLIS;
  }

  /// As in MinIO, a number of versions to keep needs no age.
  private static @Nullable Long parseNoncurrentAge(@Nullable XmlElement days, int keep) {
    return keep > 0 && parseCount(days) == 0
        ? Long.valueOf(RetentionRule.AT_ONCE_MILLIS)
        : parseDays(days);
  }

  private static int parseCount(@Nullable XmlElement element) {
    return element == null || text(element).strip().matches("0?") ? 0 : parsePositive(element);
  }

  /// Returns the elements that select objects, all of which must match.
  private static List<XmlElement> findConditions(Map<String, XmlElement> rule) {
    var prefix = rule.get("Prefix");
    var filter = rule.get("Filter");
    if (filter == null) {
      return prefix == null ? List.of() : List.of(prefix);
    }
    var conditions = children(filter);
    if (conditions.size() > 1) {
      throw XmlElement.malformed("A Filter can have only one element.");
    }
    var and = single(conditions, "And");
    conditions = and == null ? conditions : children(and);
    for (var condition : conditions) {
      if (!List.of("Prefix", "Tag", LARGER, SMALLER).contains(condition.name())) {
        throw unsupported(condition);
      }
    }
    if (prefix == null) {
      return conditions;
    }
    if (single(conditions, "Prefix") != null) {
      throw XmlElement.malformed("A Rule has its Prefix either inside or outside the Filter.");
    }
    return Stream.concat(conditions.stream(), Stream.of(prefix)).toList();
  }

  private static @Nullable XmlElement single(List<XmlElement> elements, String name) {
    var found = elements.stream().filter(element -> element.name().equals(name)).toList();
    if (found.size() > 1) {
      throw XmlElement.malformed(name + " must not be repeated.");
    }
    return found.isEmpty() ? null : found.getFirst();
  }

  private static Map<String, String> parseTags(List<XmlElement> conditions) {
    var tags = new HashMap<String, String>();
    for (var condition : conditions) {
      if (condition.name().equals("Tag")) {
        var tag = fields(condition, "Key", "Value");
        if (!tag.containsKey("Key")) {
          throw XmlElement.malformed("A Tag needs a Key.");
        }
        if (tags.put(text(tag.get("Key")), text(tag.get("Value"))) != null) {
          throw S3GatewayException.invalidRequest("Duplicate Tag Keys are not allowed.");
        }
      }
    }
    return tags;
  }

  private static @Nullable Long parseSize(@Nullable XmlElement element) {
    if (element == null) {
      return null;
    }
    var text = text(element).strip();
    if (!text.matches("[0-9]{1,19}") || new BigInteger(text).bitLength() >= Long.SIZE) {
      throw S3GatewayException.invalidArgument(element.name() + " must be a number of bytes.");
    }
    return Long.parseLong(text);
  }

  private static @Nullable Instant parseDate(@Nullable XmlElement element) {
    if (element == null) {
      return null;
    }
    var date = HttpHeaderFormat.parseIsoTime(text(element));
    if (date == null) {
      throw invalidDate();
    }
    return date;
  }

  private static S3GatewayException invalidDate() {
    return S3GatewayException.invalidArgument("Date must be an ISO 8601 time at midnight UTC.");
  }

  private static boolean parseFlag(@Nullable XmlElement marker) {
    var text = text(marker).toLowerCase(Locale.ROOT);
    return !text.isBlank() && choice(MARKER, text, "true", "false");
  }

  private static boolean choice(String name, String value, String yes, String no) {
    if (!List.of(yes, no).contains(value.strip())) {
      throw XmlElement.malformed(name + " must be " + yes + " or " + no + ".");
    }
    return value.strip().equals(yes);
  }

  private static @Nullable Long parseDays(@Nullable XmlElement element) {
    if (element == null) {
      return null;
    }
    return text(element).strip().equals("0") ? 0 : parsePositive(element) * DAY_MILLIS;
  }

  private static int parsePositive(XmlElement element) {
    var text = text(element).strip();
    if (!text.matches("[1-9][0-9]{0,8}")) {
      var name = element.name();
      throw S3GatewayException.invalidArgument(name + " must be a positive integer.", name);
    }
    return Integer.parseInt(text);
  }

  private static String text(@Nullable XmlElement element) {
    if (element == null) {
      return "";
    }
    if (!element.children().isEmpty()) {
      throw XmlElement.malformed(element.name() + " must contain only text.");
    }
    return element.text();
  }

  private static Map<String, XmlElement> fields(@Nullable XmlElement parent, String... supported) {
    return fields(parent == null ? List.of() : children(parent), supported);
  }

  private static Map<String, XmlElement> fields(List<XmlElement> children, String... supported) {
    var fields = new HashMap<String, XmlElement>();
    for (var child : children) {
      if (!List.of(supported).contains(child.name())) {
        throw unsupported(child);
      }
      if (fields.put(child.name(), child) != null) {
        throw XmlElement.malformed(child.name() + " must not be repeated.");
      }
    }
    return fields;
  }

  private static List<XmlElement> children(XmlElement parent) {
    if (!parent.text().isBlank()) {
      throw XmlElement.malformed(parent.name() + " must not contain text.");
    }
    return parent.children();
  }

  private static S3GatewayException unsupported(XmlElement element) {
    return S3GatewayException.notImplemented(
        "The lifecycle element " + element.name() + " is not implemented.");
  }
}
