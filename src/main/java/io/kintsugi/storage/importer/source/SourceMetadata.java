package io.kintsugi.storage.importer.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.s3client.S3ClientResponse;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What a source stores with a version, apart from the data.
///
/// @param headers the stored headers, without the checksum
/// @param attributes the tags and the lock
/// @param encryption the algorithm of server-side encryption, or empty
public record SourceMetadata(
    @Nullable String contentType,
    Map<String, String> headers,
    Map<String, String> metadata,
    Map<String, String> attributes,
    @Nullable ObjectChecksum checksum,
    String encryption) {
  static final List<String> STORED_HEADERS =
      List.of(
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "expires",
          StoredHeaders.WEBSITE_REDIRECT);

  private static final String METADATA_PREFIX = "x-amz-meta-";

  /// What the source has received for an original that has no content type here.
  private static final String DEFAULT_TYPE = "binary/octet-stream";

  /// Other classes name a tier or a layout of the source.
  private static final Set<String> STORAGE_CLASSES =
      Set.of(
          "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR");

  public static SourceMetadata of(S3ClientResponse response, Map<String, String> attributes) {
    var headers = new HashMap<String, String>();
    var metadata = new HashMap<String, String>();
    var all = new HashMap<String, String>();
    for (var header : response.headers()) {
      all.merge(
          header.getKey().toLowerCase(Locale.ROOT),
          decode(header.getValue()),
          (first, second) -> first + "," + second);
    }
    all.forEach((name, value) -> {
      if (name.startsWith(METADATA_PREFIX)) {
        metadata.put(name.substring(METADATA_PREFIX.length()), value);
      } else if ((STORED_HEADERS.contains(name) && !value.isEmpty())
          || (name.equals(StoredHeaders.STORAGE_CLASS) && STORAGE_CLASSES.contains(value))) {
        headers.put(name, value);
      }
    });
    return new SourceMetadata(
        all.get("content-type"),
        headers,
        metadata,
        attributes,
        ObjectChecksum.fromHeaders(all),
        response.header("x-amz-server-side-encryption"));
  }

  /// Header values arrive with one byte per char. Decodes them as UTF-8 if they are valid.
  private static String decode(String value) {
    var decoded = new String(value.getBytes(StandardCharsets.ISO_8859_1), UTF_8);
    return decoded.indexOf('\uFFFD') < 0 ? decoded : value;
  }

  /// Returns whether the version's ETag must be the digest of its content. With encryption, servers
  /// promise that only for a single part and SSE-S3.
  public boolean hasDigestEtag(SourceVersion version) {
    return version.parts() > 0
        ? encryption.isEmpty()
        : version.hasMd5Etag() && (encryption.isEmpty() || encryption.equals("AES256"));
  }

  /// Returns this metadata for the data of another version, with its checksum and encryption.
  public ObjectInfo forDataOf(ObjectInfo other, Map<String, String> newAttributes) {
    var all = new HashMap<>(other.headers());
    STORED_HEADERS.forEach(all::remove);
    all.putAll(headers);
    return new ObjectInfo(
        other.sizeBytes(),
        other.etag(),
        contentType,
        all,
        metadata,
        other.created(),
        newAttributes);
  }

  /// Returns whether a copy has this content type, these headers and this user metadata.
  public boolean describes(ObjectInfo copy) {
    return (Objects.equals(contentType, copy.contentType())
            || (copy.contentType() == null && DEFAULT_TYPE.equals(contentType)))
        && metadata.equals(copy.metadata())
        && STORED_HEADERS.stream()
            .allMatch(name -> Objects.equals(headers.get(name), copy.headers().get(name)));
  }
}
