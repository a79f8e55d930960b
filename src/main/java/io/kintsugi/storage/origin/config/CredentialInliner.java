package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.driver.SecretFileReader;
import io.kintsugi.storage.driver.sftp.KnownHosts;
import io.kintsugi.storage.driver.sftp.SftpUserKeys;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Makes an origin independent of the node's files and environment, by replacing the settings that
/// refer to them with stored credentials.
///
/// A value that cannot be read is taken from the fallback. If that lacks it too, the setting stays.
final class CredentialInliner {
  private interface ValueSource {
    @Nullable String read() throws IOException;
  }

  private final Backend backend;
  private final OriginCredentials fallback;
  private final DriverFactory.Environment environment;
  private final SecretFileReader secretFiles;
  private final Map<String, String> settings;
  private final Map<String, String> values;

  /// @param fallback values that were read earlier for the same server
  CredentialInliner(
      Backend backend,
      OriginCredentials fallback,
      DriverFactory.Environment environment,
      SecretFileReader secretFiles) {
    this.backend = backend;
    this.fallback = fallback;
    this.environment = environment;
    this.secretFiles = secretFiles;
    settings = new HashMap<>(backend.definition().settings());
    values = new HashMap<>(backend.credentials().values());
  }

  Backend inline() {
    var kind = backend.definition().kind();
    for (var name : kind.credentialNames()) {
      var variable = settings.get(name + "_env");
      if (variable != null) {
        inline(name, name + "_env", () -> environment.get(variable));
      }
      inlineSecretFile(name, name + "_file");
    }
    switch (kind) {
      case S3 -> inlineS3();
      case SFTP -> inlineSftp();
      default -> {}
    }
    return new Backend(
        backend.definition().toBuilder().settings(settings).build(), new OriginCredentials(values));
  }

  private void inlineS3() {
    if (CredentialReferenceCheck.usesNodeKey(backend)) {
      DriverFactory.AWS_CREDENTIAL_VARIABLES.forEach((name, variable) -> {
        var value = environment.get(variable);
        if (value != null) {
          values.put(name, value);
        }
      });
      // A key must not be combined with the session token of another.
      if (values.isEmpty()) {
        values.putAll(fallback.values());
        values.remove(OriginKind.CA_CERTIFICATES);
      }
    }
    var file = settings.get("ca_file");
    if (file != null) {
      inline(
          OriginKind.CA_CERTIFICATES,
          "ca_file",
          () ->
              Files.isRegularFile(Path.of(file))
                  ? DriverFactory.readText(SecretFileReader::readAny, Path.of(file))
                  : null);
    }
  }

  private void inlineSftp() {
    var keyFile = settings.get("key_file");
    if (keyFile != null) {
      inline(
          OriginKind.PRIVATE_KEY,
          "key_file",
          () -> SftpUserKeys.readWithCertificate(secretFiles, Path.of(keyFile)).strip());
    }
    inline(
        OriginKind.HOST_KEYS,
        "known_hosts",
        () ->
            new KnownHosts(
                    settings.getOrDefault("host", ""), NetworkShareDriverFactory.sftpPort(settings))
                .readLines(NetworkShareDriverFactory.knownHostsFile(settings)));
  }

  private void inlineSecretFile(String name, String setting) {
    var file = settings.get(setting);
    if (file != null) {
      inline(name, setting, () -> DriverFactory.readText(secretFiles, Path.of(file)));
    }
  }

  /// A stored credential takes precedence, as it does when the origin is opened.
  private void inline(String name, String setting, ValueSource source) {
    var value = values.computeIfAbsent(name, _ -> readOrFallBack(name, source));
    if (value != null) {
      settings.remove(setting);
    }
  }

  private @Nullable String readOrFallBack(String name, ValueSource source) {
    try {
      var value = source.read();
      return value == null || value.isEmpty() || value.length() > OriginCredentials.MAX_VALUE_CHARS
          ? fallback.values().get(name)
          : value;
    } catch (IOException | IllegalArgumentException _) {
      // Opening the origin reports the problem.
      return fallback.values().get(name);
    }
  }
}
