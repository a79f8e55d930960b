package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ReplicationContract.SiteAddress;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.importer.source.SourceConnector;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// All that a replica needs to follow a primary. Its text is a secret, and comes from a site that
/// is not trusted.
///
/// @param buckets empty for all
/// @param excluded the first of the buckets that the primary keeps to itself; null for none
record SiteInvitation(
    String siteId,
    SiteAddress address,
    String region,
    SourceCredentials credentials,
    List<String> buckets,
    boolean identities,
    @Nullable List<String> excluded) {
  static final int MAX_EXCLUDED = 100;

  private static final String PREFIX = "kintsugi-site-1.";
  private static final int MAX_CHARS = 192 << 10;
  private static final int MAX_CERTIFICATE_CHARS = 32 << 10;
  private static final int MAX_BUCKETS = 1_000;
  private static final Pattern WORD = Pattern.compile("[\\w.+/=-]{1,128}");
  private static final Pattern ENDPOINT =
      Pattern.compile(
          "(https://([\\w.-]{1,253}|\\[[\\p{XDigit}:.]{2,45}])"
              + "|http://(127(\\.\\d{1,3}){3}|\\[::1]))(:\\d{1,5})?");

  SiteInvitation {
    requireValid(address, buckets);
    require(
        excluded == null
            || (excluded.size() <= MAX_EXCLUDED
                && excluded.stream().allMatch(BucketNames::isWellFormed)),
        "The excluded buckets are malformed.");
    require(
        Stream.of(siteId, region, credentials.accessKey(), credentials.secretKey())
                .allMatch(WORD.asMatchPredicate())
            && credentials.sessionToken() == null,
        "The site id, the region or the key is malformed.");
  }

  /// Checks what an operator has entered. Throws INVALID_REQUEST.
  static void requireValid(SiteAddress address, List<String> buckets) {
    require(
        ENDPOINT.matcher(address.endpoint()).matches()
            && SourceConnector.parseEndpoint(address.endpoint()).getHost() != null,
        "The endpoint must be this site's S3 port with TLS, such as https://site-a:9001.");
    var pem = address.caCertificates();
    require(
        pem == null
            || (pem.length() <= MAX_CERTIFICATE_CHARS
                && pem.contains("BEGIN CERTIFICATE")
                && !pem.contains("PRIVATE KEY")),
        "The certificates must be at most 32 KiB of PEM, without a private key.");
    require(
        buckets.size() <= MAX_BUCKETS && buckets.stream().allMatch(BucketNames::isWellFormed),
        "Name at most 1,000 valid buckets, or none to replicate all.");
  }

  private static void require(boolean valid, String message) {
    if (!valid) {
      throw KintsugiException.invalid(message);
    }
  }

  /// Throws INVALID_REQUEST without a cause, because that could quote the key.
  static SiteInvitation parse(String text) {
    var message = "This is not a valid invitation. Pass all that `replication invite` has printed.";
    require(text.startsWith(PREFIX) && text.length() <= MAX_CHARS, message);
    try {
      var json = Base64.getUrlDecoder().decode(text.substring(PREFIX.length()));
      return JsonCodec.decode(json, SiteInvitation.class);
    } catch (IllegalArgumentException _) {
      throw KintsugiException.invalid(message);
    }
  }

  List<String> excludedBuckets() {
    return excluded == null ? List.of() : excluded;
  }

  String encode() {
    return PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(JsonCodec.encode(this));
  }

  ImportSource toSource() {
    return new ImportSource(
        address.endpoint(), region, true, address.caCertificates(), buckets, false, false);
  }
}
