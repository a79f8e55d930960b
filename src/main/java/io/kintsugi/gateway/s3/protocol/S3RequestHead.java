package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The decoded request line and headers of an HTTP request.
///
/// @param path the decoded path, starting with a slash
/// @param params the decoded query parameters in request order
/// @param headers values by lower-case name; repeated headers are joined with commas
@Pure
public record S3RequestHead(
    String method, String path, List<Param> params, Map<String, String> headers) {
  private static final int MAX_PARAMS = 512;

  public record Param(String name, String value) {}

  public S3RequestHead {
    params = List.copyOf(params);
    headers = Map.copyOf(headers);
  }

  public static S3RequestHead parse(
      String method, String target, Iterable<? extends Map.Entry<String, String>> headers) {
    var uri = withoutAuthority(target);
    int queryStart = uri.indexOf('?');
    var path = queryStart < 0 ? uri : uri.substring(0, queryStart);
    var query = queryStart < 0 ? "" : uri.substring(queryStart + 1);
    var byName = new LinkedHashMap<String, String>();
    for (var header : headers) {
      byName.merge(
          header.getKey().toLowerCase(Locale.ROOT),
          decodeHeaderValue(header.getValue()),
          (first, next) -> first + "," + next);
    }
    return new S3RequestHead(method, UriEncoding.decode(path, false), parseQuery(query), byName);
  }

  private static String withoutAuthority(String target) {
    int scheme = target.indexOf("://");
    if (target.startsWith("/") || scheme < 0) {
      return target.startsWith("/") ? target : "/" + target;
    }
    int slash = target.indexOf('/', scheme + 3);
    return slash < 0 ? "/" : target.substring(slash);
  }

  /// Decodes a query, or a form body with one character for each byte.
  public static List<Param> parseQuery(String query) {
    var params = new ArrayList<Param>();
    for (var pair : query.split("&", -1)) {
      if (!pair.isEmpty()) {
        if (params.size() == MAX_PARAMS) {
          throw S3GatewayException.of(
              S3ErrorCode.INVALID_URI, "The query has more than " + MAX_PARAMS + " parameters.");
        }
        int equals = pair.indexOf('=');
        var name = equals < 0 ? pair : pair.substring(0, equals);
        var value = equals < 0 ? "" : pair.substring(equals + 1);
        params.add(new Param(UriEncoding.decode(name, true), UriEncoding.decode(value, true)));
      }
    }
    return params;
  }

  /// Header values arrive with one byte per char. Decodes them as UTF-8 if they are valid.
  private static String decodeHeaderValue(String value) {
    if (UriEncoding.isAscii(value)) {
      return value;
    }
    var bytes = value.getBytes(StandardCharsets.ISO_8859_1);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      return value;
    }
  }

  public @Nullable String header(String name) {
    return headers.get(name);
  }

  public @Nullable String param(String name) {
    for (var param : params) {
      if (param.name().equals(name)) {
        return param.value();
      }
    }
    return null;
  }

  /// Returns false for what only an S3 client sends, which then means an object of that name.
  public boolean isMinioAdminCall() {
    return path.startsWith("/minio/admin/v")
        && header("amz-sdk-invocation-id") == null
        && header("x-amz-copy-source") == null
        && !hasParam("x-id")
        && !hasParam("uploadId");
  }

  public boolean hasParam(String param) {
    return param(param) != null;
  }
}
