package io.kintsugi.common.sql;

import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.TlsConfig;
import io.kintsugi.common.host.HostEnvironment;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.ClientSSLOptions;
import io.vertx.core.net.PemTrustOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import org.postgresql.ssl.NonValidatingFactory;

/// The TLS parameters of a PostgreSQL URI, with libpq's names and meaning.
///
/// The files are read for each new connection, so renewed ones need no restart. The methods that
/// read them block, and fail with FILE_ERROR.
///
/// @param rootCertificate `sslrootcert`; null trusts the authorities of the JVM
/// @param certificate `sslcert`, the client's certificate chain
/// @param key `sslkey`, its unencrypted private key
public record PgTls(
    Mode mode, @Nullable Path rootCertificate, @Nullable Path certificate, @Nullable Path key) {
  public static final PgTls DISABLED = new PgTls(Mode.DISABLE, null, null, null);

  static final Set<String> PARAMETERS = Set.of("sslmode", "sslrootcert", "sslcert", "sslkey");

  /// The values of `sslmode`. Those that fall back to plain text are not supported.
  public enum Mode {
    DISABLE,
    /// Encrypted. The certificate is verified only if `sslrootcert` is given.
    REQUIRE,
    /// The certificate must come from a trusted authority.
    VERIFY_CA,
    /// The certificate must also name the host.
    VERIFY_FULL;

    public String label() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  public PgTls {
    if ((certificate == null) != (key == null)) {
      throw PgConnectionConfig.invalidUri("sslcert and sslkey must be given together");
    }
    if (mode == Mode.DISABLE && (rootCertificate != null || certificate != null)) {
      throw PgConnectionConfig.invalidUri("sslmode=disable would ignore the certificates");
    }
    if (mode == Mode.VERIFY_CA && rootCertificate == null) {
      throw PgConnectionConfig.invalidUri("sslmode=verify-ca needs a file as sslrootcert");
    }
  }

  /// Without `sslmode`, any of the other parameters selects `verify-full`.
  ///
  /// @param fallback the mode if there are no parameters
  static PgTls parse(Map<String, String> parameters, Mode fallback) {
    var defaultMode =
        PARAMETERS.stream().anyMatch(parameters::containsKey) ? Mode.VERIFY_FULL : fallback;
    var label = parameters.getOrDefault("sslmode", defaultMode.label());
    var mode =
        Arrays.stream(Mode.values())
            .filter(candidate -> candidate.label().equals(label))
            .findFirst()
            .orElseThrow(() -> PgConnectionConfig.invalidUri("unsupported sslmode"));
    boolean systemRoots = "system".equals(parameters.get("sslrootcert"));
    if (systemRoots && mode != Mode.VERIFY_FULL) {
      throw PgConnectionConfig.invalidUri("sslrootcert=system needs sslmode=verify-full");
    }
    return new PgTls(
        mode,
        systemRoots ? null : parsePath(parameters, "sslrootcert"),
        parsePath(parameters, "sslcert"),
        parsePath(parameters, "sslkey"));
  }

  private static @Nullable Path parsePath(Map<String, String> parameters, String name) {
    var value = parameters.get(name);
    if (value != null && (value.isEmpty() || value.indexOf('\0') >= 0)) {
      throw PgConnectionConfig.invalidUri(name + " must name a file");
    }
    return value == null ? null : Path.of(value).toAbsolutePath();
  }

  /// Returns the parameters in the form that [#parse] accepts.
  Map<String, String> toParameters() {
    var parameters = new LinkedHashMap<String, String>();
    parameters.put("sslmode", mode.label());
    if (rootCertificate != null) {
      parameters.put("sslrootcert", rootCertificate.toString());
    }
    if (certificate != null && key != null) {
      parameters.put("sslcert", certificate.toString());
      parameters.put("sslkey", key.toString());
    }
    return parameters;
  }

  public List<Path> files() {
    return Stream.of(rootCertificate, certificate, key).filter(Objects::nonNull).toList();
  }

  private boolean trustsAnyServer() {
    return mode == Mode.REQUIRE && rootCertificate == null;
  }

  /// Returns the JDK's name for the check of the host name, which is empty for none.
  String hostnameVerification() {
    return mode == Mode.VERIFY_FULL ? "HTTPS" : "";
  }

  /// Reads all files, and returns the client certificate if there is one.
  public @Nullable TlsCertificate load() {
    var _ = loadAuthorities();
    return loadClientCertificate();
  }

  private List<? extends Certificate> loadAuthorities() {
    var file = rootCertificate;
    return file == null
        ? List.of()
        : read("sslrootcert", () -> TlsCertificate.parseCertificates(file, SecretFile.read(file)));
  }

  private @Nullable TlsCertificate loadClientCertificate() {
    if (certificate == null || key == null) {
      return null;
    }
    var files = new TlsConfig(certificate, key, false, List.of());
    return read("sslcert and sslkey", () -> TlsCertificate.load(files));
  }

  private static <T> T read(String parameters, Supplier<T> reader) {
    try {
      return reader.get();
    } catch (StartupException e) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.FILE_ERROR,
          String.valueOf(e.getMessage()),
          "Check %s in the database URI. User %s must be able to read the PEM files."
              .formatted(parameters, HostEnvironment.user()),
          e);
    }
  }

  /// Returns the options of the Vert.x client, which reuses its context while they are equal.
  ClientSSLOptions toSslOptions() {
    var options =
        new ClientSSLOptions()
            .setTrustAll(trustsAnyServer())
            .setHostnameVerificationAlgorithm(hostnameVerification());
    var file = rootCertificate;
    if (file != null) {
      var pem = read("sslrootcert", () -> SecretFile.read(file));
      // The client would hang on a file that it cannot parse.
      var _ = read("sslrootcert", () -> TlsCertificate.parseCertificates(file, pem));
      options.setTrustOptions(new PemTrustOptions().addCertValue(Buffer.buffer(pem)));
    }
    var client = loadClientCertificate();
    return client == null ? options : options.setKeyCertOptions(client.toKeyCertOptions());
  }

  /// Returns the context of the JDBC driver.
  SSLContext toSslContext() throws GeneralSecurityException, IOException {
    var client = loadClientCertificate();
    var context = SSLContext.getInstance("TLS");
    context.init(client == null ? null : client.toKeyManagers(), trustManagers(), null);
    return context;
  }

  private TrustManager[] trustManagers() throws GeneralSecurityException, IOException {
    if (trustsAnyServer()) {
      return new TrustManager[] {new NonValidatingFactory.NonValidatingTM()};
    }
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    for (var authority : loadAuthorities()) {
      store.setCertificateEntry("authority-" + store.size(), authority);
    }
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(rootCertificate == null ? null : store);
    return factory.getTrustManagers();
  }
}
