package io.kintsugi.common.s3client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.FakeS3;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.MultiMap;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClosedException;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/// Tests the S3 driver against unusual server responses (B1, B9).
class S3HttpClientTest {
  private static final byte[] SMALL = "content".getBytes(UTF_8);
  private static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT);

  /// Below the default timeout.
  private static final Duration MAX_ELAPSED = Duration.ofSeconds(20);

  private static Vertx vertx;

  private FakeS3 server;
  private S3Driver driver;

  @BeforeAll
  static void startVertx() {
    vertx = Vertx.vertx();
  }

  @AfterAll
  static void stopVertx() {
    FakeS3.await(vertx.close());
  }

  @BeforeEach
  void open() {
    server = new FakeS3(vertx);
    driver = new S3Driver(vertx, server.settings());
  }

  @AfterEach
  void close() {
    driver.close();
    server.close();
  }

  private static DriverError errorOf(ThrowingCallable action) {
    return catchThrowableOfType(DriverException.class, action).error();
  }

  private void write(String name, byte[] content) throws DriverException {
    try (var file = driver.createNew(name, content.length)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
  }

  @Test
  void uploadAfterCloseFailsInsteadOfHanging() {
    var client = new S3HttpClient(vertx, server.settings(), Clock.systemUTC());
    client.close();

    var upload = client.upload(S3ClientRequest.of(HttpMethod.PUT, "key"));

    assertThat(upload.toCompletionStage())
        .failsWithin(MAX_ELAPSED)
        .withThrowableThat()
        .havingCause()
        .isInstanceOf(HttpClosedException.class);
  }

  @Test
  void createNeedsOneRequestAfterProbe() throws Exception {
    write("objects/0a1/x", SMALL);
    server.requests.clear();
    write("objects/0a1/y", SMALL);
    assertThat(server.requests).containsExactly("PUT /b/p/objects/0a1/y");
    assertThat(server.objects).containsEntry("p/objects/0a1/y", Buffer.buffer(SMALL));
  }

  @Test
  void checksExistenceWithoutConditionalWrites() throws Exception {
    server.interceptor =
        request -> {
          // Simulate a server that ignores the condition.
          request.headers().remove("if-none-match");
          return false;
        };
    write("objects/0a1/x", SMALL);
    assertThat(driver.limitations()).singleElement().asString().contains("conditional writes");
    server.requests.clear();
    assertThat(errorOf(() -> driver.createNew("objects/0a1/x", 1)))
        .isEqualTo(new DriverError.AlreadyExists("objects/0a1/x"));
    assertThat(server.requests).containsExactly("HEAD /b/p/objects/0a1/x");
    assertThat(server.objects.keySet()).noneMatch(key -> key.contains(".part"));
  }

  @Test
  void adoptsRegionFromServer() throws Exception {
    server.interceptor =
        request -> {
          if (String.valueOf(request.getHeader("authorization")).contains("/us-east-1/")) {
            request.response().putHeader("x-amz-bucket-region", "eu-west-9");
            FakeS3.error(request, 400, "AuthorizationHeaderMalformed");
            return true;
          }
          return false;
        };
    driver.identity();
    assertThat(server.requests).hasSize(3);
    write("objects/0a1/x", SMALL);
  }

  @Test
  void remembersRedirect() throws Exception {
    try (var redirectTarget = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            request.response().putHeader("location", redirectTarget.endpoint() + request.uri());
            FakeS3.error(request, 307, "TemporaryRedirect");
            return true;
          };
      write("objects/0a1/x", new byte[3_000_000]);
      assertThat(server.requests).hasSize(1);
      assertThat(redirectTarget.objects).containsKey("p/objects/0a1/x");
    }
  }

  @Test
  void rejectsRedirectFromTlsToPlaintext() {
    var settings =
        S3SettingsBuilder.defaults(
            URI.create("https://s3.test"), "b", "", new Secret("a"), new Secret("s"));
    var target = S3Endpoint.of(settings);
    assertThat(target.resolveRedirect(settings, "http://evil.test/b", "")).isNull();
    assertThat(target.resolveRedirect(settings, "/b", "")).isNull();
    assertThat(target.resolveRedirect(settings, "http://s3.test/b", "")).isNull();
    assertThat(target.resolveRedirect(settings, "", "b.s3.test"))
        .isEqualTo(new S3Endpoint(true, "b.s3.test", 443, ""));
    assertThat(target.path("")).isEqualTo("/b");
    assertThat(target.path("a b")).isEqualTo("/b/a%20b");
  }

  @Test
  void followsRedirectOnlyBetweenRegionsOfAws() {
    var settings =
        S3SettingsBuilder.defaults(
            URI.create("https://s3.us-east-1.amazonaws.com"),
            "b",
            "",
            new Secret("a"),
            new Secret("s"));
    var target = S3Endpoint.of(settings);
    assertThat(target.resolveRedirect(settings, "", "b.s3-eu-west-1.amazonaws.com")).isNotNull();
    assertThat(target.resolveRedirect(settings, "", "b.s3.amazonaws.com")).isNotNull();
    assertThat(target.resolveRedirect(settings, "", "ec2-1-2-3-4.compute-1.amazonaws.com"))
        .isNull();
    assertThat(target.resolveRedirect(settings, "", "s3.amazonaws.com.evil.test")).isNull();
    assertThat(target.resolveRedirect(settings, "https://169.254.169.254/", "")).isNull();
  }

  @Test
  void awsBucketWithDotsStaysInThePath() {
    var key = new Secret("k");
    var endpoint = URI.create("https://s3.us-east-1.amazonaws.com");
    var builder = new S3SettingsBuilder(S3SettingsBuilder.defaults(endpoint, "a.b", "", key, key));
    var settings = builder.withVirtualHosts().build();
    var target = S3Endpoint.of(settings);
    var moved = new S3Endpoint(true, "s3.eu-west-1.amazonaws.com", 443, "/a.b");

    assertThat(target).isEqualTo(new S3Endpoint(true, endpoint.getHost(), 443, "/a.b"));
    assertThat(target.resolveRedirect(settings, "", "a.b." + moved.host())).isEqualTo(moved);
    assertThat(target.resolveRedirect(settings, "", target.regionalHost("eu-west-1")))
        .isEqualTo(moved);
    assertThat(S3Endpoint.of(builder.withBucket("ab").build()).bucketPath()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          500 |                               | 0 | PT0.1S
          503 | 4                             | 0 | PT4S
          429 | 1                             | 2 | PT2S
          503 | Mon, 04 Jan 2027 10:00:07 GMT | 0 | PT7S
          503 | soon                          | 1 | PT0.5S
          503 | 16                            | 0 |
          503 |                               | 3 |
          501 |                               | 0 |
          507 | 1                             | 0 |
          """)
  void pausesAsScheduledOrAsLongAsTheServerAsks(
      int status, String retryAfter, int retries, Duration expected) {
    var client = new S3HttpClient(vertx, server.settings(), Clock.systemUTC());
    var headers = MultiMap.caseInsensitiveMultiMap().add("date", "Mon, 04 Jan 2027 10:00:00 GMT");
    if (retryAfter != null) {
      headers.add("retry-after", retryAfter);
    }
    var response = new S3ClientResponse(status, headers, Buffer.buffer());

    assertThat(client.retryDelay(S3ClientRequest.get("k"), response, retries)).isEqualTo(expected);
    assertThat(client.retryDelay(S3ClientRequest.post("k"), response, retries)).isNull();
    client.close();
  }

  @Test
  void repeatedRemovalKeepsItsExpiry() throws Exception {
    write("k", SMALL);
    var removal = driver.prepareRemoval("k", Duration.ofSeconds(5));
    server.requests.clear();
    server.interceptor =
        request -> {
          boolean first = server.requests.size() == 1;
          if (first) {
            request.response().setStatusCode(503).putHeader("retry-after", "1").end();
          }
          return first;
        };

    removal.remove(null);

    assertThat(server.requests)
        .containsExactly(server.requests.getFirst(), server.requests.getFirst());
  }

  @Test
  void abandonsEndlessEmptyPages() {
    server.interceptor =
        request -> {
          FakeS3.respond(
              request,
              200,
              "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>"
                  + server.requests.size()
                  + "</NextContinuationToken></ListBucketResult>");
          return true;
        };
    assertThat(errorOf(() -> driver.hasDirectory("d")).describe()).contains("no progress");
  }

  private OriginFinding.Status judgeLifecycle(String rule, int tieringStatus, String tiering)
      throws DriverException {
    server.interceptor =
        request -> {
          boolean tiers = request.params().contains("intelligent-tiering");
          var root =
              tiers ? "ListBucketIntelligentTieringConfigurationsOutput" : "LifecycleConfiguration";
          var content = tiers ? tiering : "<Rule>" + rule + "</Rule>";
          FakeS3.respond(
              request, tiers ? tieringStatus : 200, "<%1$s>%2$s</%1$s>".formatted(root, content));
          return true;
        };
    return driver.inspectRetention(false).getLast().status();
  }

  @ParameterizedTest
  @CsvSource({
    "<Delete/>, <Age>30</Age>, PROBLEM",
    "<Delete/>, <IsLive>false</IsLive>, OK",
    "<Delete/>, <NumberOfNewerVersions>2</NumberOfNewerVersions>, OK",
    "<Delete/>, <MatchesPrefix><Prefix>q/</Prefix></MatchesPrefix>, OK",
    "<Delete/>, <MatchesPrefix><Prefix>q/</Prefix><Prefix>p/</Prefix></MatchesPrefix>, PROBLEM",
    "<SetStorageClass>ARCHIVE</SetStorageClass>, <Age>30</Age>, OK"
  })
  void judgesLifecycleRulesOfGoogle(String action, String condition, OriginFinding.Status expected)
      throws Exception {
    var rule = "<Action>" + action + "</Action><Condition>" + condition + "</Condition>";
    assertThat(judgeLifecycle(rule, 200, "")).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"200, p/, PROBLEM", "200, q/, OK", "403, q/, UNKNOWN"})
  void intelligentTieringIsJudgedByItsArchiveTiers(
      int status, String prefix, OriginFinding.Status expected) throws Exception {
    var rule =
        "<Status>Enabled</Status><Transition><StorageClass>INTELLIGENT_TIERING</StorageClass>"
            + "</Transition>";
    var tiering =
        "<IntelligentTieringConfiguration><Status>Enabled</Status><Filter><Prefix>"
            + prefix
            + "</Prefix></Filter><Tiering><AccessTier>DEEP_ARCHIVE_ACCESS</AccessTier></Tiering>"
            + "</IntelligentTieringConfiguration>";
    assertThat(judgeLifecycle(rule, status, tiering)).isEqualTo(expected);
  }

  @Test
  void adoptsClockFromServer() throws Exception {
    var serverTime = Instant.now().plus(Duration.ofHours(5));
    server.interceptor =
        request -> {
          var date =
              DateTimeFormatter.RFC_1123_DATE_TIME.format(serverTime.atOffset(ZoneOffset.UTC));
          request.response().putHeader("date", date);
          var timestamp = LocalDateTime.parse(request.getHeader("x-amz-date"), TIMESTAMP_FORMAT);
          var skew = Duration.between(timestamp.toInstant(ZoneOffset.UTC), serverTime).abs();
          if (skew.compareTo(Duration.ofMinutes(15)) > 0) {
            FakeS3.error(request, 403, "RequestTimeTooSkewed");
            return true;
          }
          return false;
        };
    driver.identity();
    assertThat(server.requests).as("one request twice, then the next").hasSize(3);
    write("objects/0a1/x", SMALL);
  }

  @Test
  void repeatsEveryRequestThatWasSignedBeforeTheClockWasAdopted() throws Exception {
    write("objects/0a1/x", SMALL);
    var serverTime = Instant.now().plus(Duration.ofHours(5)).atOffset(ZoneOffset.UTC);
    var held = new ArrayList<HttpServerRequest>();
    server.interceptor =
        request -> {
          if (held.size() == 2) {
            return false;
          }
          request
              .response()
              .putHeader("date", DateTimeFormatter.RFC_1123_DATE_TIME.format(serverTime));
          held.add(request);
          if (held.size() == 2) {
            held.forEach(each -> FakeS3.error(each, 403, "RequestTimeTooSkewed"));
          }
          return true;
        };
    Callable<Long> stat = () -> driver.stat("objects/0a1/x").sizeBytes();
    try (var threads = Executors.newFixedThreadPool(2)) {
      for (var size : threads.invokeAll(List.of(stat, stat))) {
        assertThat(size.get()).isEqualTo(SMALL.length);
      }
    }
  }

  @Test
  void copyErrorWithStatus200KeepsSource() throws Exception {
    write("objects/0a1/x", SMALL);
    server.interceptor =
        request -> {
          if (request.getHeader("x-amz-copy-source") != null) {
            FakeS3.error(request, 200, "InternalError");
            return true;
          }
          return false;
        };
    assertThat(errorOf(() -> driver.move("objects/0a1/x", "quarantine/x")))
        .isInstanceOf(DriverError.Io.class);
    assertThat(server.objects).containsKey("p/objects/0a1/x");
  }

  @Test
  void completeErrorWithStatus200AbortsUpload() throws Exception {
    server.interceptor =
        request -> {
          if (request.method().name().equals("POST") && request.getParam("uploadId") != null) {
            FakeS3.error(request, 200, "InternalError");
            return true;
          }
          return false;
        };
    var content = new byte[20 << 20];
    try (var file = driver.createNew("objects/0a1/x", -1)) {
      file.write(ByteBuffer.wrap(content));
      assertThat(errorOf(file::flush)).isInstanceOf(DriverError.Io.class);
    }
    assertThat(server.requests)
        .anyMatch(line -> line.equals("DELETE /b/p/objects/0a1/x?uploadId=u1"));
    assertThat(server.requests).filteredOn(line -> line.contains("partNumber")).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({
    "503,SlowDown,Throttled",
    "429,'',Throttled",
    "503,ServiceUnavailable,Throttled",
    "502,'',Disconnected",
    "403,QuotaExceeded,NoSpace",
    "507,'',NoSpace",
    "403,AccessDenied,AccessDenied",
    "403,SignatureDoesNotMatch,CredentialRefused",
    "403,InvalidAccessKeyId,CredentialRefused",
    "400,ExpiredToken,CredentialRefused",
    "400,KeyTooLongError,InvalidName",
    "404,NoSuchBucket,Misconfigured",
    "405,MethodNotAllowed,ReadOnly",
    "500,InternalError,Io"
  })
  void mapsErrorResponses(int status, String code, String error) throws Exception {
    write("objects/0a1/x", SMALL);
    server.interceptor =
        request -> {
          FakeS3.error(request, status, code);
          return true;
        };
    for (int size : new int[] {10, 3_000_000}) {
      var actual = errorOf(() -> write("objects/0a1/y", new byte[size]));
      assertThat(actual.getClass().getSimpleName()).as("%d bytes", size).isEqualTo(error);
    }
  }

  @Test
  void missingOrForbiddenBucketIsMisconfiguration() {
    for (int status : new int[] {404, 403}) {
      server.interceptor =
          request -> {
            FakeS3.error(request, status, "");
            return true;
          };
      assertThat(errorOf(() -> driver.identity())).isInstanceOf(DriverError.Misconfigured.class);
    }
  }

  @Test
  void rejectsEtagMismatch() {
    server.interceptor =
        request -> {
          if (request.uri().endsWith("/x") && request.method().name().equals("PUT")) {
            request
                .body()
                .onSuccess(_ -> {
                  request.response().putHeader("etag", FakeS3.etag(Buffer.buffer("others")));
                  FakeS3.respond(request, 200, "");
                });
            return true;
          }
          return false;
        };
    assertThat(errorOf(() -> write("objects/0a1/x", SMALL)).describe())
        .contains("ETag does not match");
    assertThat(errorOf(() -> write("objects/0a1/x", new byte[2_000_000])).describe())
        .contains("ETag does not match");
  }

  @Test
  void detectsReplacementDuringRead() throws Exception {
    write("objects/0a1/x", SMALL);
    server.interceptor =
        request -> {
          if (request.getHeader("range") != null) {
            assertThat(request.getHeader("if-match")).isEqualTo(FakeS3.etag(Buffer.buffer(SMALL)));
            FakeS3.error(request, 412, "PreconditionFailed");
            return true;
          }
          return false;
        };
    try (var file = driver.openRead("objects/0a1/x")) {
      assertThat(errorOf(() -> file.read(ByteBuffer.allocate(3), 0)).describe())
          .contains("replaced");
    }
  }

  @Test
  void sequentialReadsUseFewRequests() throws Exception {
    var content = new byte[10_000_000];
    new Random(1).nextBytes(content);
    server.objects.put("p/objects/big", Buffer.buffer(content));
    try (var file = driver.openRead("objects/big")) {
      server.requests.clear();
      var all = ByteBuffer.allocate(content.length);
      for (int pos = 0; pos < content.length; pos += 100_000) {
        file.read(all.slice(pos, 100_000), pos);
      }
      assertThat(all.array()).isEqualTo(content);
      assertThat(server.requests).hasSizeBetween(2, 7);
    }
  }

  @Test
  void brokenPrefetchFallsBackToRangeRequest() throws Exception {
    var content = new byte[8_000_000];
    new Random(2).nextBytes(content);
    server.objects.put("p/objects/big", Buffer.buffer(content));
    var connections = new AtomicInteger();
    server.interceptor =
        request -> {
          // Truncate the second range response.
          if (request.getHeader("range") != null && connections.incrementAndGet() == 2) {
            var range = request.getHeader("range").substring(6).split("-", -1);
            int from = Integer.parseInt(range[0]);
            request.response().setStatusCode(206).putHeader("content-length", "1000000");
            request.response().putHeader("etag", FakeS3.etag(Buffer.buffer(content)));
            request
                .response()
                .write(Buffer.buffer(content).getBuffer(from, from + 250_000))
                .onComplete(_ -> request.connection().close());
            return true;
          }
          return false;
        };
    try (var file = driver.openRead("objects/big")) {
      var all = ByteBuffer.allocate(content.length);
      for (int pos = 0; pos < content.length; pos += 100_000) {
        file.read(all.slice(pos, 100_000), pos);
      }
      assertThat(all.array()).isEqualTo(content);
    }
  }

  @Test
  void retriesOnClosedIdleConnection() throws Exception {
    server.interceptor =
        request -> {
          request.response().endHandler(_ -> request.connection().close());
          return false;
        };
    for (int i = 0; i < 20; i++) {
      driver.sizeOf("objects");
    }
  }

  @Test
  @Tag("slow")
  void unresponsiveServerTimesOut() throws Exception {
    write("objects/0a1/x", SMALL);
    var shortTimeout =
        new S3Driver(
            vertx,
            new S3SettingsBuilder(server.settings()).withTimeout(Duration.ofSeconds(2)).build());
    shortTimeout.identity();
    server.interceptor =
        request -> {
          request.pause();
          // Only the existence checks for the root and the directory get a response.
          var uri = request.uri();
          boolean root = uri.equals("/b") || uri.equals("/b/p/.kintsugi");
          return !root && !uri.contains("prefix=p%2Fobjects");
        };
    long startNanos = System.nanoTime();
    assertThat(errorOf(() -> shortTimeout.sizeOf("objects/0a1/x")))
        .isInstanceOf(DriverError.Timeout.class);
    assertThat(errorOf(() -> shortTimeout.list(""))).isInstanceOf(DriverError.Timeout.class);
    // The server reads nothing, so the write blocks once the socket buffers are full.
    try (var file = shortTimeout.createReplacing("objects/0a1/z", 60 << 20)) {
      assertThat(errorOf(() -> file.write(ByteBuffer.allocate(60 << 20))))
          .isInstanceOf(DriverError.Timeout.class);
    }
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    shortTimeout.close();
  }

  @Test
  void closeFailsPendingAndLaterRequests() throws Exception {
    server.interceptor =
        request -> {
          vertx.setTimer(100, _ -> driver.close());
          return true;
        };
    long startNanos = System.nanoTime();
    assertThat(errorOf(() -> driver.list(""))).isInstanceOf(DriverError.Disconnected.class);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    assertThat(errorOf(() -> driver.identity())).isInstanceOf(DriverError.Disconnected.class);
  }

  @Test
  @DisplayName("B9: a failed multipart abort is retried later")
  void retriesFailedMultipartAbort() throws Exception {
    server.interceptor =
        request -> {
          boolean abort = request.method().name().equals("DELETE");
          if (abort) {
            request.connection().close();
          }
          return abort;
        };
    try (var file = driver.createReplacing("holiday.mov", -1)) {
      file.write(ByteBuffer.allocate(20 << 20));
    }
    server.interceptor =
        request -> {
          boolean listing = request.method().name().equals("GET") && request.query() != null;
          if (listing) {
            FakeS3.respond(request, 200, "<ListMultipartUploadsResult/>");
          }
          return listing;
        };
    server.requests.clear();
    assertThat(driver.abortStaleUploads(Instant.EPOCH, _ -> false)).isEqualTo(1);
    assertThat(server.requests).contains("DELETE /b/p/holiday.mov?uploadId=u1");
    assertThat(driver.abortStaleUploads(Instant.EPOCH, _ -> false)).isZero();
  }

  @Test
  void closeWithoutFlushLeavesNoObject() throws Exception {
    for (int size : new int[] {10, 3_000_000, -1}) {
      try (var file = driver.createNew("objects/0a1/never", size)) {
        file.write(ByteBuffer.allocate(size < 0 ? 20 << 20 : size / 2));
      }
    }
    assertThat(server.objects).doesNotContainKey("p/objects/0a1/never");
    assertThat(server.requests).anyMatch(line -> line.startsWith("DELETE") && line.endsWith("=u1"));
  }

  @Test
  void enforcesDeclaredSize() throws Exception {
    try (var file = driver.createNew("objects/0a1/x", 5)) {
      assertThat(errorOf(() -> file.write(ByteBuffer.allocate(6))).describe())
          .contains("more bytes");
    }
    try (var file = driver.createNew("objects/0a1/x", 5)) {
      file.write(ByteBuffer.allocate(4));
      assertThat(errorOf(file::flush).describe()).contains("fewer bytes");
    }
  }

  @Test
  void tracksQuotaUsage() throws Exception {
    server.objects.put("p/objects/old", Buffer.buffer(new byte[1000]));
    var counting =
        new S3Driver(
            vertx, new S3SettingsBuilder(server.settings()).withQuotaBytes(10_000).build());
    try {
      assertThat(counting.space().totalBytes()).isEqualTo(10_000);
      while (counting.space().freeBytes() != 10_000 - 1000 - "root".length()) {
        Thread.onSpinWait();
      }
      try (var file = counting.createNew("objects/0a1/x", 500)) {
        file.write(ByteBuffer.allocate(500));
        file.flush();
      }
      assertThat(counting.space().freeBytes()).isEqualTo(10_000 - 1500 - "root".length());
    } finally {
      counting.close();
    }
  }

  /// B9: neither errors nor trace logs may contain credentials.
  @Test
  void neverLeaksCredentials() throws Exception {
    var settings = server.settings();
    assertThat(settings.toString()).doesNotContain(FakeS3.ACCESS_KEY, FakeS3.SECRET_KEY);
    var root = (Logger) LoggerFactory.getLogger("io.kintsugi");
    var lines = new ListAppender<ILoggingEvent>();
    var level = root.getLevel();
    lines.start();
    root.setLevel(Level.TRACE);
    root.addAppender(lines);
    var output = new StringWriter();
    try {
      for (var code : List.of("SignatureDoesNotMatch", "InternalError", "AccessDenied")) {
        server.interceptor =
            request -> {
              FakeS3.error(request, code.equals("InternalError") ? 500 : 403, code);
              return true;
            };
        var failure =
            catchThrowableOfType(DriverException.class, () -> driver.readSmall("objects/x", 9));
        failure.printStackTrace(new PrintWriter(output, true));
        output.append(failure.error().toString());
        output.append(errorOf(() -> driver.list("")).toString());
      }
    } finally {
      root.detachAppender(lines);
      root.setLevel(level);
    }
    lines.list.forEach(line -> output.append(line.getFormattedMessage()));
    assertThat(output.toString())
        .contains("SignatureDoesNotMatch")
        .doesNotContain(FakeS3.ACCESS_KEY, FakeS3.SECRET_KEY, "Signature=");
  }

  @Test
  void rejectsInvalidSettings() {
    var key = new Secret("k");
    for (var endpoint : new String[] {"ftp://h", "http://h/path", "http://u:p@h", "h"}) {
      assertThatThrownBy(() -> S3SettingsBuilder.defaults(URI.create(endpoint), "b", "", key, key))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("endpoint");
    }
    var endpoint = URI.create("http://h");
    for (var prefix : new String[] {"a", "/a/", "a//b/"}) {
      assertThatThrownBy(() -> S3SettingsBuilder.defaults(endpoint, "b", prefix, key, key))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("prefix");
    }
    assertThatThrownBy(() -> S3SettingsBuilder.defaults(endpoint, "b/c", "", key, key))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
