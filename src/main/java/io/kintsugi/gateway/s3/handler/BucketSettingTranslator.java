package io.kintsugi.gateway.s3.handler;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.importer.ImportContract.TranslateSetting;
import io.kintsugi.contract.importer.ImportContract.TranslatedSetting;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.gateway.s3.cors.CorsConfiguration;
import io.kintsugi.gateway.s3.cors.CorsHandlers;
import io.kintsugi.gateway.s3.protocol.LifecycleXml;
import io.kintsugi.gateway.s3.protocol.ObjectLockFormat;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Converts the bucket settings of another server, with the parsers of our own S3 operations.
public final class BucketSettingTranslator {
  private static final Set<String> TRANSITIONS =
      Set.of("Transition", "NoncurrentVersionTransition");

  private BucketSettingTranslator() {}

  /// A document that cannot be converted yields no content and an omission.
  public static TranslatedSetting translate(TranslateSetting request) {
    var omissions = new ArrayList<String>();
    var xml = request.xml().getBytes(UTF_8);
    try {
      return request.kind() == BucketDocumentKind.LIFECYCLE
          ? new TranslatedSetting(null, toRules(xml, omissions), omissions)
          : new TranslatedSetting(toDocument(request.kind(), xml, omissions), List.of(), omissions);
    } catch (S3GatewayException e) {
      return new TranslatedSetting(null, List.of(), List.of("It was left out: " + e.text()));
    }
  }

  private static @Nullable String toDocument(
      BucketDocumentKind kind, byte[] xml, List<String> omissions) {
    return switch (kind) {
      case CORS -> {
        if (xml.length > CorsHandlers.MAX_DOCUMENT_BYTES) {
          throw XmlElement.malformed(
              "The rules exceed " + CorsHandlers.MAX_DOCUMENT_BYTES + " bytes.");
        }
        yield CorsConfiguration.parse(xml).toXml().toString();
      }
      case TAGGING -> {
        var tags = TagSet.fromXml(XmlElement.parse(xml, TagSet.ROOT), TagSet.MAX_BUCKET_TAGS);
        yield tags.isEmpty() ? null : TaggingHandlers.toDocument(tags);
      }
      case OBJECT_LOCK -> {
        var root = XmlElement.parse(xml, ObjectLockFormat.CONFIGURATION_ROOT);
        yield root.children().isEmpty()
            ? null
            : StoredPolicyCodec.encode(ObjectLockFormat.parseConfiguration(root));
      }
      case PUBLIC_ACCESS_BLOCK ->
          BucketAccessHandlers.parseBlock(XmlElement.parse(xml, "PublicAccessBlockConfiguration"))
              .encode();
      case ENCRYPTION -> toEncryption(xml, omissions);
      default -> throw XmlElement.malformed("This kind of setting cannot be imported.");
    };
  }

  /// Data that was encrypted at the source stays so, whatever the algorithm was.
  private static @Nullable String toEncryption(byte[] xml, List<String> omissions) {
    var root = XmlElement.parse(xml, "ServerSideEncryptionConfiguration");
    try {
      return root.children().isEmpty() ? null : BucketEncryptionHandlers.toDocument(root);
    } catch (S3GatewayException e) {
      omissions.add("It was replaced by SSE-S3: " + e.text());
      return "AES256";
    }
  }

  /// A rule with a condition that is not understood is left out entirely, because it would
  /// otherwise delete more.
  private static List<RetentionRule> toRules(byte[] xml, List<String> omissions) {
    var rules = new ArrayList<RetentionRule>();
    var elements = XmlElement.parse(xml, "LifecycleConfiguration", 50_000).children("Rule");
    for (int i = 0; i < elements.size(); i++) {
      var element = elements.get(i);
      var id = requireNonNullElse(element.childText("ID"), "rule-" + (i + 1));
      try {
        var rule = toRule(element, "rule-" + (i + 1), omissions);
        if (rule.hasAction()) {
          rules.add(rule);
        }
      } catch (S3GatewayException e) {
        omissions.add("Rule " + id + " was left out: " + e.text());
      }
    }
    return rules;
  }

  /// A transition that is not understood does not take the rule's expiry with it.
  private static RetentionRule toRule(
      XmlElement element, String defaultId, List<String> omissions) {
    try {
      return LifecycleXml.parseRule(element, defaultId);
    } catch (S3GatewayException e) {
      var kept =
          element.children().stream().filter(child -> !TRANSITIONS.contains(child.name())).toList();
      var rule = LifecycleXml.parseRule(new XmlElement("Rule", Map.of(), "", kept), defaultId);
      omissions.add("The transitions of rule " + rule.id() + " were left out: " + e.text());
      return rule;
    }
  }
}
