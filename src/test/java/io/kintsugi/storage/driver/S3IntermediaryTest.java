package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Predicate;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests responses that come from an intermediary rather than the S3 server: firewall block pages,
/// captive portals and load balancers without a backend (B9).
class S3IntermediaryTest {
  private static final byte[] SMALL = "content".getBytes(UTF_8);
  private static final String BLOCK_PAGE =
      "<html><body>Request rejected. Your ID is 4711.</body></html>";

  private static Vertx vertx;

  private FakeS3 server;
  private S3Driver driver;
  private volatile Duration removalDelay = Duration.ZERO;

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

  /// Models a bucket that refuses presigned requests and ignores `If-Match`.
  private void refusePresigned(Duration signatureLifetime) {
    server.interceptor =
        request -> {
          var date = request.getHeader("x-amz-date");
          boolean refused =
              date == null
                  || LocalDateTime.parse(date, SigV4.TIMESTAMP_FORMAT)
                      .toInstant(ZoneOffset.UTC)
                      .plus(signatureLifetime)
                      .isBefore(Instant.now().plus(lateBy(request)));
          if (refused) {
            FakeS3.error(request, 403, "AccessDenied");
          }
          return refused;
        };
  }

  private Duration lateBy(HttpServerRequest request) {
    return request.method().name().equals("DELETE") ? removalDelay : Duration.ZERO;
  }

  @ParameterizedTest
  @CsvSource({"PT15M, PT0S, false", "PT15M, PT61S, true", "PT24H, PT61S, true"})
  void removalExpiresEvenIfPresignedRequestsAreRefused(
      Duration signatureLifetime, Duration delay, boolean kept) throws Exception {
    write("k", SMALL);
    refusePresigned(signatureLifetime);
    removalDelay = delay;
    var removal = driver.prepareRemoval("k", Duration.ofMinutes(1));

    var failure = catchThrowableOfType(DriverException.class, () -> removal.remove(null));

    assertThat(server.objects.containsKey("p/k")).isEqualTo(kept);
    assertThat(failure != null).isEqualTo(kept);
  }

  private void serveBlockPage(Predicate<HttpServerRequest> filter) {
    server.interceptor =
        request -> {
          if (!filter.test(request)) {
            return false;
          }
          request
              .body()
              .onSuccess(_ -> {
                var response = request.response().putHeader("content-type", "text/html");
                if (request.method().name().equals("HEAD")) {
                  response.putHeader("content-length", String.valueOf(BLOCK_PAGE.length())).end();
                } else {
                  response.end(BLOCK_PAGE);
                }
              });
          return true;
        };
  }

  /// SeaweedFS sorts `a/` before `a.txt`, so it omits the directory from the next page.
  @Test
  void listingKeepsDirectoriesOfAServerThatAProxyHides() throws Exception {
    server.interceptor =
        request -> {
          var key = "p/d/a/".equals(request.getParam("prefix")) ? "p/d/a/x" : "p/d/b";
          var item =
              "<Contents><Key>%s</Key><Size>1</Size><LastModified>2027-01-01T00:00:00Z</LastModified></Contents>"
                  .formatted(key);
          boolean exists = List.of("p/d/", "p/d/a/").contains(request.getParam("prefix"));
          FakeS3.respond(
              request,
              200,
              "<ListBucketResult><IsTruncated>false</IsTruncated>"
                  + (exists ? item : "")
                  + "</ListBucketResult>");
          return true;
        };
    assertThat(driver.list("d", "a.txt", 10).entries())
        .extracting(StorageDriver.Entry::key)
        .containsExactly("a/", "b");
  }

  @Test
  @DisplayName("B9: a block page with status 200 does not acknowledge a write")
  void blockPageDoesNotAcknowledgeWrite() throws Exception {
    write("objects/0a1/x", SMALL);
    serveBlockPage(request -> request.method().name().equals("PUT"));
    for (int size : new int[] {10, 3_000_000}) {
      assertThatThrownBy(() -> write("objects/0a1/y", new byte[size]))
          .as("%d bytes", size)
          .isInstanceOf(DriverException.class);
    }
    serveBlockPage(
        request -> request.getParam("uploadId") != null && request.getParam("partNumber") == null);
    var old = Buffer.buffer(new byte[3_000_000]);
    server.objects.put("p/objects/0a1/z", old);
    assertThatThrownBy(
            () -> {
              try (var file = driver.createReplacing("objects/0a1/z", 3_000_000)) {
                file.write(ByteBuffer.allocate(3_000_000));
                file.publish();
              }
            })
        .isInstanceOf(DriverException.class);
    assertThat(server.objects)
        .doesNotContainKey("p/objects/0a1/y")
        .containsEntry("p/objects/0a1/z", old);
  }

  @Test
  @DisplayName("B9: a block page is not returned as object content or size")
  void blockPageIsNotReturnedAsContent() throws Exception {
    write("objects/0a1/x", SMALL);
    serveBlockPage(request -> request.getHeader("range") != null);
    try (var file = driver.openRead("objects/0a1/x")) {
      var target = ByteBuffer.allocate(SMALL.length);
      assertThat(errorOf(() -> file.read(target, 0))).isInstanceOf(DriverError.Io.class);
      assertThat(target.position()).isZero();
    }
    serveBlockPage(request -> request.method().name().equals("HEAD"));
    assertThat(errorOf(() -> driver.sizeOf("objects/0a1/x"))).isInstanceOf(DriverError.Io.class);
    assertThat(errorOf(() -> driver.openRead("objects/0a1/x"))).isInstanceOf(DriverError.Io.class);
  }

  @Test
  @DisplayName("B9: a captive portal's redirect is not followed")
  void ignoresCaptivePortalRedirect() throws Exception {
    try (var portal = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            request
                .response()
                .setStatusCode(302)
                .putHeader("location", portal.endpoint() + "/login")
                .end(BLOCK_PAGE);
            return true;
          };
      assertThat(errorOf(driver::identity)).isInstanceOf(DriverError.Misconfigured.class);
      server.interceptor = _ -> false;
      assertThat(driver.identity()).isNotNull();
      assertThat(portal.requests).isEmpty();
    }
  }

  @Test
  @DisplayName("B9: an unreachable redirect target is abandoned")
  void abandonsUnreachableRedirectTarget() throws Exception {
    try (var redirectTarget = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            request.response().putHeader("location", redirectTarget.endpoint() + request.uri());
            FakeS3.error(request, 307, "TemporaryRedirect");
            return true;
          };
      driver.list("objects");
      assertThat(redirectTarget.requests).isNotEmpty();
    }
    server.interceptor = _ -> false;
    assertThat(driver.list("objects")).isEmpty();
    write("objects/0a1/x", SMALL);
    assertThat(server.objects).containsEntry("p/objects/0a1/x", Buffer.buffer(SMALL));
  }

  @Test
  @DisplayName("B2: a blanket 404 is detected even if the root was just verified")
  void blanket404IsMisconfiguration() throws Exception {
    write("x", SMALL);
    driver.identity();
    server.interceptor =
        request -> {
          FakeS3.respond(request, 404, "default backend - 404");
          return true;
        };
    assertThat(errorOf(() -> driver.stat("x"))).isInstanceOf(DriverError.NotFound.class);
    assertThat(errorOf(driver::identity))
        .as("identity check after NotFound")
        .isInstanceOf(DriverError.Misconfigured.class);
  }
}
