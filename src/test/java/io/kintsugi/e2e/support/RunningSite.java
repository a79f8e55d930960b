package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.storage.driver.FaultyTcpProxy;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.services.s3.S3Client;

/// One of two sites: a node with a self-signed certificate, whose ports survive restarts. The other
/// site reaches it over a line that can be cut.
public final class RunningSite implements AutoCloseable {
  public static final String API = "/api/v1/replication";
  public static final Duration TIMEOUT =
      Duration.ofSeconds(Long.getLong("kintsugi.sites.timeout", 120));

  /// An entry of a listing. A delete marker has an empty ETag.
  public record ListedVersion(
      String bucket, String key, String id, String etag, Instant modified, boolean latest) {}

  private final Vertx vertx;
  private final RunningNode node;
  private final FaultyTcpProxy line;
  private final NodeRestClient rest;
  private final NodeS3Client store;
  private final Map<String, String> environment = new ConcurrentHashMap<>();

  public RunningSite(Path data, String... moreFlags) throws Exception {
    int s3Port = ServerProcess.freePort();
    var flags = "--tls on --http-port %d --s3-port %d".formatted(ServerProcess.freePort(), s3Port);
    var all = new ArrayList<>(List.of(flags.split(" ", -1)));
    all.addAll(List.of(moreFlags));
    node = RunningNode.start(data, all.toArray(String[]::new));
    vertx = Vertx.vertx();
    line = new FaultyTcpProxy(vertx, s3Port);
    var https = HttpClient.newBuilder().sslContext(TestCertificates.trusting(certificate()));
    rest = new NodeRestClient(node.httpUrl(), https);
    store = connect(NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY);
    environment.put("KINTSUGI_URL", node.httpUrl());
    environment.put("KINTSUGI_CA_FILE", certificate().toString());
  }

  public NodeS3Client connect(String accessKey, String secretKey) throws Exception {
    var trust = TestCertificates.trustManagers(certificate());
    return new NodeS3Client(
        node.s3Url(),
        StaticCredentialsProvider.create(AwsBasicCredentials.create(accessKey, secretKey)),
        UrlConnectionHttpClient.builder().tlsTrustManagersProvider(() -> trust));
  }

  public RunningNode node() {
    return node;
  }

  public NodeRestClient rest() {
    return rest;
  }

  public NodeS3Client store() {
    return store;
  }

  public S3Client s3() {
    return store.client();
  }

  public FaultyTcpProxy line() {
    return line;
  }

  /// Returns the address for the other site.
  public String endpoint() {
    return "https://127.0.0.1:" + line.endpoint().getPort();
  }

  public Path certificate() {
    return node.data().resolve("tls/cert.pem");
  }

  public void setVariable(String name, String value) {
    environment.put(name, value);
  }

  public CliResult tryCommand(String arguments) {
    return CliResult.run(environment, arguments.split(" ", -1));
  }

  public CliResult runCommand(String arguments) {
    var result = tryCommand(arguments);
    assertThat(result.code()).as("%s on %s: %s", arguments, node.name(), result).isZero();
    return result;
  }

  public void join(RunningSite primary, boolean rejoin) throws Exception {
    var invitation = primary.runCommand("replication invite --endpoint " + primary.endpoint());
    var request = JsonObject.of("invitation", invitation.out().strip(), "rejoin", rejoin);
    rest.post(API + "/join", request.encode());
  }

  /// Waits for the service, which starts some time after the node is ready.
  public JsonNode status() {
    return await("the replication status of " + node.name())
        .atMost(TIMEOUT)
        .until(() -> tryCommand("replication status --json"), result -> result.code() == 0)
        .json();
  }

  public String role() {
    return status().path("role").asText();
  }

  /// Waits until this replica claims to be complete, and then requires that it is.
  public void assertCatchesUpWith(RunningSite primary) {
    assertThat(List.of(primary.role(), role())).containsExactly("primary", "replica");
    runCommand("replication status --wait --timeout " + TIMEOUT.toSeconds() + "s");
    assertThat(listVersions()).containsExactlyElementsOf(primary.listVersions());
  }

  public List<ListedVersion> listVersions() {
    var all = new ArrayList<ListedVersion>();
    for (var bucket : s3().listBuckets().buckets()) {
      var name = bucket.name();
      for (var page : s3().listObjectVersionsPaginator(r -> r.bucket(name))) {
        for (var v : page.versions()) {
          all.add(
              new ListedVersion(
                  name, v.key(), v.versionId(), v.eTag(), v.lastModified(), v.isLatest()));
        }
        for (var m : page.deleteMarkers()) {
          all.add(
              new ListedVersion(name, m.key(), m.versionId(), "", m.lastModified(), m.isLatest()));
        }
      }
    }
    return all;
  }

  public List<JsonNode> listKept() throws Exception {
    var kept = new ArrayList<JsonNode>();
    for (var after = "0"; !after.isEmpty(); ) {
      var page = rest.get(API + "/kept?after=" + after);
      page.path("versions").forEach(kept::add);
      after = page.path("next").asText("");
    }
    return kept;
  }

  public byte[] read(String bucket, String key, String versionId) {
    return s3().getObjectAsBytes(r -> r.bucket(bucket).key(key).versionId(versionId)).asByteArray();
  }

  /// Creates a bucket whose versions are locked in compliance mode for a day.
  public void createLockedBucket(String name) {
    s3().createBucket(r -> r.bucket(name).objectLockEnabledForBucket(true));
    s3().putObjectLockConfiguration(r ->
        r.bucket(name)
            .objectLockConfiguration(lock ->
                lock.objectLockEnabled("Enabled")
                    .rule(rule -> rule.defaultRetention(d -> d.mode("COMPLIANCE").days(1)))));
  }

  public void loseAndRebuildCatalog() throws Exception {
    node.killJvm();
    node.killPostgres();
    new CommandRunner(node.data()).runChecked("rm", "-r", "postgres");
    TestPostgres.installTemplate(node.data());
    RunningNode.forgetDatabase(node.data());
    node.restart();
    rest.post("/admin/catalog/rebuild", "{}");
    await("the rebuild of " + node.name())
        .atMost(TIMEOUT)
        .until(() -> rest.get("/admin/catalog").path("state").asText().equals("ready"));
  }

  /// Starts an empty store with the same address and certificate.
  public void reinstall() throws Exception {
    node.terminate();
    new CommandRunner(node.data().resolve(".."))
        .runChecked("bash", "-O", "extglob", "-c", "rm -r \"$0\"/!(tls)", node.data().toString());
    TestPostgres.installTemplate(node.data());
    node.restart();
  }

  @Override
  public void close() {
    store.close();
    line.close();
    vertx.close().await();
    node.close();
  }
}
