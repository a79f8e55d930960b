package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// The source object of a copy, parsed from `x-amz-copy-source`.
@Pure
public record CopySource(String bucket, String key, @Nullable String versionId) {
  static CopySource parse(String header) {
    int queryStart = header.lastIndexOf("?versionId=");
    var path = queryStart < 0 ? header : header.substring(0, queryStart);
    var version = queryStart < 0 ? null : header.substring(queryStart + "?versionId=".length());
    if (version != null && version.isEmpty()) {
      throw S3GatewayException.invalidArgument("Version id cannot be the empty string.");
    }
    var decoded = UriEncoding.decode(path, false);
    var text = decoded.startsWith("/") ? decoded.substring(1) : decoded;
    int slash = text.indexOf('/');
    if (slash < 1 || slash == text.length() - 1) {
      throw S3GatewayException.invalidArgument(
          "Copy Source must mention the source bucket and key.");
    }
    return new CopySource(
        S3NameValidator.validateBucket(text.substring(0, slash)),
        S3NameValidator.validateKey(text.substring(slash + 1)),
        S3OperationParser.parseVersionId(version));
  }
}
