package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/// Runs `bin/kintsugi dev` as a child process and provides REST, S3 and resource usage access for
/// benchmarks.
final class BenchNode implements AutoCloseable {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Pattern USED = Pattern.compile("used ([0-9]+)K");
  private static final int STOP_SECONDS = 20;
  private static final String SECRET_VARIABLE = "KINTSUGI_S3_SECRET_KEY";
  private static final String TOKEN_VARIABLE = "KINTSUGI_ADMIN_TOKEN";
  private static final String SERVE_SECRET = UUID.randomUUID().toString();

  private final Process process;
  private final HttpClient client = BenchS3Client.httpClientBuilder().build();
  private final String http;
  private final BenchS3Client s3;
  private final boolean needsToken;

  private BenchNode(Process process, String ready, Map<String, String> environment) {
    this.process = process;
    needsToken = environment.containsKey(TOKEN_VARIABLE);
    var secretKey = environment.getOrDefault(SECRET_VARIABLE, "kintsugi-secret");
    http = valueAfter(ready, "http=");
    s3 = new BenchS3Client(URI.create(valueAfter(ready, "s3=")), "kintsugi", secretKey);
  }

  static BenchNode start(Path data, String... flags) throws IOException {
    return startWithHeap("1g", data, flags);
  }

  /// @param heap the `-Xmx` value
  static BenchNode startWithHeap(String heap, Path data, String... flags) throws IOException {
    return start("bin/kintsugi", Map.of("KINTSUGI_HEAP", heap), data, flags);
  }

  static BenchNode start(
      String launcher, Map<String, String> environment, Path data, String... flags)
      throws IOException {
    var command =
        new ArrayList<>(
            List.of(
                launcher, "dev", "--data", data.toString(), "--http-port", "0", "--s3-port", "0"));
    command.addAll(List.of(flags));
    return launch(command, environment, data.resolve("node.log"));
  }

  /// Runs `kintsugi serve` on the given disks.
  static BenchNode serve(Path data, List<String> disks) throws IOException {
    return serve("bin/kintsugi", Map.of(), data, disks, data.resolve("node.log"));
  }

  static BenchNode serve(
      String launcher, Map<String, String> settings, Path data, List<String> disks, Path log)
      throws IOException {
    var command = new ArrayList<>(List.of(launcher, "serve", "--data", data.toString()));
    command.addAll(List.of("--listen", "127.0.0.1", "--tls", "off"));
    command.addAll(List.of("--http-port", "0", "--s3-port", "0", "--grpc-port", "0"));
    command.addAll(disks);
    var environment = new HashMap<>(settings);
    environment.put("KINTSUGI_S3_ACCESS_KEY", "kintsugi");
    environment.put(SECRET_VARIABLE, SERVE_SECRET);
    environment.put(TOKEN_VARIABLE, SERVE_SECRET);
    return launch(command, environment, log);
  }

  private static BenchNode launch(List<String> command, Map<String, String> environment, Path log)
      throws IOException {
    var builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()));
    builder.environment().putAll(environment);
    var process = builder.start();
    var output = new BufferedReader(new InputStreamReader(process.getInputStream(), UTF_8));
    String line;
    while ((line = output.readLine()) != null) {
      if (line.startsWith("ready ")) {
        return new BenchNode(process, line, environment);
      }
    }
    throw new IllegalStateException("the node did not start: " + Files.readString(log));
  }

  private static String valueAfter(String line, String prefix) {
    return line.substring(line.indexOf(prefix) + prefix.length()).strip().split(" ", 2)[0];
  }

  ProcessHandle process() {
    return process.toHandle();
  }

  String httpUrl() {
    return http;
  }

  BenchS3Client s3() {
    return s3;
  }

  /// Sends a REST request and returns the `data` field.
  JsonNode request(String method, String path, String body) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(http + path))
            .method(
                method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .header("Content-Type", "application/json");
    if (needsToken) {
      request.header("Authorization", "Bearer " + SERVE_SECRET);
    }
    var response = client.send(request.build(), BodyHandlers.ofString());
    if (response.statusCode() / 100 != 2) {
      throw new IllegalStateException(method + " " + path + ": " + response.body());
    }
    return JSON.readTree(response.body()).get("data");
  }

  String metrics() throws Exception {
    var request = HttpRequest.newBuilder(URI.create(http + "/metrics/prometheus")).build();
    return client.send(request, BodyHandlers.ofString()).body();
  }

  /// Runs a full scan and returns its final status.
  JsonNode scan(String mode) throws Exception {
    return scan(mode, "\"type\":\"Full\"");
  }

  /// @param strategyFields the JSON members of the strategy, except for the mode
  JsonNode scan(String mode, String strategyFields) throws Exception {
    return scan(mode, strategyFields, Duration.ofMillis(20));
  }

  JsonNode scan(String mode, String strategyFields, Duration pollInterval) throws Exception {
    var body = "{\"strategy\":{" + strategyFields + ",\"mode\":\"" + mode + "\"}}";
    var id = request("POST", "/admin/scan/start", body).get("scan_id").asText();
    while (true) {
      var scan = request("GET", "/admin/scan/" + id + "/status", "");
      var status = scan.path("status").asText();
      if (status.equals("Completed")) {
        return scan;
      }
      if (!status.equals("Started") && !status.equals("Scanning")) {
        throw new IllegalStateException("the scan ended: " + scan);
      }
      Thread.sleep(pollInterval);
    }
  }

  long residentBytes() throws IOException {
    var pid = jvm(process.toHandle()).pid();
    for (var line : Files.readAllLines(Path.of("/proc", Long.toString(pid), "status"))) {
      if (line.startsWith("VmRSS:")) {
        return Long.parseLong(line.replaceAll("\\D", "")) * 1024;
      }
    }
    throw new IllegalStateException("no VmRSS");
  }

  /// Returns the used heap after a full GC.
  long liveHeapBytes() throws Exception {
    var pid = Long.toString(jvm(process.toHandle()).pid());
    var jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    BenchCommands.run(jcmd, pid, "GC.run");
    var used = USED.matcher(BenchCommands.run(jcmd, pid, "GC.heap_info"));
    if (!used.find()) {
      throw new IllegalStateException("Cannot parse heap usage from jcmd");
    }
    return Long.parseLong(used.group(1)) * 1024;
  }

  long cpuMicros() {
    return jvm(process.toHandle()).info().totalCpuDuration().orElseThrow().toNanos() / 1000;
  }

  /// The launcher either execs the JVM or runs it as a child.
  private static ProcessHandle jvm(ProcessHandle script) {
    boolean isJvm = script.info().command().orElse("").endsWith("java");
    return isJvm
        ? script
        : script
            .descendants()
            .filter(child -> child.info().command().orElse("").endsWith("java"))
            .findFirst()
            .orElseThrow();
  }

  @Override
  public void close() throws Exception {
    process.destroy();
    if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly();
    }
  }

  static void remove(Path directory) throws IOException {
    try (var paths = Files.walk(directory)) {
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }
}
