package io.kintsugi.common.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.notification.BucketEvent;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;
import java.util.TreeMap;

/// Writes bucket events in S3's event format, with the members that MinIO has.
///
/// The change log does not record who made a request, so the members about the caller are empty.
/// They are present all the same, because clients require them.
public final class BucketEventJson {
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);
  private static final String DEFAULT_RULE_ID = "Config";
  private static final String DEFAULT_CONTENT_TYPE = "binary/octet-stream";

  private BucketEventJson() {}

  /// Returns the body of a webhook request. The key in its record is form-encoded, as in S3.
  public static JsonObject forWebhook(String name, String ruleId, BucketEvent event) {
    var key = SigV4.uriEncode(event.key(), false).replace("%20", "+");
    return new JsonObject()
        .put("EventName", name)
        .put("Key", event.bucket() + "/" + event.key())
        .put("Records", JsonArray.of(toRecord(name, ruleId, key, event)));
  }

  /// Returns a line of ListenBucketNotification, in which MinIO does not encode the key.
  public static JsonObject forListener(String name, BucketEvent event) {
    return JsonObject.of("Records", JsonArray.of(toRecord(name, "", event.key(), event)));
  }

  /// Returns an event that has no records, so that a receiver has nothing to process.
  public static JsonObject forTest(Instant now) {
    return new JsonObject()
        .put("EventName", "s3:TestEvent")
        .put("Key", "")
        .put("Records", new JsonArray())
        .put("Event", "s3:TestEvent")
        .put("Time", TIME.format(now));
  }

  /// Returns a text that grows with each change, and is the same when an event is sent again.
  public static String sequencer(BucketEvent event) {
    return HexFormat.of().withUpperCase().toHexDigits(event.seq());
  }

  private static JsonObject toRecord(String name, String ruleId, String key, BucketEvent event) {
    var anonymous = JsonObject.of("principalId", "");
    var bucket =
        JsonObject.of(
            "name",
            event.bucket(),
            "ownerIdentity",
            anonymous,
            "arn",
            "arn:aws:s3:::" + event.bucket());
    return new JsonObject()
        .put("eventVersion", "2.0")
        .put("eventSource", "minio:s3")
        .put("awsRegion", "")
        .put("eventTime", TIME.format(event.time()))
        .put("eventName", name)
        .put("userIdentity", anonymous)
        .put(
            "requestParameters",
            JsonObject.of("principalId", "", "region", "", "sourceIPAddress", ""))
        .put("responseElements", JsonObject.of("x-amz-id-2", "", "x-amz-request-id", ""))
        .put(
            "s3",
            new JsonObject()
                .put("s3SchemaVersion", "1.0")
                .put("configurationId", ruleId.isEmpty() ? DEFAULT_RULE_ID : ruleId)
                .put("bucket", bucket)
                .put("object", toObject(key, event)))
        .put("source", JsonObject.of("host", "", "port", "", "userAgent", ""));
  }

  private static JsonObject toObject(String key, BucketEvent event) {
    var object = JsonObject.of("key", key);
    var content = event.content();
    if (content != null) {
      var contentType = requireNonNullElse(content.contentType(), DEFAULT_CONTENT_TYPE);
      var metadata = new TreeMap<String, Object>(content.headers());
      metadata.put("content-type", contentType);
      content.metadata().forEach((name, value) -> metadata.put(toHeaderName(name), value));
      object
          .put("size", content.sizeBytes())
          .put("eTag", content.etag())
          .put("contentType", contentType)
          .put("userMetadata", new JsonObject(metadata));
    }
    if (event.versionId() != null) {
      object.put("versionId", event.versionId());
    }
    return object.put("sequencer", sequencer(event));
  }

  /// Capitalizes each word, as in `X-Amz-Meta-Camera-Model`.
  private static String toHeaderName(String name) {
    var header = new StringBuilder("X-Amz-Meta-");
    for (int i = 0; i < name.length(); i++) {
      boolean startsWord = header.charAt(header.length() - 1) == '-';
      header.append(startsWord ? Character.toUpperCase(name.charAt(i)) : name.charAt(i));
    }
    return header.toString();
  }
}
