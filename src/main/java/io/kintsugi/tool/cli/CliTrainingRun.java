package io.kintsugi.tool.cli;

import com.sun.net.httpserver.HttpServer;
import io.kintsugi.tool.extract.SampleStore;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;

/// Runs typical commands against a canned response, and an extraction in the working directory,
/// which must be empty. `bin/kintsugi` records the classes that this loads in an ahead-of-time
/// cache, which later invocations map instead of loading the classes.
final class CliTrainingRun {
  private static final byte[] RESPONSE =
      """
      {"data": {"status": "Running", "subsystems": {"scanner": {}},
        "origins": [{"role": "shards", "device": "a", "total_bytes": 5000000000}],
        "buckets": [{"bucket": "a", "objects": 1, "ratio": 0.5, "warning": null}]}}
      """
          .getBytes(StandardCharsets.UTF_8);

  private static final String COMMANDS =
      "status, status --json, buckets list, buckets add a, origins, keys list, users list, tasks,"
          + " durability, alerts list, scan start, help buckets, misspelled";

  private CliTrainingRun() {}

  public static void main(String[] args) throws IOException, GeneralSecurityException {
    var server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, RESPONSE.length);
            exchange.getResponseBody().write(RESPONSE);
          }
        });
    server.start();
    try (var discard = new PrintStream(OutputStream.nullOutputStream())) {
      var url = "http://127.0.0.1:" + server.getAddress().getPort();
      var environment = Map.of("KINTSUGI_URL", url, "KINTSUGI_TOKEN", "training");
      for (var command : COMMANDS.split(", ", -1)) {
        KintsugiCli.run(discard, discard, environment, command.split(" ", -1));
      }
      extractSample(discard);
      // Loads the TLS classes that the start of a handshake needs.
      SSLContext.getDefault().createSSLEngine("localhost", 1).getSSLParameters();
    } finally {
      server.stop(0);
    }
  }

  private static void extractSample(PrintStream discard) throws IOException {
    var args = new ArrayList<>(List.of("extract", "--bucket", "photos", "--to", "extracted"));
    SampleStore.create(Path.of("sample")).forEach(disk -> args.add(disk.toString()));
    var environment = Map.of("KINTSUGI_CLUSTER_KEY", SampleStore.KEY.revealHex());
    if (KintsugiCli.run(discard, System.err, environment, args.toArray(String[]::new)) != 0) {
      throw new IllegalStateException("The sample extraction failed");
    }
  }
}
