package io.kintsugi.s3.protocol;

import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionRule;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.jspecify.annotations.Nullable;
import org.w3c.dom.Element;
import org.w3c.dom.Text;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/// Converts between S3 lifecycle configurations and retention rules.
///
/// Every unknown or repeated element is refused. Ignoring a filter would delete objects that the
/// client meant to keep.
public final class LifecycleXml {
  private static final long DAY_MILLIS = Duration.ofDays(1).toMillis();
  private static final String ROOT = "LifecycleConfiguration";
  private static final String NONCURRENT = "NoncurrentVersionExpiration";
  private static final String ABORT = "AbortIncompleteMultipartUpload";
  private static final String MARKER = "ExpiredObjectDeleteMarker";
  private static final String LARGER = "ObjectSizeGreaterThan";
  private static final String SMALLER = "ObjectSizeLessThan";
  private static final String KEEP = "NewerNoncurrentVersions";

  private LifecycleXml() {}

  public static List<RetentionRule> parse(byte[] document) {
    var rules = new ArrayList<RetentionRule>();
    for (var element : children(parseRoot(document))) {
      if (!element.getLocalName().equals("Rule")) {
        throw unsupported(element);
      }
      rules.add(parseRule(element, "rule-" + (rules.size() + 1)));
    }
    if (rules.isEmpty()) {
      throw malformed("A lifecycle configuration needs at least one Rule.");
    }
    return rules;
  }

  /// Ages that were set through the REST API are rounded up to whole days.
  public static XmlWriter write(List<RetentionRule> rules) {
    var xml = XmlWriter.document(ROOT);
    for (var rule : rules) {
      xml.open("Rule").put("ID", rule.id());
      writeFilter(xml, rule);
      xml.put("Status", rule.enabled() ? "Enabled" : "Disabled");
      if (rule.expireAfterMillis() != null
          || rule.expireAt() != null
          || rule.removeDeleteMarkers()) {
        xml.open("Expiration")
            .put("Days", toDays(rule.expireAfterMillis()))
            .put("Date", rule.expireAt())
            .put(MARKER, rule.removeDeleteMarkers() ? "true" : null)
            .close();
      }
      if (rule.noncurrentAfterMillis() != null) {
        xml.open(NONCURRENT)
            .put("NoncurrentDays", toDays(rule.noncurrentAfterMillis()))
            .put(KEEP, rule.keepNoncurrent() == 0 ? null : rule.keepNoncurrent())
            .close();
      }
      if (rule.abortUploadsAfterMillis() != null) {
        xml.open(ABORT).put("DaysAfterInitiation", toDays(rule.abortUploadsAfterMillis())).close();
      }
      xml.close();
    }
    return xml;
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

  private static @Nullable Long toDays(@Nullable Long millis) {
    return millis == null ? null : Math.ceilDiv(millis, DAY_MILLIS);
  }

  private static Element parseRoot(byte[] document) {
    try {
      var factory = DocumentBuilderFactory.newDefaultNSInstance();
      factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
      var builder = factory.newDocumentBuilder();
      builder.setErrorHandler(new DefaultHandler());
      var root = builder.parse(new ByteArrayInputStream(document)).getDocumentElement();
      if (!root.getLocalName().equals(ROOT)) {
        throw malformed("The root element must be " + ROOT + ".");
      }
      return root;
    } catch (ParserConfigurationException | SAXException | IOException _) {
      throw S3GatewayException.of(S3ErrorCode.MALFORMED_XML);
    }
  }

  private static RetentionRule parseRule(Element element, String defaultId) {
    var rule = fields(element, "ID", "Status", "Prefix", "Filter", "Expiration", NONCURRENT, ABORT);
    var expiration = fields(rule.get("Expiration"), "Days", "Date", MARKER);
    var noncurrent = fields(rule.get(NONCURRENT), "NoncurrentDays", KEEP);
    var abort = fields(rule.get(ABORT), "DaysAfterInitiation");
    var id = text(rule.get("ID"));
    var keep = noncurrent.get(KEEP);
    if (expiration.containsKey("Days") && expiration.containsKey("Date")) {
      throw malformed("An Expiration has either Days or a Date.");
    }
    var conditions = findConditions(rule);
    return new RetentionRule(
        id.isEmpty() ? defaultId : id,
        choice("Status", text(rule.get("Status")), "Enabled", "Disabled"),
        text(single(conditions, "Prefix")),
        parseDays(expiration.get("Days")),
        parseDays(noncurrent.get("NoncurrentDays")),
        keep == null ? 0 : parsePositive(keep),
        expiration.containsKey(MARKER)
            && choice(MARKER, text(expiration.get(MARKER)), "true", "false"),
        parseDays(abort.get("DaysAfterInitiation")),
        new RetentionFilter(
            parseTags(conditions),
            parseSize(single(conditions, LARGER)),
            parseSize(single(conditions, SMALLER))),
        parseDate(expiration.get("Date")),
        rule.containsKey("Prefix"));
  }

  /// Returns the elements that select objects, all of which must match.
  private static List<Element> findConditions(Map<String, Element> rule) {
    var prefix = rule.get("Prefix");
    var filter = rule.get("Filter");
    if (prefix != null && filter == null) {
      return List.of(prefix);
    }
    if (prefix != null || filter == null) {
      throw malformed("A Rule needs either a Filter or a Prefix.");
    }
    var conditions = children(filter);
    if (conditions.size() > 1) {
      throw malformed("A Filter can have only one element.");
    }
    var and = single(conditions, "And");
    conditions = and == null ? conditions : children(and);
    for (var condition : conditions) {
      if (!List.of("Prefix", "Tag", LARGER, SMALLER).contains(condition.getLocalName())) {
        throw unsupported(condition);
      }
    }
    return conditions;
  }

  private static @Nullable Element single(List<Element> elements, String name) {
    var found = elements.stream().filter(element -> element.getLocalName().equals(name)).toList();
    if (found.size() > 1) {
      throw malformed(name + " must not be repeated.");
    }
    return found.isEmpty() ? null : found.getFirst();
  }

  private static Map<String, String> parseTags(List<Element> conditions) {
    var tags = new HashMap<String, String>();
    for (var condition : conditions) {
      if (condition.getLocalName().equals("Tag")) {
        var tag = fields(condition, "Key", "Value");
        if (!tag.containsKey("Key")) {
          throw malformed("A Tag needs a Key.");
        }
        if (tags.put(text(tag.get("Key")), text(tag.get("Value"))) != null) {
          throw S3GatewayException.of(
              S3ErrorCode.INVALID_REQUEST, "Duplicate Tag Keys are not allowed.");
        }
      }
    }
    return tags;
  }

  private static @Nullable Long parseSize(@Nullable Element element) {
    if (element == null) {
      return null;
    }
    var text = text(element).strip();
    if (!text.matches("[0-9]{1,18}")) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT, element.getLocalName() + " must be a number of bytes.");
    }
    return Long.parseLong(text);
  }

  private static @Nullable Instant parseDate(@Nullable Element element) {
    if (element == null) {
      return null;
    }
    var date = HttpHeaderFormat.parseIsoTime(text(element));
    if (date == null || !date.truncatedTo(ChronoUnit.DAYS).equals(date)) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT, "Date must be an ISO 8601 time at midnight UTC.");
    }
    return date;
  }

  private static boolean choice(String name, String value, String yes, String no) {
    if (!List.of(yes, no).contains(value.strip())) {
      throw malformed(name + " must be " + yes + " or " + no + ".");
    }
    return value.strip().equals(yes);
  }

  private static @Nullable Long parseDays(@Nullable Element element) {
    return element == null ? null : parsePositive(element) * DAY_MILLIS;
  }

  private static int parsePositive(Element element) {
    var text = text(element).strip();
    if (!text.matches("[1-9][0-9]{0,8}")) {
      var name = element.getLocalName();
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_ARGUMENT,
          name + " must be a positive integer.",
          "ArgumentName",
          name);
    }
    return Integer.parseInt(text);
  }

  private static String text(@Nullable Element element) {
    if (element == null) {
      return "";
    }
    if (element.getElementsByTagName("*").getLength() > 0) {
      throw malformed(element.getLocalName() + " must contain only text.");
    }
    return element.getTextContent();
  }

  private static Map<String, Element> fields(@Nullable Element parent, String... supported) {
    var fields = new HashMap<String, Element>();
    for (var child : parent == null ? List.<Element>of() : children(parent)) {
      if (!List.of(supported).contains(child.getLocalName())) {
        throw unsupported(child);
      }
      if (fields.put(child.getLocalName(), child) != null) {
        throw malformed(child.getLocalName() + " must not be repeated.");
      }
    }
    return fields;
  }

  private static List<Element> children(Element parent) {
    var elements = new ArrayList<Element>();
    for (var node = parent.getFirstChild(); node != null; node = node.getNextSibling()) {
      if (node instanceof Element element) {
        elements.add(element);
      } else if (node instanceof Text text && !text.getData().isBlank()) {
        throw malformed(parent.getLocalName() + " must not contain text.");
      }
    }
    return elements;
  }

  private static S3GatewayException unsupported(Element element) {
    return S3GatewayException.of(
        S3ErrorCode.NOT_IMPLEMENTED,
        "The lifecycle element " + element.getLocalName() + " is not implemented.");
  }

  private static S3GatewayException malformed(String message) {
    return S3GatewayException.of(S3ErrorCode.MALFORMED_XML, message);
  }
}
