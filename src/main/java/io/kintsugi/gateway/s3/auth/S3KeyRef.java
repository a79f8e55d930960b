package io.kintsugi.gateway.s3.auth;

import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The key that a request names.
///
/// @param sessionToken null unless the key is a temporary one
public record S3KeyRef(String accessKey, @Nullable String sessionToken) {
  private static final String TOKEN_NAME = "x-amz-security-token";

  /// Ignores the token beside a permanent key, which SDKs take from a stale environment variable.
  public static S3KeyRef of(String accessKey, S3RequestHead head) {
    if (!accessKey.startsWith(LoginContract.TEMPORARY_KEY_PREFIX)) {
      return new S3KeyRef(accessKey, null);
    }
    var token =
        Stream.concat(
                Stream.ofNullable(head.header(TOKEN_NAME)),
                head.params().stream()
                    .filter(param -> param.name().equalsIgnoreCase(TOKEN_NAME))
                    .map(S3RequestHead.Param::value))
            .filter(value -> !value.isEmpty())
            .findFirst();
    return new S3KeyRef(accessKey, token.orElse(null));
  }

  @Override
  public String toString() {
    return "S3KeyRef[" + accessKey + "]";
  }
}
