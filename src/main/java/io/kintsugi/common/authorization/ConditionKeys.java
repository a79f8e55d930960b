package io.kintsugi.common.authorization;

import io.kintsugi.core.Pure;
import java.util.Locale;
import java.util.Set;

/// The condition keys that a policy can use, in their normalized form: lower case, except for the
/// name of a tag.
@Pure
public final class ConditionKeys {
  public static final String SOURCE_IP = "aws:sourceip";
  public static final String SECURE_TRANSPORT = "aws:securetransport";
  public static final String REFERER = "aws:referer";
  public static final String USER_AGENT = "aws:useragent";
  public static final String CURRENT_TIME = "aws:currenttime";
  public static final String EPOCH_TIME = "aws:epochtime";
  public static final String USER_NAME = "aws:username";
  public static final String USER_ID = "aws:userid";
  public static final String PRINCIPAL_TYPE = "aws:principaltype";
  public static final String TLS_VERSION = "s3:tlsversion";
  public static final String CONTENT_SHA256 = "s3:x-amz-content-sha256";
  public static final String PREFIX = "s3:prefix";
  public static final String DELIMITER = "s3:delimiter";
  public static final String MAX_KEYS = "s3:max-keys";
  public static final String VERSION_ID = "s3:versionid";
  public static final String COPY_SOURCE = "s3:x-amz-copy-source";
  public static final String METADATA_DIRECTIVE = "s3:x-amz-metadata-directive";
  public static final String STORAGE_CLASS = "s3:x-amz-storage-class";
  public static final String IF_MATCH = "s3:if-match";
  public static final String IF_NONE_MATCH = "s3:if-none-match";
  public static final String LOCK_MODE = "s3:object-lock-mode";
  public static final String LOCK_RETAIN_UNTIL = "s3:object-lock-retain-until-date";
  public static final String LOCK_REMAINING_DAYS = "s3:object-lock-remaining-retention-days";
  public static final String LOCK_LEGAL_HOLD = "s3:object-lock-legal-hold";
  public static final String REQUEST_TAG_KEYS = "s3:requestobjecttagkeys";
  public static final String REQUEST_TAG_PREFIX = "s3:requestobjecttag/";
  static final String EXISTING_TAG_PREFIX = "s3:existingobjecttag/";

  /// Keys whose value is the header of the same name. Each describes what the request creates.
  public static final Set<String> CREATION_HEADERS =
      Set.of(
          "s3:x-amz-acl",
          "s3:x-amz-grant-read",
          "s3:x-amz-grant-write",
          "s3:x-amz-grant-read-acp",
          "s3:x-amz-grant-write-acp",
          "s3:x-amz-grant-full-control",
          "s3:x-amz-server-side-encryption",
          "s3:x-amz-server-side-encryption-aws-kms-key-id",
          "s3:x-amz-server-side-encryption-customer-algorithm",
          STORAGE_CLASS,
          "s3:x-amz-website-redirect-location");

  private static final Set<String> OTHERS =
      Set.of(
          SOURCE_IP,
          SECURE_TRANSPORT,
          REFERER,
          USER_AGENT,
          CURRENT_TIME,
          EPOCH_TIME,
          USER_NAME,
          USER_ID,
          PRINCIPAL_TYPE,
          TLS_VERSION,
          CONTENT_SHA256,
          PREFIX,
          DELIMITER,
          MAX_KEYS,
          VERSION_ID,
          COPY_SOURCE,
          METADATA_DIRECTIVE,
          IF_MATCH,
          IF_NONE_MATCH,
          LOCK_MODE,
          LOCK_RETAIN_UNTIL,
          LOCK_REMAINING_DAYS,
          LOCK_LEGAL_HOLD,
          REQUEST_TAG_KEYS);

  private ConditionKeys() {}

  /// Returns whether the key describes the tags or the lock that a request sets.
  public static boolean isTagOrLock(String key) {
    return key.startsWith(REQUEST_TAG_PREFIX)
        || key.equals(REQUEST_TAG_KEYS)
        || key.startsWith("s3:object-lock-");
  }

  /// Returns whether a multipart upload gets the key's value when it is created.
  public static boolean isFixedAtCreation(String key) {
    return isTagOrLock(key) || CREATION_HEADERS.contains(key);
  }

  public static boolean isPrecondition(String key) {
    return key.equals(IF_MATCH) || key.equals(IF_NONE_MATCH);
  }

  /// Throws [IllegalArgumentException] for an unsupported key, because ignoring it would disable a
  /// Deny statement without notice.
  static String normalize(String key) {
    int tagStart = key.indexOf('/') + 1;
    var name = (tagStart == 0 ? key : key.substring(0, tagStart)).toLowerCase(Locale.ROOT);
    if (CREATION_HEADERS.contains(name) || OTHERS.contains(name)) {
      return name;
    }
    if (tagStart < key.length()
        && (name.equals(REQUEST_TAG_PREFIX) || name.equals(EXISTING_TAG_PREFIX))) {
      return name + key.substring(tagStart);
    }
    throw new IllegalArgumentException("The condition key " + key + " is not supported");
  }
}
