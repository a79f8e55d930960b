package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration.DefaultRetention;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Converts between Object Lock settings and their S3 headers and XML documents.
@Pure
public final class ObjectLockFormat {
  public static final String HEADER_PREFIX = "x-amz-object-lock-";
  public static final String MODE_HEADER = HEADER_PREFIX + "mode";
  public static final String UNTIL_HEADER = HEADER_PREFIX + "retain-until-date";
  public static final String LEGAL_HOLD_HEADER = HEADER_PREFIX + "legal-hold";
  public static final String CONFIGURATION_ROOT = "ObjectLockConfiguration";

  private static final int MAX_DAYS = 36_500;
  private static final int MAX_YEARS = 100;

  private ObjectLockFormat() {}

  /// Returns the version attributes that the headers of a write ask for.
  public static Map<String, String> parseHeaders(S3RequestHead head, Instant now) {
    var attributes = new HashMap<String, String>();
    var mode = head.header(MODE_HEADER);
    var until = head.header(UNTIL_HEADER);
    if (mode != null && until != null) {
      attributes.putAll(
          parseRetention(mode, until, now, S3ErrorCode.INVALID_ARGUMENT).toAttributes());
    } else if (mode != null || until != null) {
      throw S3GatewayException.invalidArgument(
          MODE_HEADER + " and " + UNTIL_HEADER + " must both be supplied.");
    }
    var legalHold = head.header(LEGAL_HOLD_HEADER);
    if (legalHold != null) {
      attributes.put(
          VersionAttributes.LEGAL_HOLD, parseStatus(legalHold, S3ErrorCode.INVALID_ARGUMENT));
    }
    return attributes;
  }

  /// Returns null for an empty document, which asks to remove the retention.
  public static @Nullable ObjectRetention parseRetention(XmlElement root, Instant now) {
    return root.allowOnly("Mode", "RetainUntilDate").children().isEmpty()
        ? null
        : parseRetention(
            root.requiredText("Mode"),
            root.requiredText("RetainUntilDate"),
            now,
            S3ErrorCode.MALFORMED_XML);
  }

  private static ObjectRetention parseRetention(
      String mode, String until, Instant now, S3ErrorCode syntaxError) {
    var parsedMode = parseMode(mode, syntaxError);
    var time = HttpHeaderFormat.parseIsoTime(until);
    if (time == null) {
      throw S3GatewayException.of(syntaxError, "The retain until date must be in ISO 8601 format.");
    }
    if (!time.isAfter(now)) {
      throw S3GatewayException.invalidArgument("The retain until date must be in the future.");
    }
    return new ObjectRetention(parsedMode, time);
  }

  private static ObjectRetention.Mode parseMode(String text, S3ErrorCode syntaxError) {
    try {
      return ObjectRetention.Mode.valueOf(text.strip());
    } catch (IllegalArgumentException _) {
      throw S3GatewayException.of(syntaxError, "The mode must be GOVERNANCE or COMPLIANCE.");
    }
  }

  public static String parseLegalHold(XmlElement root) {
    return parseStatus(root.allowOnly("Status").requiredText("Status"), S3ErrorCode.MALFORMED_XML);
  }

  private static String parseStatus(String text, S3ErrorCode syntaxError) {
    if (!List.of("ON", "OFF").contains(text.strip())) {
      throw S3GatewayException.of(syntaxError, "The legal hold status must be ON or OFF.");
    }
    return text.strip();
  }

  public static ObjectLockConfiguration parseConfiguration(XmlElement root) {
    if (!root.allowOnly("ObjectLockEnabled", "Rule")
        .requiredText("ObjectLockEnabled")
        .strip()
        .equals("Enabled")) {
      throw XmlElement.malformed("ObjectLockEnabled must be Enabled.");
    }
    var rule = root.child("Rule");
    if (rule == null) {
      return new ObjectLockConfiguration(null);
    }
    var retention =
        rule.allowOnly("DefaultRetention")
            .requiredChild("DefaultRetention")
            .allowOnly("Mode", "Days", "Years");
    var days = retention.childText("Days");
    var years = retention.childText("Years");
    if ((days == null) == (years == null)) {
      throw XmlElement.malformed("DefaultRetention needs either Days or Years.");
    }
    return new ObjectLockConfiguration(
        new DefaultRetention(
            parseMode(retention.requiredText("Mode"), S3ErrorCode.MALFORMED_XML),
            parsePeriod(days, MAX_DAYS),
            parsePeriod(years, MAX_YEARS)));
  }

  private static int parsePeriod(@Nullable String text, int max) {
    if (text == null) {
      return 0;
    }
    if (!text.strip().matches("-?[0-9]{1,10}")) {
      throw XmlElement.malformed("The retention period must be an integer.");
    }
    long period = Long.parseLong(text.strip());
    if (period < 1 || period > max) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_RETENTION_PERIOD);
    }
    return (int) period;
  }

  public static XmlWriter toXml(ObjectLockConfiguration configuration) {
    var xml = XmlWriter.document(CONFIGURATION_ROOT).put("ObjectLockEnabled", "Enabled");
    var period = configuration.defaultRetention();
    return period == null
        ? xml
        : xml.open("Rule")
            .open("DefaultRetention")
            .put("Mode", period.mode())
            .put("Days", period.days() == 0 ? null : period.days())
            .put("Years", period.years() == 0 ? null : period.years());
  }
}
