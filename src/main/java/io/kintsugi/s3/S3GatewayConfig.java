package io.kintsugi.s3;

import io.kintsugi.s3.protocol.S3Region;
import io.kintsugi.web.TrustedProxies;
import io.kintsugi.web.connection.ListenerShare;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The configuration of the S3 gateway. `toString` omits the secret.
///
/// @param hosts the addresses to listen on
/// @param port the port, or 0 for any free port
/// @param accessKey a key with all rights, or empty if only stored keys are accepted
/// @param secretFile the file that contains the secret key, or null if `secretKey` is set
/// @param requestMemoryBytes the memory for request heads and buffered bodies
/// @param spoolDirectory holds the files of form uploads until they are complete
/// @param idleMillis how long the gateway waits for an inactive client
/// @param keepAliveMillis the interval between keep-alive bytes during slow responses
/// @param domain the base domain for virtual-hosted-style requests, or null for path style only
/// @param signatureV2 whether Signature Version 2 is accepted
/// @param corsOrigins the web origins that may use buckets without CORS rules of their own
record S3GatewayConfig(
    List<String> hosts,
    int port,
    String accessKey,
    @Nullable String secretFile,
    @Nullable String secretKey,
    S3Region region,
    int maxConnections,
    long requestMemoryBytes,
    Path spoolDirectory,
    long idleMillis,
    long keepAliveMillis,
    @Nullable String domain,
    boolean signatureV2,
    List<String> corsOrigins,
    TrustedProxies proxies) {
  private static final String DEVELOPMENT_SECRET = "kintsugi-secret";

  S3GatewayConfig {
    hosts = List.copyOf(hosts);
    corsOrigins = List.copyOf(corsOrigins);
    if (port < 0 || port > 65_535) {
      throw new IllegalArgumentException("port must be 0 to 65535, not " + port);
    }
    int secrets = (secretFile == null ? 0 : 1) + (secretKey == null ? 0 : 1);
    if (secrets != (accessKey.isEmpty() ? 0 : 1) || "".equals(secretKey)) {
      throw new IllegalArgumentException(
          "A configured S3 key requires accessKey and exactly one of secretFile and secretKey");
    }
    if (idleMillis < 1 || keepAliveMillis < 1) {
      throw new IllegalArgumentException("idleMillis and keepAliveMillis must be positive");
    }
  }

  static S3GatewayConfig parse(JsonObject json) {
    return new S3GatewayConfig(
        parseHosts(json),
        json.getInteger("port", 9001),
        json.getString("accessKey", ""),
        json.getString("secretFile"),
        json.getString("secretKey"),
        new S3Region(json.getString("region")),
        json.getInteger("maxConnections", ListenerShare.S3.defaultMaxConnections()),
        json.getLong("requestMemoryBytes", ListenerShare.S3.requestMemoryBytes()),
        Path.of(json.getString("spoolDirectory", System.getProperty("java.io.tmpdir"))),
        json.getLong("idleMillis", 60_000L),
        json.getLong("keepAliveMillis", 10_000L),
        json.getString("domain"),
        json.getBoolean("signatureV2", true),
        json.getJsonArray("corsOrigins", JsonArray.of()).stream().map(String.class::cast).toList(),
        TrustedProxies.fromConfig(json));
  }

  /// Returns whether the secret is the publicly known development default.
  boolean usesDevelopmentSecret() {
    return DEVELOPMENT_SECRET.equals(secretKey);
  }

  private static List<String> parseHosts(JsonObject json) {
    var host = json.getString("host");
    return host != null
        ? List.of(host)
        : json.getJsonArray("hosts", JsonArray.of("127.0.0.1")).stream()
            .map(String.class::cast)
            .toList();
  }

  @Override
  public String toString() {
    return "S3Config[" + hosts + ":" + port + ", " + accessKey + ", " + region + "]";
  }
}
