package io.kintsugi.gateway.s3.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads and writes the document `NotificationConfiguration`. The catalog validates the rules.
final class NotificationXml {
  static final String ROOT = "NotificationConfiguration";

  private static final String RULE_SUFFIX = "Configuration";

  private NotificationXml() {}

  /// Returns the element that holds the ARN, which also starts the name of the rule's element.
  private static String destinationElement(NotificationRule.Kind kind) {
    return switch (kind) {
      case QUEUE -> "Queue";
      case TOPIC -> "Topic";
      case CLOUD_FUNCTION -> "CloudFunction";
    };
  }

  /// Keeps one of equal rules, since `mc event add` appends its rule each time that a script runs.
  static List<NotificationRule> parse(XmlElement root) {
    return root.children().stream().map(NotificationXml::parseRule).distinct().toList();
  }

  private static NotificationRule parseRule(XmlElement rule) {
    var kind = kindOf(rule.name());
    var destination = destinationElement(kind);
    rule.allowOnly("Id", "Event", "Filter", "InvocationRole", destination);
    var events =
        rule.children("Event").stream().map(event -> event.allowOnly().text().strip()).toList();
    var keyFilter = parseKeyFilter(rule.child("Filter"));
    return new NotificationRule(
        requireNonNullElse(rule.childText("Id"), ""),
        kind,
        rule.requiredText(destination).strip(),
        new EventFilter(
            events, keyFilter.getOrDefault("prefix", ""), keyFilter.getOrDefault("suffix", "")));
  }

  private static NotificationRule.Kind kindOf(String element) {
    for (var kind : NotificationRule.Kind.values()) {
      if (element.equals(destinationElement(kind) + RULE_SUFFIX)) {
        return kind;
      }
    }
    throw element.equals("EventBridgeConfiguration")
        ? S3GatewayException.notImplemented("EventBridge is not available.")
        : XmlElement.malformed(ROOT + " must not contain " + element + ".");
  }

  private static Map<String, String> parseKeyFilter(@Nullable XmlElement filter) {
    var values = new HashMap<String, String>();
    var key = filter == null ? null : filter.allowOnly("S3Key").child("S3Key");
    for (var rule : key == null ? List.<XmlElement>of() : key.allowOnly("FilterRule").children()) {
      var name = rule.requiredText("Name").strip().toLowerCase(Locale.ROOT);
      var value = requireNonNullElse(rule.childText("Value"), "");
      if (!List.of("prefix", "suffix").contains(name) || values.put(name, value) != null) {
        throw S3GatewayException.invalidArgument(
            "A filter can have one rule named prefix and one named suffix.", "Name", name);
      }
    }
    return values;
  }

  static XmlWriter toXml(List<NotificationRule> rules) {
    var xml = XmlWriter.settings(ROOT);
    for (var rule : rules) {
      var destination = destinationElement(rule.kind());
      var filter = rule.filter();
      xml.open(destination + RULE_SUFFIX).put("Id", rule.id().isEmpty() ? null : rule.id());
      xml.put(destination, rule.arn());
      filter.events().forEach(event -> xml.put("Event", event));
      if (!filter.prefix().isEmpty() || !filter.suffix().isEmpty()) {
        xml.open("Filter").open("S3Key");
        writeFilterRule(xml, "prefix", filter.prefix());
        writeFilterRule(xml, "suffix", filter.suffix());
        xml.close().close();
      }
      xml.close();
    }
    return xml;
  }

  private static void writeFilterRule(XmlWriter xml, String name, String value) {
    if (!value.isEmpty()) {
      xml.open("FilterRule").put("Name", name).put("Value", value).close();
    }
  }
}
