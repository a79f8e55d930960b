package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.e2e.access.AccessCredential.Anonymous;
import io.kintsugi.e2e.access.AccessCredential.LdapKey;
import io.kintsugi.e2e.access.AccessCredential.Password;
import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.access.AccessCredential.Token;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningSite;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

/// Sends requests to a site or to MinIO as any caller. Unlike an SDK client for each credential, it
/// is cheap enough for the thousands of requests of [AccessInvariantIT].
record AccessServer(String name, String s3Url, String restUrl, S3Key admin, HttpClient http)
    implements AutoCloseable {
  private static final AwsV4HttpSigner SIGNER = AwsV4HttpSigner.create();
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final Duration UNDECIDED_PAUSE = Duration.ofMillis(500);
  private static final Pattern VERSION = Pattern.compile("(?s)<(Version|DeleteMarker)>.*?</\\1>");

  /// A refused credential gets the last code after many failures from one address.
  private static final Set<String> REFUSED_KEY =
      Set.of("InvalidAccessKeyId", "InvalidToken", "SignatureDoesNotMatch", "SlowDown");

  record Response(int status, String body) {
    boolean succeeded() {
      return status / 100 == 2;
    }

    JsonObject data() {
      return new JsonObject(body).getJsonObject("data");
    }
  }

  /// A place where data can be read. A delete marker has an empty ETag.
  record StoredVersion(String bucket, String key, String id, String etag, boolean latest) {
    String path() {
      return "/" + bucket + "/" + key;
    }

    /// Names the version only if it is not the current one, as clients do.
    String target(String subresource) {
      var query = new ArrayList<String>();
      if (!subresource.isEmpty()) {
        query.add(subresource);
      }
      if (!latest) {
        query.add("versionId=" + id);
      }
      return query.isEmpty() ? path() : path() + "?" + String.join("&", query);
    }
  }

  static AccessServer of(RunningSite site) throws Exception {
    var node = site.node();
    return new AccessServer(
        "site " + node.name(),
        node.s3Url(),
        node.httpUrl(),
        new S3Key(NodeS3Client.ACCESS_KEY, "admin", NodeS3Client.SECRET_KEY),
        newClient().sslContext(TestCertificates.trusting(site.certificate())).build());
  }

  static AccessServer of(RunningMinio minio) {
    var root = RunningMinio.ROOT;
    var key = new S3Key(root, root, RunningMinio.secretOf(root));
    return new AccessServer("MinIO", minio.url(), "", key, newClient().build());
  }

  private boolean isMinio() {
    return restUrl.isEmpty();
  }

  private static HttpClient.Builder newClient() {
    return HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
  }

  /// Sends an S3 request. The headers are pairs of a name and a value.
  ///
  /// A node that cannot load the caller's rights in time decides nothing and answers 503, as it
  /// should on an overloaded machine. Such a request is repeated until there is a decision.
  Response s3(AccessCredential caller, String method, String target, String body, String... headers)
      throws Exception {
    long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
    while (true) {
      var response = sendS3(caller, method, target, body, headers);
      if (!element(response.body(), "Code").equals("ServiceUnavailable")
          || System.nanoTime() - deadlineNanos > 0) {
        return response;
      }
      System.out.printf("No decision on %s %s as %s%n", method, target, caller.name());
      Thread.sleep(UNDECIDED_PAUSE);
    }
  }

  private Response sendS3(
      AccessCredential caller, String method, String target, String body, String... headers)
      throws Exception {
    var uri = URI.create(s3Url + target);
    var all = new HashMap<String, List<String>>();
    for (int i = 0; i < headers.length; i += 2) {
      all.put(headers[i], List.of(headers[i + 1]));
    }
    if (!body.isEmpty()) {
      all.put("Content-MD5", List.of(Base64.getEncoder().encodeToString(md5(body))));
    }
    var request = newRequest(method, uri, body);
    if (caller instanceof LdapKey key) {
      all.put("x-amz-security-token", List.of(key.sessionToken()));
    }
    var signer =
        caller instanceof LdapKey key ? new S3Key(key.name(), key.user(), key.secret()) : caller;
    (signer instanceof S3Key key ? sign(key, method, uri, body, all) : all)
        .forEach((name, values) -> {
          if (!name.equalsIgnoreCase("Host")) {
            request.header(name, values.getFirst());
          }
        });
    return send(request);
  }

  private static Map<String, List<String>> sign(
      S3Key key, String method, URI uri, String body, Map<String, List<String>> headers) {
    var request =
        SdkHttpRequest.builder().method(SdkHttpMethod.fromValue(method)).uri(uri).headers(headers);
    return SIGNER
        .sign(r ->
            r.identity(AwsCredentialsIdentity.create(key.name(), key.secret()))
                .request(request.build())
                .payload(ContentStreamProvider.fromUtf8String(body))
                .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1")
                .putProperty(AwsV4HttpSigner.DOUBLE_URL_ENCODE, false))
        .request()
        .headers();
  }

  /// Sends an S3 request as the administrator, and asserts that it succeeds.
  void s3AsAdmin(String method, String target, String body, String... headers) throws Exception {
    var response = s3(admin, method, target, body, headers);
    assertThat(response.succeeded())
        .as("%s %s %s on %s: %s", method, target, body, name, response)
        .isTrue();
  }

  /// Sends a REST request, as the administrator unless the headers have a credential.
  Response tryRest(String method, String path, JsonObject body, String... headers)
      throws Exception {
    var uri = URI.create(restUrl + "/api/v1/" + path);
    var request = newRequest(method, uri, body.isEmpty() ? "" : body.encode());
    request.header("Content-Type", "application/json");
    return send(headers.length == 0 ? request : request.headers(headers));
  }

  /// Asserts success and returns the `data` field.
  JsonObject rest(String method, String path, JsonObject body) throws Exception {
    var response = tryRest(method, path, body);
    assertThat(response.succeeded()).as("%s %s on %s: %s", method, path, name, response).isTrue();
    return response.data();
  }

  JsonObject rest(String method, String path) throws Exception {
    return rest(method, path, JsonObject.of());
  }

  LdapKey logInWithLdap(String name, String password) throws Exception {
    var key = rest("POST", "login/ldap/key", JsonObject.of("user", name, "password", password));
    return new LdapKey(
        key.getString("access_key"),
        key.getString("user"),
        key.getString("secret_key"),
        key.getString("session_token"));
  }

  /// Returns whether the credential authenticates, whatever it may do then.
  boolean accepts(AccessCredential credential) throws Exception {
    return switch (credential) {
      case Anonymous _ -> true;
      case S3Key _, LdapKey _ -> {
        var response = s3(credential, "GET", "/", "");
        var code = element(response.body(), "Code");
        assertThat(response.succeeded() || response.status() == 403 || REFUSED_KEY.contains(code))
            .as("ListBuckets with %s on %s: %s", credential.name(), name, response)
            .isTrue();
        yield !REFUSED_KEY.contains(code);
      }
      case Token token ->
          isSignedIn(
              tryRest(
                  "GET",
                  "session/buckets",
                  JsonObject.of(),
                  "Authorization",
                  "Bearer " + token.secret()));
      case Password password ->
          isSignedIn(
              tryRest(
                  "POST",
                  "login/password",
                  JsonObject.of("user", password.user(), "password", password.secret())));
    };
  }

  private static boolean isSignedIn(Response response) {
    assertThat(response.status()).as(response.body()).isIn(200, 401, 429);
    return response.succeeded();
  }

  /// Returns the versions and delete markers of a bucket, or nothing if it does not exist.
  List<StoredVersion> listVersions(String bucket) throws Exception {
    var response = s3(admin, "GET", "/" + bucket + "?versions", "");
    assertThat(response.status()).as("%s on %s: %s", bucket, name, response).isIn(200, 404);
    return VERSION
        .matcher(response.body())
        .results()
        .map(match ->
            new StoredVersion(
                bucket,
                element(match.group(), "Key"),
                element(match.group(), "VersionId"),
                element(match.group(), "ETag").replaceAll("&[^;]+;|\"", ""),
                element(match.group(), "IsLatest").equals("true")))
        .toList();
  }

  /// Returns the versions that a site keeps out of its listings, but serves by their id.
  List<StoredVersion> listKept() throws Exception {
    if (isMinio()) {
      return List.of();
    }
    return rest("GET", "replication/kept").getJsonArray("versions").stream()
        .map(JsonObject.class::cast)
        .filter(kept -> kept.getString("etag") != null)
        .map(kept ->
            new StoredVersion(
                kept.getString("bucket").replaceFirst("~.*", ""),
                kept.getString("key"),
                kept.getString("version_id"),
                kept.getString("etag").replace("\"", ""),
                false))
        .toList();
  }

  private static HttpRequest.Builder newRequest(String method, URI uri, String body) {
    return HttpRequest.newBuilder(uri)
        .timeout(TIMEOUT)
        .method(method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
  }

  /// MinIO closes the connection after it has answered a PUT with 412, and does not announce that.
  /// Another request could take the connection from the pool first, so such a PUT gets its own.
  private Response send(HttpRequest.Builder builder) throws Exception {
    var request = builder.build();
    if (isMinio() && request.headers().firstValue("If-None-Match").isPresent()) {
      try (var own = newClient().build()) {
        return send(own, request);
      }
    }
    return send(http, request);
  }

  private static Response send(HttpClient client, HttpRequest request) throws Exception {
    var response = client.send(request, BodyHandlers.ofString());
    return new Response(response.statusCode(), response.body());
  }

  static String element(String xml, String name) {
    int start = xml.indexOf("<" + name + ">");
    return start < 0 ? "" : xml.substring(start + name.length() + 2, xml.indexOf("</", start));
  }

  static String etagOf(String content) {
    return HexFormat.of().formatHex(md5(content));
  }

  private static byte[] md5(String content) {
    try {
      return MessageDigest.getInstance("MD5").digest(content.getBytes(UTF_8));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() {
    http.shutdownNow();
  }
}
