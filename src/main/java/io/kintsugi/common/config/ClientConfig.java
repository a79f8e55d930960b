package io.kintsugi.common.config;

import io.kintsugi.core.Secret;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Settings that CLI commands share with the node. Environment variables override `kintsugi.toml`,
/// which overrides the development defaults.
///
/// @param mountPoint default directory for `kintsugi mount`
/// @param cacheDir directory of the mount's local cache
/// @param cacheGb maximum size of that cache
public record ClientConfig(
    String s3AccessKey,
    Secret s3SecretKey,
    @Nullable Path mountPoint,
    @Nullable Path cacheDir,
    int cacheGb) {
  private static final int DEFAULT_CACHE_GB = 10;

  /// Loads KINTSUGI_S3_ACCESS_KEY, KINTSUGI_S3_SECRET_KEY and the configuration file
  /// (KINTSUGI_CONFIG, or `./kintsugi.toml`).
  public static ClientConfig load(Map<String, String> env) {
    var file = TomlConfig.load(null, env);
    var s3 = Optional.ofNullable(file.s3());
    var accessKey =
        Optional.ofNullable(env.get("KINTSUGI_S3_ACCESS_KEY"))
            .filter(value -> !value.isBlank())
            .or(() -> s3.map(TomlConfig.S3::accessKey))
            .orElse(NodeConfig.DEV_ACCESS_KEY);
    var secretKey =
        Optional.ofNullable(env.get("KINTSUGI_S3_SECRET_KEY"))
            .filter(value -> !value.isBlank())
            .or(() ->
                s3.map(TomlConfig.S3::secretFile)
                    .map(secretFile -> SecretFile.read(Path.of(secretFile))))
            .orElse(NodeConfig.DEV_SECRET_KEY);
    var cacheGb = Optional.ofNullable(file.cache()).map(TomlConfig.Cache::contentCacheGb);
    return new ClientConfig(
        accessKey,
        new Secret(secretKey.strip()),
        toPath(file.mountPoint()),
        toPath(file.cacheDir()),
        cacheGb.orElse(DEFAULT_CACHE_GB));
  }

  private static @Nullable Path toPath(@Nullable String text) {
    return text == null ? null : Path.of(text);
  }
}
