package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RawPutRequest;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.s3.SignedForm;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.Tag;

/// Uploads from a page of another origin in Chromium to a node in `dev` mode (F6).
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BrowserUploadIT {
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 700_000);
  private static final String PAGE =
      """
      <!doctype html><h1>Upload page</h1>
      <form method=post enctype=multipart/form-data>
        <input type=file name=file><button name=send value=now>Send</button>
      </form>
      """;
  private static final String PUT_SCRIPT =
      """
      return fetch(arguments[0], {method: 'PUT', body: document.forms[0].file.files[0]})
        .then(response => response.status + ' ' + response.headers.get('ETag'), () => 'blocked');
      """;
  private static final String FORM_SCRIPT =
      """
      const form = document.forms[0];
      form.action = arguments[0];
      for (const [name, value] of Object.entries(arguments[1])) {
        form.prepend(Object.assign(document.createElement('input'), {type: 'hidden', name, value}));
      }
      """;

  private Path file;
  private Path treeRoot;
  private RunningNode node;
  private NodeS3Client s3;
  private HttpServer site;
  private HeadlessBrowser browser;
  private String origin;

  @BeforeAll
  void start(@TempDir Path temp) throws Exception {
    file = Files.write(temp.resolve("cat photo.bin"), CONTENT);
    treeRoot = Files.createDirectory(temp.resolve("files"));
    site = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    site.createContext(
        "/",
        exchange -> {
          var page = PAGE.getBytes(StandardCharsets.UTF_8);
          exchange.getResponseHeaders().set("Content-Type", "text/html");
          exchange.sendResponseHeaders(200, page.length);
          try (var body = exchange.getResponseBody()) {
            body.write(page);
          }
        });
    site.start();
    origin = "http://localhost:" + site.getAddress().getPort();
    var config = Files.writeString(temp.resolve("kintsugi.toml"), "[s3]\ndomain = \"localhost\"\n");
    node = RunningNode.start(temp.resolve("data"), "--config", config.toString());
    node.rest()
        .post(
            "/api/v1/origins",
            "{\"id\":\"files\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                .formatted(treeRoot));
    node.rest()
        .put("/api/v1/trees/tree", "{\"sources\": [{\"origin\": \"files\"}], \"writes\": true}");
    s3 = new NodeS3Client(node.s3Url());
    s3.createBucket("uploads");
    s3.createBucket("closed");
    var rule =
        CORSRule.builder()
            .allowedOrigins(origin)
            .allowedMethods("PUT", "POST")
            .allowedHeaders("*")
            .exposeHeaders("ETag")
            .build();
    for (var bucket : new String[] {"uploads", "tree"}) {
      s3.client().putBucketCors(b -> b.bucket(bucket).corsConfiguration(c -> c.corsRules(rule)));
    }
    browser = new HeadlessBrowser(temp);
  }

  @AfterAll
  void stop() {
    // The fields are null if the setup failed part-way.
    try (var _ = node;
        var _ = s3;
        var _ = browser) {
      site.stop(0);
    }
  }

  @BeforeEach
  void chooseFile() {
    browser.driver().get(origin);
    browser.type("[name=file]", file.toString());
  }

  private String put(String bucket) throws Exception {
    var url = RawPutRequest.presignUrl(node.s3Url(), bucket, "put");
    return String.valueOf(browser.driver().executeScript(PUT_SCRIPT, url.toString()));
  }

  /// Posts to the virtual host of the bucket.
  private void submit(String bucket, Map<String, String> fields) {
    var url = node.s3Url().replace("127.0.0.1", bucket + ".localhost");
    browser.driver().executeScript(FORM_SCRIPT, url, fields);
    browser.click("Send");
  }

  @ParameterizedTest
  @ValueSource(strings = {"uploads", "tree"})
  void uploadsWithPresignedPut(String bucket) throws Exception {
    assertThat(put(bucket))
        .isEqualTo("200 " + s3.client().headObject(b -> b.bucket(bucket).key("put")).eTag());
    assertThat(s3.get(bucket, "put")).isEqualTo(CONTENT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"uploads", "tree"})
  void uploadsWithFormAndReturnsToThePage(String bucket) {
    var fields =
        SignedForm.fields(
            bucket, "form/${filename}", "[\"starts-with\", \"$success_action_redirect\", \"\"],");
    fields.put("success_action_redirect", origin + "/done");
    submit(bucket, fields);
    await()
        .atMost(Duration.ofSeconds(60))
        .pollInSameThread()
        .untilAsserted(() ->
            assertThat(browser.driver().getCurrentUrl())
                .startsWith(
                    origin + "/done?bucket=" + bucket + "&key=form%2Fcat%20photo.bin&etag="));
    assertThat(s3.get(bucket, "form/cat photo.bin")).isEqualTo(CONTENT);
  }

  @Test
  void formSetsTagsAndEncryption() {
    var extra =
        Map.of(
            "tagging",
                "<Tagging><TagSet><Tag><Key>a b</Key><Value>c=d</Value></Tag></TagSet></Tagging>",
            "x-amz-server-side-encryption", "AES256",
            "success_action_status", "201");
    var conditions = new StringBuilder();
    extra.forEach((name, value) -> conditions.append("{\"%s\": \"%s\"},".formatted(name, value)));
    var fields = SignedForm.fields("uploads", "tagged", conditions.toString());
    fields.putAll(extra);
    submit("uploads", fields);
    awaitPageSource("<Key>tagged</Key>");
    var stored = s3.client().getObjectAsBytes(b -> b.bucket("uploads").key("tagged"));
    assertThat(stored.asByteArray()).isEqualTo(CONTENT);
    assertThat(stored.response().serverSideEncryptionAsString()).isEqualTo("AES256");
    assertThat(s3.client().getObjectTagging(b -> b.bucket("uploads").key("tagged")).tagSet())
        .containsExactly(Tag.builder().key("a b").value("c=d").build());
  }

  private void awaitPageSource(String text) {
    await()
        .atMost(Duration.ofSeconds(60))
        .pollInSameThread()
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(browser.driver().getPageSource()).contains(text));
  }

  /// A form needs no preflight, so only the gateway can stop it.
  @Test
  void pageCannotWriteToBucketWithoutCorsRule() throws Exception {
    assertThat(put("closed")).isEqualTo("blocked");
    submit("closed", SignedForm.fields("closed", "form", ""));
    awaitPageSource("AccessDenied");
    assertThat(s3.client().listObjectsV2(b -> b.bucket("closed")).contents()).isEmpty();
  }
}
