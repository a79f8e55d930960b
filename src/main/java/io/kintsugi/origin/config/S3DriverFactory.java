package io.kintsugi.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.core.Secret;
import io.kintsugi.driver.s3.S3Driver;
import io.kintsugi.driver.s3.client.S3DriverSettings;
import io.kintsugi.driver.s3.client.S3DriverSettings.Checksums;
import io.kintsugi.driver.s3.client.S3DriverSettings.Payloads;
import io.vertx.core.Vertx;
import java.net.URI;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;

/// Creates S3 drivers from origin settings.
public final class S3DriverFactory {
  private static final String REGION = "us-east-1";

  private S3DriverFactory() {}

  /// S3 does not report free space, so the configured capacity serves as the quota.
  public static DriverFactory.Maker maker(Vertx vertx) {
    return (definition, secrets) ->
        new S3Driver(
            vertx, read(definition.settings(), secrets).withQuotaBytes(definition.capacityBytes()));
  }

  /// Without an endpoint, uses the regional AWS endpoint and virtual-hosted addressing.
  static S3DriverSettings read(Map<String, String> given, OriginCredentials secrets) {
    var region = given.getOrDefault("region", REGION);
    var endpoint = given.get("endpoint");
    var token = secrets.values().get("session_token");
    var certificates = given.get("ca_file");
    var at = endpoint == null ? "https://s3." + region + ".amazonaws.com" : endpoint;
    return S3DriverSettings.of(
            URI.create(at),
            given.getOrDefault("bucket", ""),
            prefix(given.getOrDefault("prefix", "")),
            secret(secrets, "access_key"),
            secret(secrets, "secret_key"))
        .withRegion(region)
        .withSessionToken(token == null ? null : new Secret(token))
        .withPathStyle(isTrue(given, "path_style", endpoint != null))
        .withCertificates(certificates == null ? null : Path.of(certificates))
        .withChecksums(word(Checksums.class, given, "checksums", Checksums.WHEN_REQUIRED))
        .withPayloads(word(Payloads.class, given, "payloads", Payloads.UNSIGNED));
  }

  private static String prefix(String text) {
    return text.isEmpty() || text.endsWith("/") ? text : text + "/";
  }

  private static boolean isTrue(Map<String, String> given, String name, boolean usual) {
    return switch (given.getOrDefault(name, Boolean.toString(usual))) {
      case "true" -> true;
      case "false" -> false;
      default -> throw new IllegalArgumentException(name + " must be true or false");
    };
  }

  private static <E extends Enum<E>> E word(
      Class<E> type, Map<String, String> given, String name, E usual) {
    var text = given.get(name);
    if (text == null) {
      return usual;
    }
    for (var value : type.getEnumConstants()) {
      if (value.name().toLowerCase(Locale.ROOT).replace('_', '-').equals(text)) {
        return value;
      }
    }
    throw new IllegalArgumentException(name + " has an unknown value: " + text);
  }

  private static Secret secret(OriginCredentials secrets, String name) {
    var value = secrets.values().get(name);
    if (value == null || value.isEmpty()) {
      throw new IllegalArgumentException(name + " is missing: set " + name + "_file or " + name + "_env");
    }
    return new Secret(value);
  }
}
