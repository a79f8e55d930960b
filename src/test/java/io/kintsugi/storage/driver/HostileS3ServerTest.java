package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.net.PemKeyCertOptions;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the S3 driver against a server that breaks the protocol on purpose. Its endless responses
/// do end eventually, so that a missing limit fails a test instead of the JVM.
@Tag("slow")
class HostileS3ServerTest {
  private static final int FLOOD_BYTES = 64 << 20;
  private static final Buffer FLOOD_CHUNK = Buffer.buffer(new byte[64 << 10]);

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

  private void onGet(Consumer<HttpServerRequest> handler) {
    server.interceptor =
        request -> {
          boolean get = request.method().equals(HttpMethod.GET);
          if (get) {
            handler.accept(request);
          }
          return get;
        };
  }

  private void serveListings(IntFunction<String> content) {
    var count = new AtomicInteger();
    onGet(request ->
        FakeS3.respond(
            request,
            200,
            "<ListBucketResult>" + content.apply(count.incrementAndGet()) + "</ListBucketResult>"));
  }

  private static String object(String name, String fields) {
    return "<Contents><Key>p/" + name + "</Key>" + fields + "</Contents>";
  }

  private static String token(Object token) {
    return "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>"
        .formatted(token);
  }

  /// Completes `sent` with the bytes that the client accepted before it closed the connection.
  private static void flood(
      HttpServerResponse response, int bytes, CompletableFuture<Integer> sent) {
    if (bytes >= FLOOD_BYTES) {
      sent.complete(bytes);
      response.end();
      return;
    }
    response
        .write(FLOOD_CHUNK)
        .onSuccess(
            _ -> vertx.runOnContext(_ -> flood(response, bytes + FLOOD_CHUNK.length(), sent)))
        .onFailure(_ -> sent.complete(bytes));
  }

  private static void assertFails(ThrowingCallable call, String reason) {
    assertThatThrownBy(call).isInstanceOf(DriverException.class).hasMessageContaining(reason);
  }

  @Test
  void stopsPrefetchThatExceedsItsRange() throws Exception {
    var content = Buffer.buffer(new byte[4 << 20]);
    server.objects.put("p/x", content);
    var sent = new CompletableFuture<Integer>();
    try (var file = driver.openRead("x")) {
      file.read(ByteBuffer.allocate(10), 0);
      var etag = FakeS3.etag(content);
      onGet(request ->
          flood(
              request.response().setStatusCode(206).setChunked(true).putHeader("etag", etag),
              0,
              sent));
      file.read(ByteBuffer.allocate(10), 10);
      assertThat(sent.get(60, TimeUnit.SECONDS)).isLessThan(FLOOD_BYTES);
    }
  }

  @Test
  void rejectsAnotherRangeThanRequested() throws Exception {
    var content = Buffer.buffer("0123456789");
    server.objects.put("p/x", content);
    onGet(request ->
        request
            .response()
            .setStatusCode(206)
            .putHeader("etag", FakeS3.etag(content))
            .putHeader("content-range", "bytes 4-5/10")
            .end("45"));
    try (var file = driver.openRead("x")) {
      assertFails(() -> file.read(ByteBuffer.allocate(2), 2), "another range");
    }
    assertFails(() -> driver.readSmall("x", 2), "another range");
  }

  @Test
  void classifiesEndlessErrorByItsStatus() throws Exception {
    var sent = new CompletableFuture<Integer>();
    onGet(request -> flood(request.response().setStatusCode(403).setChunked(true), 0, sent));
    assertFails(() -> driver.readSmall("x", 10), "permission denied");
    assertThat(sent.get(60, TimeUnit.SECONDS)).isLessThan(FLOOD_BYTES);
  }

  @Test
  void errorTextIsShortPrintableAndWithoutSecrets() {
    // The secret straddles the point where the text is cut.
    var message = "a&#10;b&#x9b;" + "x".repeat(450) + FakeS3.SECRET_KEY + "y".repeat(5000);
    onGet(request ->
        FakeS3.respond(request, 500, "<Error><Message>" + message + "</Message></Error>"));
    assertThatThrownBy(() -> driver.readSmall("x", 10))
        .message()
        .hasSizeLessThan(600)
        .contains("xxx")
        .doesNotContain("\n", "\u009b", FakeS3.SECRET_KEY.substring(0, 8));
  }

  @Test
  void rejectsRepeatedContinuationToken() {
    serveListings(page -> page < 50 ? object(".kintsugi", "") + token("same") : "");
    assertFails(() -> driver.list("", "", 10), "continuation token");
    assertThat(server.requests).hasSize(2);
  }

  @Test
  void abandonsListingThatMakesNoProgress() {
    serveListings(page -> page < 1100 ? object(".kintsugi", "") + token(page) : "");
    assertFails(() -> driver.list("", "", 10), "no progress");
  }

  @Test
  void rejectsListingWithTooManyElements() {
    serveListings(_ -> "<Contents/>".repeat(200_000));
    assertFails(() -> driver.list("", "", 10), "too many elements");
  }

  @Test
  void sortsEntriesAcrossResponses() throws Exception {
    serveListings(page -> page == 1 ? object("b", "") + token(1) : object("a", "").repeat(2));
    assertThat(driver.list("", "", 10).entries()).map(Entry::name).containsExactly("a", "b");
  }

  @Test
  void listsNoImpossibleNamesOrValues() throws Exception {
    serveListings(_ ->
        "<EncodingType>url</EncodingType>"
            + Stream.of("../", "./", "a/../../b/")
                .map(name -> "<CommonPrefixes><Prefix>p/" + name + "</Prefix></CommonPrefixes>")
                .collect(Collectors.joining())
            + object("..", "")
            + object("nul%00", "")
            + object("n".repeat(2000), "")
            + object("negative", "<Size>-5</Size>")
            + object("old", "<LastModified>+999999-01-01T00:00:00Z</LastModified>")
            + object("tagged", "<ETag>a&#10;" + "b".repeat(5000) + "</ETag>"));
    var entries = driver.list("", "", 100).entries();
    assertThat(entries)
        .filteredOn(entry -> entry.kind() == Kind.OTHER)
        .map(Entry::name)
        .hasSize(5)
        .allMatch(name -> name.matches("[^/\0]{1,260}\\(unusable name\\)"));
    assertThat(entries)
        .filteredOn(entry -> entry.kind() != Kind.OTHER)
        .map(Entry::name, Entry::kind, Entry::sizeBytes, Entry::modified)
        .containsExactly(
            tuple("negative", Kind.UNREADABLE, 0L, Instant.EPOCH),
            tuple("old", Kind.FILE, 0L, Instant.EPOCH),
            tuple("tagged", Kind.FILE, 0L, Instant.EPOCH));
    assertThat(entries.getLast().tag()).matches("[0-9a-f]{64}");
  }

  @Test
  void rejectsAbsurdSize() {
    server.interceptor =
        request -> {
          request
              .response()
              .putHeader("etag", "\"e\"")
              .putHeader("content-length", Long.toString(Long.MAX_VALUE))
              .end();
          return true;
        };
    assertFails(() -> driver.stat("x"), "invalid size");
    assertFails(() -> driver.openRead("x"), "invalid size");
  }

  @Test
  void doesNotAllocatePartForSizeThatAnotherOriginClaims() {
    server.objects.put("p/base", Buffer.buffer("old"));
    assertFails(() -> driver.createAssembling("x", "base", 10L << 40), "too large");
  }

  @Test
  void rootIdentityCanBeStoredInTheCatalog() throws Exception {
    server.objects.put("p/.kintsugi", Buffer.buffer("a\0" + "b".repeat(10_000)));
    assertThat(driver.identity().key()).matches("[0-9a-f]{64}");
  }

  @Test
  void doesNotFollowRedirectToAnotherHost() {
    try (var other = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            request
                .response()
                .putHeader("location", "http://localhost:" + other.endpoint().getPort() + "/b");
            FakeS3.error(request, 307, "TemporaryRedirect");
            return true;
          };
      assertFails(() -> driver.readSmall("x", 10), "misconfigured");
      assertThat(other.requests).isEmpty();
    }
  }

  @Test
  void verifiesCertificateAndHostName(@TempDir Path directory) throws Exception {
    TestCertificates.generate(directory, Instant.now());
    var certificate = directory.resolve("cert.pem");
    var identity =
        new PemKeyCertOptions()
            .setCertPath(certificate.toString())
            .setKeyPath(directory.resolve("key.pem").toString());
    // The certificate names 127.0.0.1, but not 127.0.0.2.
    for (var host : List.of("127.0.0.1", "127.0.0.2")) {
      var tls =
          FakeS3.await(
              vertx
                  .createHttpServer(
                      new HttpServerOptions().setSsl(true).setKeyCertOptions(identity))
                  .requestHandler(request -> request.response().end("ok"))
                  .listen(0, host));
      var settings =
          S3SettingsBuilder.defaults(
              URI.create("https://" + host + ":" + tls.actualPort()),
              "b",
              "",
              new Secret("key"),
              new Secret("secret"));
      try (var untrusting = new S3Driver(vertx, settings);
          var trusting =
              new S3Driver(
                  vertx, new S3SettingsBuilder(settings).withCertificates(certificate).build())) {
        assertFails(() -> untrusting.readSmall("x", 2), "misconfigured");
        if (host.equals("127.0.0.1")) {
          assertThat(trusting.readSmall("x", 2)).asString().isEqualTo("ok");
        } else {
          assertFails(() -> trusting.readSmall("x", 2), "misconfigured");
        }
      } finally {
        FakeS3.await(tls.close());
      }
    }
  }

  @Test
  void ignoresMalformedRegionHint() throws Exception {
    onGet(request -> FakeS3.respond(request, 400, "<Error><Region>a&#13;&#10;b</Region></Error>"));
    assertFails(() -> driver.readSmall("x", 10), "HTTP 400");
    server.interceptor = _ -> false;
    assertThat(driver.identity().key()).isEqualTo("root");
  }
}
