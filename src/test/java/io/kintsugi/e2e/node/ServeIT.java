package io.kintsugi.e2e.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.ReleaseInstallation;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Configuration;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/// Follows an operator from the release archive to a backup over HTTPS, and on through a reload, a
/// restart and a move behind nginx. The tests are the steps of one scenario and run in order.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ServeIT {
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 3_000_000);
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private Path directory;
  private ReleaseInstallation release;
  private ReleaseInstallation.Server server;
  private Path trustedCertificate;
  private String token;
  private AwsBasicCredentials adminKey;

  @BeforeAll
  void install(@TempDir Path temporary) throws Exception {
    directory = temporary;
    release = new ReleaseInstallation(directory);
    writeConfig("");
    // PostgreSQL refuses a connection from a time zone that only the JVM knows.
    server = serve(Map.of("TZ", "PST"));
    trustedCertificate = directory.resolve("data/tls/cert.pem");
    token = server.printed("KINTSUGI_TOKEN");
    adminKey =
        AwsBasicCredentials.create(
            server.printed("AWS_ACCESS_KEY_ID"), server.printed("AWS_SECRET_ACCESS_KEY"));
  }

  @AfterAll
  void stop() throws InterruptedException {
    server.stop();
  }

  private ReleaseInstallation.Server serve(Map<String, String> env, String... extraArgs)
      throws IOException {
    var args = new ArrayList<>(List.of("serve", "--data", "data", "--listen", "127.0.0.1"));
    args.addAll(List.of("--http-port", "0", "--s3-port", "0", "a", "b", "c"));
    args.addAll(List.of(extraArgs));
    return release.start(env, args.toArray(String[]::new));
  }

  private void writeConfig(String toml) throws IOException {
    Files.writeString(directory.resolve("kintsugi.toml"), toml);
  }

  /// Uses a new connection, so that every request checks the current certificate.
  private HttpResponse<byte[]> send(HttpRequest.Builder request) throws Exception {
    try (var client =
        HttpClient.newBuilder().sslContext(TestCertificates.trusting(trustedCertificate)).build()) {
      return client.send(request.timeout(TIMEOUT).build(), BodyHandlers.ofByteArray());
    }
  }

  private static HttpRequest.Builder get(String url) {
    return HttpRequest.newBuilder(URI.create(url));
  }

  private int statusWithToken(String restUrl, String bearer) throws Exception {
    return send(get(restUrl + "/status/health").header("Authorization", "Bearer " + bearer))
        .statusCode();
  }

  private String cli(String... args) throws Exception {
    var result =
        release.run(
            Map.of(
                "KINTSUGI_URL", server.printed("http"),
                "KINTSUGI_TOKEN", token,
                "KINTSUGI_CA_FILE", trustedCertificate.toString()),
            args);
    assertThat(result.exitCode()).as(result.output()).isZero();
    return result.output();
  }

  private static URI presign(
      String s3Url, AwsBasicCredentials key, String method, String bucket, String name) {
    try (var presigner =
        S3Presigner.builder()
            .endpointOverride(URI.create(s3Url))
            .region(Region.US_EAST_1)
            .credentialsProvider(StaticCredentialsProvider.create(key))
            .serviceConfiguration(S3Configuration.builder().pathStyleAccessEnabled(true).build())
            .build()) {
      var validity = Duration.ofMinutes(10);
      var signed =
          method.equals("PUT")
              ? presigner.presignPutObject(p ->
                  p.signatureDuration(validity).putObjectRequest(r -> r.bucket(bucket).key(name)))
              : presigner.presignGetObject(p ->
                  p.signatureDuration(validity).getObjectRequest(r -> r.bucket(bucket).key(name)));
      return URI.create(signed.url().toString());
    }
  }

  private int put(String s3Url, AwsBasicCredentials key, String bucket, String name, byte[] body)
      throws Exception {
    var url = presign(s3Url, key, "PUT", bucket, name);
    return send(HttpRequest.newBuilder(url).PUT(BodyPublishers.ofByteArray(body))).statusCode();
  }

  private byte[] download(String s3Url, String name) throws Exception {
    return send(HttpRequest.newBuilder(presign(s3Url, adminKey, "GET", "other", name))).body();
  }

  @Test
  @Order(1)
  void firstStartDescribesTheLayoutAndRequiresThePrintedToken() throws Exception {
    assertThat(server.output())
        .contains("layout 2+1 on 3 origins", "are on the same device", "single point of failure")
        .contains("ready http=https://127.0.0.1:")
        .doesNotContain("running as root");
    assertThat(server.log()).contains("TLS enabled engine=OPENSSL");
    var anonymous = send(get(server.printed("http") + "/status/health"));
    assertThat(anonymous.statusCode()).isEqualTo(401);
    assertThat(anonymous.version()).isEqualTo(HttpClient.Version.HTTP_2);
    assertThat(statusWithToken(server.printed("http"), token)).isEqualTo(200);
  }

  @Test
  @Order(1)
  void plainHttpOnATlsPortGetsAHintToUseHttps() throws Exception {
    var url = server.printed("http").replace("https:", "http:");

    assertThat(release.run(Map.of(), "status", "--url", url).output()).contains("uses TLS");
    var s3 = server.printed("s3").replace("https:", "http:");
    assertThat(new CommandRunner(directory).runChecked("curl", "-s", s3))
        .contains("<Message>This port uses TLS");
  }

  @Test
  @Order(2)
  void resticBacksUpOverHttpsWithAKeyLimitedToOneBucket() throws Exception {
    cli("buckets", "add", "backups");
    cli("buckets", "add", "other");
    var output = cli("keys", "add", "--grant", "backups=write", "--json");
    var created =
        new JsonObject(output.substring(output.indexOf('{'), output.lastIndexOf('}') + 1));
    var key =
        AwsBasicCredentials.create(
            created.getString("access_key"), created.getString("secret_key"));
    var s3Url = server.printed("s3");
    Files.write(Files.createDirectory(directory.resolve("photos")).resolve("one.raw"), CONTENT);
    var restic =
        new CommandRunner(directory)
            .withEnv("AWS_ACCESS_KEY_ID", key.accessKeyId())
            .withEnv("AWS_SECRET_ACCESS_KEY", key.secretAccessKey())
            .withEnv("RESTIC_REPOSITORY", "s3:" + s3Url + "/backups")
            .withEnv("RESTIC_PASSWORD", "secret");
    var ca = "--cacert=" + trustedCertificate;
    restic.runChecked("restic", ca, "--no-cache", "init");
    restic.runChecked("restic", ca, "--no-cache", "backup", "photos");
    restic.runChecked("restic", ca, "--no-cache", "restore", "latest", "--target", "restored");
    assertThat(directory.resolve("restored/photos/one.raw")).hasBinaryContent(CONTENT);

    var body = new byte[10];
    assertThat(put(s3Url, key, "other", "denied", body)).isEqualTo(403);
    var developmentKey = AwsBasicCredentials.create("kintsugi", "kintsugi-secret");
    assertThat(put(s3Url, developmentKey, "other", "denied", body)).isEqualTo(403);
    assertThat(put(s3Url, adminKey, "other", "allowed", body)).isEqualTo(200);
    assertThat(server.log())
        .doesNotContain(token, adminKey.secretAccessKey(), key.secretAccessKey());
  }

  @Test
  @Order(3)
  void hangupAppliesOnlyAValidConfiguration() throws Exception {
    var restUrl = server.printed("http");
    new CommandRunner(directory)
        .runChecked(
            ("openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=test"
                    + " -addext subjectAltName=IP:127.0.0.1 -keyout rsa.key -out rsa.pem")
                .split(" ", -1));
    Files.setPosixFilePermissions(
        directory.resolve("rsa.key"), PosixFilePermissions.fromString("rw-r--r--"));
    var toml =
        """
        [tls]
        cert_file = "rsa.pem"
        key_file = "%s"
        [log.levels]
        scan = "trace"
        [gc]
        grace = "1h"
        [s3]
        domain = "s3.example.com"
        """;

    writeConfig("[log]\ncolour = true\n");
    server.signal("HUP");
    server.awaitLog("line 2: unknown key 'colour'");
    writeConfig(toml.formatted("data/tls/key.pem"));
    server.signal("HUP");
    server.awaitLog("does not belong to the certificate rsa.pem");
    assertThat(cli("system", "logging")).doesNotContain("trace");

    writeConfig(toml.formatted("rsa.key"));
    server.signal("HUP");
    server.awaitLog("Configuration reloaded");
    assertThat(server.log()).contains("take effect after a restart settings=[s3]", "gc.grace");
    assertThatThrownBy(() -> send(get(restUrl + "/livez")))
        .isInstanceOf(SSLHandshakeException.class);
    trustedCertificate = directory.resolve("rsa.pem");
    assertThat(cli("system", "logging")).contains("trace");
    var scrape = get(restUrl + "/metrics/prometheus").header("Authorization", "Bearer " + token);
    await("the two days of the new certificate")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(new String(send(scrape).body(), US_ASCII))
                .containsPattern("https_certificate_remaining_seconds\\S* 17\\d{4}\\b"));
    assertThat(download(server.printed("s3"), "allowed")).hasSize(10);
  }

  @Test
  @Order(4)
  void terminationFailsReadinessAndFinishesTheUploadInProgress() throws Exception {
    var url = presign(server.printed("s3"), adminKey, "PUT", "other", "drained");
    var readiness = get(server.printed("http") + "/readyz");
    assertThat(send(readiness).statusCode()).isEqualTo(200);
    var sockets = TestCertificates.trusting(trustedCertificate).getSocketFactory();
    try (var socket = sockets.createSocket(url.getHost(), url.getPort())) {
      socket.setSoTimeout((int) TIMEOUT.toMillis());
      var out = socket.getOutputStream();
      var head =
          "PUT %s?%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n"
              .formatted(url.getRawPath(), url.getRawQuery(), url.getAuthority(), CONTENT.length);
      out.write(head.getBytes(US_ASCII));
      out.write(CONTENT, 0, CONTENT.length / 2);

      server.signal("TERM");
      server.awaitLog("Draining requests");
      var stopping = send(readiness);
      assertThat(stopping.statusCode()).isEqualTo(503);
      assertThat(stopping.body()).asString(US_ASCII).contains("stopping");
      await()
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertThatThrownBy(() -> send(readiness)).isInstanceOf(IOException.class));

      out.write(CONTENT, CONTENT.length / 2, CONTENT.length - CONTENT.length / 2);
      assertThat(socket.getInputStream().readAllBytes())
          .asString(US_ASCII)
          .startsWith("HTTP/1.1 200");
    }
    server.stop();
    assertThat(server.log()).contains("PostgreSQL stopped").doesNotContain("did not");
  }

  @Test
  @Order(5)
  void restartKeepsDataAndCredentialsWithoutPrintingThem() throws Exception {
    server.stop();
    writeConfig("");
    Files.writeString(directory.resolve("token"), "first-configured-token");
    Files.writeString(directory.resolve("secret"), "first-secret");
    var env =
        Map.of(
            "KINTSUGI_ADMIN_TOKEN_FILE", "token",
            "KINTSUGI_S3_ACCESS_KEY", "configured",
            "KINTSUGI_S3_SECRET_KEY_FILE", "secret");
    server = serve(env, "--tls", "off", "--watch");
    assertThat(server.output()).doesNotContain("KINTSUGI_TOKEN", "AWS_");
    assertThat(statusWithToken(server.printed("http"), token)).isEqualTo(200);
    assertThat(download(server.printed("s3"), "drained")).isEqualTo(CONTENT);
  }

  @Test
  @Order(6)
  void watchReloadsAChangedFileAndRotatesConfiguredCredentials() throws Exception {
    var restUrl = server.printed("http");
    var s3Url = server.printed("s3");
    var firstKey = AwsBasicCredentials.create("configured", "first-secret");
    var secondKey = AwsBasicCredentials.create("configured", "second-secret");
    assertThat(statusWithToken(restUrl, "first-configured-token")).isEqualTo(200);
    assertThat(put(s3Url, firstKey, "other", "rotated", new byte[1])).isEqualTo(200);

    Files.writeString(directory.resolve("token"), "second-configured-token");
    Files.writeString(directory.resolve("secret"), "second-secret");
    writeConfig("[log]\nformat = \"json\"\n");
    server.awaitLog("\"Configuration reloaded applied=");

    await().atMost(TIMEOUT).until(() -> statusWithToken(restUrl, "first-configured-token") == 401);
    assertThat(statusWithToken(restUrl, "second-configured-token")).isEqualTo(200);
    assertThat(put(s3Url, firstKey, "other", "rotated", new byte[1])).isEqualTo(403);
    assertThat(put(s3Url, secondKey, "other", "rotated", new byte[1])).isEqualTo(200);
    assertThat(server.log()).doesNotContain("configured-token", "-secret", "after a restart");
  }

  @Test
  @Order(7)
  void worksBehindNginxWithTheShippedConfiguration() throws Exception {
    int s3Port = freePort();
    int restPort = freePort();
    var site =
        Files.readString(Path.of("deploy/nginx.conf"))
            .replace("listen 443", "listen 127.0.0.1:" + s3Port)
            .replace("listen 8443", "listen 127.0.0.1:" + restPort)
            .replace("http://127.0.0.1:9000", server.printed("http"))
            .replace("http://127.0.0.1:9001", server.printed("s3"))
            .replace("/etc/kintsugi/fullchain.pem", trustedCertificate.toString())
            .replace("/etc/kintsugi/privkey.pem", directory.resolve("rsa.key").toString());
    var config =
        """
        daemon off; master_process off; pid nginx.pid; events {}
        http {
          access_log off;
          client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
          uwsgi_temp_path tmp; scgi_temp_path tmp;
          %s
        }
        """
            .formatted(site);
    var file = Files.writeString(directory.resolve("nginx.conf"), config);
    var log = directory.resolve("nginx.log");
    var nginx =
        new ProcessBuilder(
                "nginx", "-p", directory.toString(), "-c", file.toString(), "-e", "stderr")
            .redirectError(log.toFile())
            .start();
    try {
      await()
          .atMost(TIMEOUT)
          .until(() -> Files.exists(directory.resolve("nginx.pid")) || !nginx.isAlive());
      assertThat(nginx.isAlive()).as(Files.readString(log)).isTrue();
      var restUrl = "https://127.0.0.1:" + restPort;
      // Requests now arrive from loopback, which must not make them trusted.
      assertThat(send(get(restUrl + "/status/health")).statusCode()).isEqualTo(401);
      assertThat(statusWithToken(restUrl, token)).isEqualTo(200);
      var s3Url = "https://127.0.0.1:" + s3Port;
      var name = "through//the proxy+ü";
      assertThat(put(s3Url, adminKey, "other", name, CONTENT)).isEqualTo(200);
      assertThat(download(s3Url, name)).isEqualTo(CONTENT);
    } finally {
      nginx.destroy();
      nginx.waitFor();
    }
  }

  private static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  @Test
  @Order(8)
  void configCheckReportsProblemsAndWritesNothing() throws Exception {
    var valid = release.run(Map.of(), "config", "check", "--data", "unused", "unused-disk");
    assertThat(valid.exitCode()).as(valid.output()).isZero();
    assertThat(valid.output()).contains("no redundancy", "configuration is valid");
    assertThat(directory.resolve("unused")).doesNotExist();

    var readOnly = release.run(Map.of(), "config", "check", "/usr/kintsugi");
    assertThat(readOnly.exitCode()).isEqualTo(1);
    assertThat(readOnly.output()).contains("Cannot use origin usr:");
  }

  @Test
  @Order(9)
  @Tag("long")
  void refusesToStartWithoutDisksOrWithAnotherClusterKey() throws Exception {
    server.stop();
    var noDisks = release.run(Map.of(), "serve", "--data", "data");
    assertThat(noDisks.exitCode()).isEqualTo(1);
    assertThat(noDisks.output()).contains("No disks are configured");

    var closedDisks = release.run(Map.of(), "serve", "--data", "unused", "/usr/a", "/usr/b");
    assertThat(closedDisks.exitCode()).isEqualTo(1);
    assertThat(closedDisks.output()).contains("usr-b: /usr is not a directory that user");
    assertThat(directory.resolve("unused")).doesNotExist();

    var otherKey = "ab".repeat(32);
    var result =
        release.run(Map.of("KINTSUGI_CLUSTER_KEY", otherKey), "serve", "--data", "data", "a");
    assertThat(result.exitCode()).isEqualTo(1);
    assertThat(result.output()).contains("KINTSUGI_CLUSTER_KEY differs").doesNotContain(otherKey);
  }
}
