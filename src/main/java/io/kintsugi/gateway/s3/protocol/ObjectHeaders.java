package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Converts between object metadata and S3 request and response headers.
@Pure
public final class ObjectHeaders {
  private static final String METADATA_PREFIX = "x-amz-meta-";
  private static final int MAX_METADATA_BYTES = 2048;
  private static final int MAX_REDIRECT_BYTES = 2048;

  /// What S3 allows for all headers of a PUT. Stored headers count towards no quota.
  private static final int MAX_STORED_HEADER_BYTES = 8192;

  private static final String DEFAULT_STORAGE_CLASS = "STANDARD";
  private static final String DEFAULT_TYPE = "binary/octet-stream";
  public static final List<String> STORED_HEADERS =
      List.of(
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "expires");

  /// Headers that a client can override with `response-*` query parameters.
  private static final List<String> OVERRIDES =
      List.of(
          "content-type",
          "cache-control",
          "content-disposition",
          "content-encoding",
          "content-language",
          "expires");

  private ObjectHeaders() {}

  /// Returns the stored headers that a copy never takes from its source.
  private static Map<String, String> parseUninheritedHeaders(S3RequestHead head) {
    var headers = new LinkedHashMap<String, String>();
    var storageClass = head.header(StoredHeaders.STORAGE_CLASS);
    if (storageClass != null && !storageClass.equals(DEFAULT_STORAGE_CLASS)) {
      if (!StorageClasses.IMMEDIATE_S3_NAMES.contains(storageClass)) {
        throw S3GatewayException.of(S3ErrorCode.INVALID_STORAGE_CLASS);
      }
      headers.put(StoredHeaders.STORAGE_CLASS, storageClass);
    }
    var redirect = head.header(StoredHeaders.WEBSITE_REDIRECT);
    if (redirect != null && !redirect.isEmpty()) {
      if (!redirect.matches("(/|https?://).*")
          || redirect.getBytes(StandardCharsets.UTF_8).length > MAX_REDIRECT_BYTES) {
        throw S3GatewayException.of(S3ErrorCode.INVALID_REDIRECT_LOCATION);
      }
      headers.put(StoredHeaders.WEBSITE_REDIRECT, redirect);
    }
    return headers;
  }

  public static CopyOptions parseCopyOptions(S3RequestHead head) {
    return new CopyOptions(parseUninheritedHeaders(head), ChecksumHeaders.parseAlgorithm(head));
  }

  /// Returns the name of a storage class as stored, where null means the default.
  public static String storageClass(@Nullable String stored) {
    return stored == null ? DEFAULT_STORAGE_CLASS : stored;
  }

  /// An upload that names no class reports STANDARD, which stands for the class of its bucket.
  public static String storageClassOfUpload(ObjectInfo upload) {
    var assigned = upload.attributes().getOrDefault(VersionAttributes.STORAGE_CLASS, "");
    return assigned.isEmpty() ? storageClassOf(upload) : assigned;
  }

  public static String storageClassOf(ObjectInfo info) {
    return storageClass(info.headers().get(StoredHeaders.STORAGE_CLASS));
  }

  /// Returns the metadata and checksum settings of CreateMultipartUpload.
  public static ObjectInfo parseUploadInfo(S3RequestHead head, Instant now) {
    var info = parseInfo(head, 0, now);
    var scheme = ChecksumHeaders.parseScheme(head);
    if (scheme == null) {
      return info;
    }
    var headers = new LinkedHashMap<>(info.headers());
    headers.putAll(scheme.toHeaders());
    return info.withHeaders(headers);
  }

  /// Returns the metadata that a request specifies for a new object.
  public static ObjectInfo parseInfo(S3RequestHead head, long sizeBytes, Instant now) {
    var type = head.header("content-type");
    var headers = parseStoredHeaders(head);
    var stored = type + String.join("", headers.values());
    HttpHeaderFormat.validateValue(stored);
    requireAtMost(MAX_STORED_HEADER_BYTES, stored.getBytes(StandardCharsets.UTF_8).length);
    return new ObjectInfo(sizeBytes, "", type, headers, parseMetadata(head), now);
  }

  private static void requireAtMost(int maxBytes, long bytes) {
    if (bytes > maxBytes) {
      throw S3GatewayException.of(
          S3ErrorCode.METADATA_TOO_LARGE, Map.of("MaxSizeAllowed", Integer.toString(maxBytes)));
    }
  }

  private static Map<String, String> parseStoredHeaders(S3RequestHead head) {
    var headers = parseUninheritedHeaders(head);
    for (var name : STORED_HEADERS) {
      var value = head.header(name);
      if (value != null && name.equals("content-encoding")) {
        value = withoutChunked(value);
      }
      if (value != null && !value.isEmpty()) {
        headers.put(name, value);
      }
    }
    return headers;
  }

  /// `aws-chunked` describes the transfer and is not stored with the object.
  private static String withoutChunked(String encoding) {
    if (!encoding.toLowerCase(Locale.ROOT).contains("aws-chunked")) {
      return encoding;
    }
    var encodings = new ArrayList<String>();
    for (var part : encoding.split(",", -1)) {
      if (!part.strip().equalsIgnoreCase("aws-chunked") && !part.isBlank()) {
        encodings.add(part.strip());
      }
    }
    return String.join(", ", encodings);
  }

  private static Map<String, String> parseMetadata(S3RequestHead head) {
    var metadata = new LinkedHashMap<String, String>();
    int bytes = 0;
    for (var header : head.headers().entrySet()) {
      if (header.getKey().startsWith(METADATA_PREFIX)) {
        var name = header.getKey().substring(METADATA_PREFIX.length());
        HttpHeaderFormat.validateValue(header.getValue());
        metadata.put(name, header.getValue());
        bytes += name.length() + header.getValue().getBytes(StandardCharsets.UTF_8).length;
      }
    }
    requireAtMost(MAX_METADATA_BYTES, bytes);
    return metadata;
  }

  /// Returns the response headers for GET and HEAD.
  ///
  /// @param fullObject false for a part of the data, which omits the object checksum
  public static Map<String, String> forResponse(
      ObjectInfo info, S3RequestHead head, boolean fullObject) {
    var headers = new LinkedHashMap<String, String>();
    var type = info.contentType();
    headers.put("content-type", type == null ? DEFAULT_TYPE : type);
    headers.putAll(StoredHeaders.withChecksum(EncryptionMetadata.strip(info.headers()), null));
    headers.putAll(EncryptionHeaders.forResponse(EncryptionMetadata.mode(info.headers()), head));
    if (fullObject && ChecksumHeaders.isModeEnabled(head)) {
      headers.putAll(ChecksumHeaders.forObject(ObjectChecksum.fromHeaders(info.headers())));
    }
    info.metadata().forEach((name, value) -> headers.put(METADATA_PREFIX + name, value));
    for (var name : OVERRIDES) {
      var value = head.param("response-" + name);
      if (value != null) {
        headers.put(name, value);
      }
    }
    headers.putAll(validators(info));
    headers.put("accept-ranges", "bytes");
    return headers;
  }

  /// Returns the headers of a 304 response, with which a cache refreshes its entry.
  public static Map<String, String> forNotModified(ObjectInfo info, S3RequestHead head) {
    var headers = forResponse(info, head, false);
    headers.keySet().retainAll(Set.of("etag", "last-modified", "cache-control", "expires"));
    return headers;
  }

  /// Returns the HTTP cache validators.
  private static Map<String, String> validators(ObjectInfo info) {
    return Map.of(
        "etag", quote(info.etag()), "last-modified", HttpHeaderFormat.formatDate(info.created()));
  }

  public static String quote(String etag) {
    return "\"" + etag + "\"";
  }

  /// Returns whether a copy takes its metadata from the request instead of the source.
  public static boolean replacesMetadata(S3RequestHead head) {
    var directive = head.header("x-amz-metadata-directive");
    return switch (directive == null ? "COPY" : directive.toUpperCase(Locale.ROOT)) {
      case "COPY" -> false;
      case "REPLACE" -> true;
      default -> throw S3GatewayException.invalidArgument("Unknown metadata directive.");
    };
  }
}
