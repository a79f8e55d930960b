package io.kintsugi.common.s3client;

import io.vertx.core.MultiMap;
import io.vertx.core.buffer.Buffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A fully buffered S3 response.
public record S3ClientResponse(int status, MultiMap headers, Buffer body) {
  private static final Pattern METADATA_HEADER =
      Pattern.compile("x-amz-meta-.*|cache-control|content-(type|disposition|encoding|language)");

  /// Also inspects the body, because long operations can fail after sending status 200.
  public boolean isSuccess() {
    return status / 100 == 2 && !(isXml() && S3ResponseParser.isError(body));
  }

  private boolean isXml() {
    var type = headers.get("content-type");
    return type != null && type.contains("xml");
  }

  public boolean isNotFound() {
    return status == 404;
  }

  public String header(String name) {
    var value = headers.get(name);
    return value == null ? "" : value;
  }

  /// Returns the ETag as sent, including quotes.
  public String etag() {
    return header("etag");
  }

  /// Returns the headers that were stored with the object, by lower-case name.
  public Map<String, String> objectMetadata() {
    return headers.names().stream()
        .map(name -> name.toLowerCase(Locale.ROOT))
        .filter(METADATA_HEADER.asMatchPredicate())
        .distinct()
        .collect(Collectors.toMap(name -> name, this::header));
  }

  public long contentLength() {
    try {
      return Long.parseLong(header("content-length"));
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  public Instant lastModified() {
    var date = dateHeader("last-modified");
    return date == null ? Instant.EPOCH : date;
  }

  /// Returns null if the header is absent or malformed.
  @Nullable Instant dateHeader(String name) {
    try {
      return ZonedDateTime.parse(header(name), DateTimeFormatter.RFC_1123_DATE_TIME).toInstant();
    } catch (DateTimeException e) {
      return null;
    }
  }
}
