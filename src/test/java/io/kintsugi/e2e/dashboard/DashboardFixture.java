package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Gives a test class one node in `serve` mode and one Chromium, in which an administrator is
/// signed in. The page is loaded once; [#assertPageWasNotReloadedOrTakenOver] checks that.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class DashboardFixture {
  static final String MARKUP = "<img src=x onerror=window.intact=false>";

  Path temp;
  RunningNode node;
  RestTestClient rest;
  HeadlessBrowser browser;
  String adminToken;

  /// The token that the browser signed in with, as `POST /api/v1/tokens` returned it.
  JsonObject browserToken;

  @BeforeAll
  final void startNodeAndSignIn(@TempDir Path directory) throws IOException {
    temp = directory;
    // The port has to survive a restart of the node.
    int port;
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = socket.getLocalPort();
    }
    var flags = "serve --listen=127.0.0.1 --tls=off --origins=4 --s3-port 0 --http-port " + port;
    var arguments = Stream.concat(Stream.of(flags.split(" ", -1)), extraFlags().stream());
    node = RunningNode.start(temp.resolve("data"), arguments.toArray(String[]::new));
    rest = new RestTestClient(port);
    adminToken =
        node.outputLines().stream()
            .filter(line -> line.contains("KINTSUGI_TOKEN="))
            .map(line -> line.substring(line.indexOf('=') + 1).strip())
            .findFirst()
            .orElseThrow();
    browserToken = admin("POST", "/api/v1/tokens", "{}");

    browser = new HeadlessBrowser(Files.createDirectory(temp.resolve("downloads")));
    browser.driver().get(node.httpUrl());
    signInWithToken(browserToken.getString("token"));
    browser.driver().executeScript("window.intact = true");
  }

  /// Returns more flags for the node, which by default runs without analytics.
  List<String> extraFlags() {
    return List.of();
  }

  @AfterAll
  final void stopNodeAndBrowser() {
    // The fields are null if the setup failed part-way.
    try (var _ = node;
        var _ = rest;
        var _ = browser) {}
  }

  /// Signs in on the login page.
  final void signInWithToken(String token) {
    browser.type("[name=token]", token, Keys.ENTER);
    browser.awaitText("#connection", "Live");
  }

  final RestTestClient.Response call(
      String token, String method, String path, @Nullable String body) {
    return rest.call(method, path, body, "Authorization", "Bearer " + token);
  }

  /// Calls the REST API as an administrator, expects success and returns the data.
  final JsonObject admin(String method, String path, @Nullable String body) {
    var response = call(adminToken, method, path, body);
    assertThat(response.status()).as(response.response().body()).isBetween(200, 202);
    return response.data();
  }

  /// Shows a page, given as what follows `#/`.
  final void open(String route) {
    browser.driver().executeScript("location.hash = arguments[0]", "#/" + route);
  }

  final String textOf(String selector) {
    return browser.driver().findElement(By.cssSelector(selector)).getText();
  }

  final void assertPageWasNotReloadedOrTakenOver() {
    assertThat(browser.driver().executeScript("return window.intact")).isEqualTo(true);
    assertThat(browser.driver().findElements(By.cssSelector("img[src=x]"))).isEmpty();
  }
}
