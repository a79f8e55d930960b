package io.kintsugi.tool.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.Secret;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.kintsugi.tool.cli.connection.NodeConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyStore;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests how the CLI chooses its URL, token and trusted certificates.
class CliConnectionTest {
  @TempDir private Path directory;
  private final Map<String, String> environment = new HashMap<>();

  private CliResult run(String... args) {
    environment.put("XDG_CONFIG_HOME", directory.toString());
    return CliResult.run(environment, args);
  }

  private String tokenFile(String token) throws Exception {
    return Files.writeString(directory.resolve("token"), token + "\n").toString();
  }

  private Path profileFile() {
    return directory.resolve("kintsugi/profiles.json");
  }

  @Test
  void tokenComesFromOptionThenVariableThenVariableFileThenProfile() throws Exception {
    try (var node = RecordingServer.http(200, "{}")) {
      run("profiles", "add", "home", "--url", node.url(), "--token-file", tokenFile("saved"));
      run("system", "cache");
      environment.put("KINTSUGI_TOKEN_FILE", tokenFile("file"));
      run("system", "cache");
      environment.put("KINTSUGI_TOKEN", "variable");
      run("system", "cache");
      run("system", "cache", "--token-file", tokenFile("option"));
      run("--profile", "home", "system", "cache");
      assertThat(node.requests)
          .extracting(RecordingServer.Request::authorization)
          .containsExactly(
              "Bearer saved", "Bearer file", "Bearer variable", "Bearer option", "Bearer saved");
    }
  }

  @Test
  void savedTokenIsNotSentToAnotherUrl() throws Exception {
    run("profiles", "add", "home", "--url", "https://nas:9000", "--token-file", tokenFile("saved"));
    try (var other = RecordingServer.http(401, "{\"code\":\"AUTH_ERROR\",\"message\":\"no\"}")) {
      assertThat(run("system", "cache", "--url", other.url()).err()).contains("No token was sent");
      assertThat(other.requests.getFirst().authorization()).isNull();
    }
  }

  @Test
  void profilesAreOwnerOnlyAndNeverPrintTokens() throws Exception {
    var added = run("profiles", "add", "a", "--token-file", tokenFile("hunter2"), "--json");
    assertThat(added.json().at("/profiles/0/has_token").asBoolean()).isTrue();
    assertThat(added.out() + run("profiles").out()).doesNotContain("hunter2");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(profileFile())))
        .isEqualTo("rw-------");

    Files.writeString(profileFile(), "{\"token\": hunter2}");
    assertThat(run("status").err()).contains("not a valid profile file").doesNotContain("hunter2");
    Files.setPosixFilePermissions(profileFile(), PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(run("status").err()).contains("chmod 600");
  }

  @Test
  void defaultProfileCanBeChangedAndRemoved() throws Exception {
    try (var node = RecordingServer.http(200, "{}")) {
      run("profiles", "add", "a", "--url", "http://127.0.0.1:1");
      run("profiles", "add", "b", "--url", node.url());
      assertThat(run("system", "cache").code()).isEqualTo(1);
      run("profiles", "use", "b");
      assertThat(run("system", "cache").code()).isZero();
      assertThat(run("profiles", "remove", "b").out()).doesNotContain(node.url());
      assertThat(run("system", "cache", "--profile", "b").err()).contains("no profile named b");
    }
  }

  @Test
  void misplacedSecretsAreNotEchoed() throws Exception {
    assertThat(run("system", "cache", "--token-file", "hunter2").err())
        .contains("token file")
        .doesNotContain("hunter2");
    assertThat(run("system", "cache", "--token-file", tokenFile("hunter2\nx")).err())
        .contains("single word")
        .doesNotContain("hunter2");
    assertThat(run("system", "cache", "--url", "http://a:hunter2@nas").err())
        .contains("credentials")
        .doesNotContain("hunter2");
  }

  @Test
  void onlyPlainHttpBeyondLoopbackExposesToken() {
    assertThat(exposesToken("http://nas:9000")).isTrue();
    assertThat(exposesToken("http://127.0.0.1.example.com")).isTrue();
    assertThat(exposesToken("https://nas:9000")).isFalse();
    assertThat(exposesToken("http://[::1]:9000")).isFalse();
  }

  private static boolean exposesToken(String url) {
    return new NodeConnection(URI.create(url), new Secret("a"), null).exposesToken();
  }

  @Test
  void httpsRequiresTrustedCertificateForTheHost() throws Exception {
    var password = "changeit".toCharArray();
    var keys = KeyStore.getInstance(generateKeyStore().toFile(), password);
    var managers = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    managers.init(keys, password);
    var context = SSLContext.getInstance("TLS");
    context.init(managers.getKeyManagers(), null, null);
    var pem =
        "-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----\n"
            .formatted(
                Base64.getMimeEncoder().encodeToString(keys.getCertificate("node").getEncoded()));
    var caFile = Files.writeString(directory.resolve("ca.pem"), pem).toString();
    try (var node = RecordingServer.https(context)) {
      assertThat(run("system", "cache", "--url", node.url()).err())
          .contains("cannot establish TLS", "--ca-file");
      var otherName = node.url().replace("127.0.0.1", "localhost");
      assertThat(run("system", "cache", "--url", otherName, "--ca-file", caFile).err())
          .contains("cannot establish TLS");
      assertThat(run("system", "cache", "--url", node.url(), "--ca-file", tokenFile("x")).err())
          .contains("cannot read CA certificates");
      assertThat(node.requests).isEmpty();

      run("profiles", "add", "tls", "--url", node.url(), "--ca-file", caFile);
      assertThat(run("system", "cache").code()).isZero();
      new CliS3Client(URI.create(node.url()), "a", "b", Path.of(caFile)).requireReadable("photos");
    }
  }

  private Path generateKeyStore() throws Exception {
    var file = directory.resolve("node.p12");
    var keytool = Path.of(System.getProperty("java.home"), "bin", "keytool").toString();
    var process =
        new ProcessBuilder(
                keytool,
                "-genkeypair",
                "-alias",
                "node",
                "-keyalg",
                "EC",
                "-dname",
                "CN=node",
                "-ext",
                "san=ip:127.0.0.1",
                "-storepass",
                "changeit",
                "-keystore",
                file.toString())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    assertThat(process.waitFor()).isZero();
    return file;
  }
}
