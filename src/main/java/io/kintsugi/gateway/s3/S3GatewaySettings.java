package io.kintsugi.gateway.s3;

import static io.kintsugi.core.Arguments.require;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.S3ProtocolConfig;
import io.kintsugi.core.Secret;
import io.kintsugi.gateway.web.connection.ListenerSettings;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// The settings of the S3 gateway.
///
/// @param accessKey a key with all rights, or empty if only stored keys are accepted
/// @param secretFile the file that contains the secret key, or null if `secretKey` is set
/// @param spoolDirectory holds the files of form uploads until they are complete
/// @param keepAliveMillis the interval between keep-alive bytes during slow responses
public record S3GatewaySettings(
    @JsonUnwrapped ListenerSettings listener,
    @JsonUnwrapped S3ProtocolConfig protocol,
    String accessKey,
    @Nullable Path secretFile,
    @Nullable Secret secretKey,
    Path spoolDirectory,
    long keepAliveMillis) {
  public static final long DEFAULT_KEEP_ALIVE_MILLIS = 10_000;

  public S3GatewaySettings {
    int secrets = (secretFile == null ? 0 : 1) + (secretKey == null ? 0 : 1);
    if (secrets != (accessKey.isEmpty() ? 0 : 1)
        || (secretKey != null && secretKey.reveal().isEmpty())) {
      throw new IllegalArgumentException(
          "A configured S3 key requires accessKey and exactly one of secretFile and secretKey");
    }
    require(keepAliveMillis >= 1, "keepAliveMillis must be positive");
  }

  /// Returns whether the secret is the publicly known development default.
  boolean usesDevelopmentSecret() {
    return secretKey != null && secretKey.reveal().equals(NodeConfig.DEV_SECRET_KEY);
  }
}
