package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.bucket.BucketTags;
import io.kintsugi.contract.model.object.TagRules;
import io.kintsugi.core.Pure;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/// Parses, validates and writes the tags of objects and buckets.
@Pure
public final class TagSet {
  public static final String HEADER = "x-amz-tagging";
  public static final String ROOT = "Tagging";
  public static final int MAX_OBJECT_TAGS = TagRules.MAX_OBJECT_TAGS;
  public static final int MAX_BUCKET_TAGS = BucketTags.MAX_TAGS;

  private TagSet() {}

  /// Returns the tags of the `x-amz-tagging` header, which has the form of a query string.
  public static Map<String, String> fromHeader(S3RequestHead head) {
    var header = head.header(HEADER);
    if (header == null) {
      return Map.of();
    }
    var tags = new TreeMap<String, String>();
    for (var pair : header.split("&", -1)) {
      var parts = pair.split("=", 2);
      if (!pair.isEmpty()
          && tags.put(decode(parts[0]), parts.length == 1 ? "" : decode(parts[1])) != null) {
        throw malformedHeader();
      }
    }
    return validate(tags, MAX_OBJECT_TAGS);
  }

  private static String decode(String text) {
    try {
      return URLDecoder.decode(text, StandardCharsets.UTF_8);
    } catch (IllegalArgumentException _) {
      throw malformedHeader();
    }
  }

  private static S3GatewayException malformedHeader() {
    return S3GatewayException.invalidArgument(
        "The header x-amz-tagging must be URL-encoded query parameters without duplicate keys.",
        HEADER);
  }

  public static Map<String, String> fromXml(XmlElement tagging, int maxTags) {
    var tags = tagging.allowOnly("TagSet").child("TagSet");
    return tags == null ? Map.of() : parseTags(tags, maxTags);
  }

  /// Returns the tags in the body of a CreateBucket request, which may be empty.
  public static Map<String, String> fromCreateBucket(byte[] body) {
    var tags =
        body.length == 0 ? null : XmlElement.parse(body, "CreateBucketConfiguration").child("Tags");
    return tags == null ? Map.of() : parseTags(tags, MAX_BUCKET_TAGS);
  }

  private static Map<String, String> parseTags(XmlElement parent, int maxTags) {
    var tags = new TreeMap<String, String>();
    for (var tag : parent.allowOnly("Tag").children()) {
      var value = Objects.requireNonNullElse(tag.allowOnly("Key", "Value").childText("Value"), "");
      if (tags.put(tag.requiredText("Key"), value) != null) {
        throw invalidTag("Cannot provide multiple tags with the same key.");
      }
    }
    return validate(tags, maxTags);
  }

  public static XmlWriter toXml(Map<String, String> tags) {
    var xml = XmlWriter.settings(ROOT).open("TagSet");
    tags.forEach((key, value) -> xml.open("Tag").put("Key", key).put("Value", value).close());
    return xml.close();
  }

  /// Returns whether a copy takes its tags from the request instead of the source.
  public static boolean replacesTags(S3RequestHead head) {
    return switch (head.header("x-amz-tagging-directive")) {
      case "REPLACE" -> true;
      case "COPY" -> false;
      case null -> false;
      default -> throw S3GatewayException.invalidArgument("Unknown tagging directive.");
    };
  }

  private static Map<String, String> validate(Map<String, String> tags, int maxTags) {
    var violation = TagRules.findViolation(tags, maxTags);
    if (violation.isPresent()) {
      throw invalidTag(violation.get());
    }
    return tags;
  }

  private static S3GatewayException invalidTag(String message) {
    return S3GatewayException.of(S3ErrorCode.INVALID_TAG, message);
  }
}
