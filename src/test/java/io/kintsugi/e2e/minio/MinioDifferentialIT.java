package io.kintsugi.e2e.minio;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import io.kintsugi.gateway.s3.RequestSample;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Sends the variants of the requests in `s3/requests.txt` to MinIO and to a node, which must
/// accept what MinIO accepts (F6). Needs `minio` on the PATH, or the program in `MINIO`.
@ExtendWith(NodeLogs.class)
@Tag("long")
class MinioDifferentialIT {
  private static final String CONTENT = "0123456789";
  private static final Pattern PLACEHOLDER = Pattern.compile("\\{(\\w+)}");

  /// Patterns of the variants that MinIO accepts and Kintsugi refuses on purpose.
  private static final List<String> DELIBERATE =
      List.of(
          // Ignoring these could change or delete other data than the client meant.
          "(Put|Delete)Object.*, empty (versionId|If-Match)",
          "UploadPart(Copy)?, without partNumber",
          // Only * keeps a write from replacing an object.
          "(PutObject|CompleteMultipartUpload), empty If-None-Match",
          "PutLifecycleWithAnd, empty <ObjectSize.*>",
          // Ignoring these could grant more than the client meant.
          "PutBucketPolicy, (without .Statement.|empty .StringEquals.|without .s3:prefix.)",
          // MinIO ignores these settings. Kintsugi applies them, so they must be valid.
          "CreateBucket, (other case of x-amz-object-ownership|empty <Tag>|.* <Key>)",
          "PutBucketAcl, (without <Grantee>|empty <Grantee>)",
          "PutLifecycle, empty <DaysAfterInitiation>",
          "CreateMultipartUpload, (without|empty) x-amz-checksum-algorithm");

  @TempDir private Path directory;

  @Test
  void acceptsWhatMinioAccepts() throws Exception {
    int minioPort = freePort();
    var minio = startMinio(minioPort);
    try (var node = RunningNode.start(directory.resolve("node"))) {
      awaitMinio(minio, minioPort);
      var differences =
          compare(new Server(minioPort), new Server(URI.create(node.s3Url()).getPort()));
      assertThat(differences)
          .as("accepted only by MinIO")
          .filteredOn(found -> DELIBERATE.stream().noneMatch(known -> matches(found, known)))
          .isEmpty();
      assertThat(DELIBERATE)
          .as("listed, but no longer different")
          .filteredOn(known -> differences.stream().noneMatch(found -> matches(found, known)))
          .isEmpty();
    } finally {
      minio.destroyForcibly().waitFor();
    }
  }

  private static boolean matches(String difference, String pattern) {
    return difference.matches("(?s)" + pattern + " -> 4.*");
  }

  private static List<String> compare(Server minio, Server kintsugi) throws IOException {
    var differences = new ArrayList<String>();
    int count = 0;
    for (var sample : loadSamples().entrySet()) {
      var variants = new LinkedHashMap<>(Map.of("complete", sample.getValue()));
      variants.putAll(sample.getValue().variants());
      minio.useNewBuckets();
      kintsugi.useNewBuckets();
      for (var variant : variants.entrySet()) {
        count++;
        var theirs = minio.send(variant.getValue());
        var ours = kintsugi.send(variant.getValue());
        var name = sample.getKey() + ", " + variant.getKey();
        boolean complete = variant.getKey().equals("complete");
        if (complete && theirs.status() >= 300) {
          differences.add(name + " is no sample, because MinIO refuses it: " + describe(theirs));
        }
        if (ours.status() == 500 || (ours.status() >= 300 && theirs.status() < 300)) {
          differences.add(name + " -> " + describe(ours));
        }
      }
    }
    System.out.printf("Compared %d requests%n", count);
    return differences;
  }

  private static String describe(Response response) {
    return response.status() + " " + response.body().replaceAll("(?s).*<Code>|</Message>.*", "");
  }

  private static Map<String, RequestSample> loadSamples() throws IOException {
    var samples = new LinkedHashMap<String, RequestSample>();
    var sections =
        Files.readString(Path.of("src/test/resources/s3/requests.txt")).split("\n== ", -1);
    for (var section : List.of(sections).subList(1, sections.length)) {
      var nameAndRequest = section.split("\n", 2);
      samples.put(nameAndRequest[0], RequestSample.parse(nameAndRequest[1]));
    }
    return samples;
  }

  private static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  private Process startMinio(int port) throws IOException {
    var builder =
        new ProcessBuilder(
                System.getenv().getOrDefault("MINIO", "minio"),
                "server",
                "--address",
                "127.0.0.1:" + port,
                "--certs-dir",
                directory.resolve("certs").toString(),
                directory.resolve("minio").toString())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("minio.log").toFile());
    builder.environment().keySet().removeIf(name -> name.startsWith("MINIO_"));
    builder
        .environment()
        .putAll(
            Map.of(
                "MINIO_ROOT_USER",
                NodeS3Client.ACCESS_KEY,
                "MINIO_ROOT_PASSWORD",
                NodeS3Client.SECRET_KEY,
                "MINIO_BROWSER",
                "off",
                "MINIO_UPDATE",
                "off"));
    return builder.start();
  }

  private void awaitMinio(Process minio, int port) throws Exception {
    for (int attempt = 0; attempt < 600 && minio.isAlive(); attempt++) {
      try {
        if (new Server(port).send(RequestSample.parse("GET /")).status() == 200) {
          return;
        }
      } catch (UncheckedIOException _) {
        // The port is not open yet.
      }
      Thread.sleep(Duration.ofMillis(200));
    }
    throw new AssertionError(
        "MinIO did not start: " + Files.readString(directory.resolve("minio.log")));
  }

  /// Sends requests to one server, after creating what their placeholders stand for.
  private static final class Server {
    private final int port;
    private final Map<String, String> values = new HashMap<>();
    private String bucket = "";
    private int names;

    Server(int port) {
      this.port = port;
    }

    void useNewBuckets() {
      values.clear();
    }

    Response send(RequestSample request) {
      values.keySet().retainAll(List.of("bucket", "locked"));
      bucket = request.path().contains("{locked}") ? "{locked}" : "{bucket}";
      return exchange(request);
    }

    private Response exchange(RequestSample request) {
      var body = expand(request.body());
      var md5 =
          Base64.getEncoder().encodeToString(Digests.newDigest("MD5").digest(body.getBytes(UTF_8)));
      var headers = new LinkedHashMap<String, String>();
      for (var line : request.headers()) {
        var header = expand(line.replace("{md5}", md5)).split(": ", 2);
        headers.put(header[0], header[1]);
      }
      headers.put("Content-Length", Integer.toString(body.length()));
      var target = expand(request.target());
      try (var client = new RawS3Client(port)) {
        client.send(
            client.signedHead(request.method(), target, Digests.sha256Hex(body), headers) + body);
        return client.receive(request.method().equals("HEAD"));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private String expand(String text) {
      return PLACEHOLDER
          .matcher(text)
          .replaceAll(match -> Matcher.quoteReplacement(valueOf(match.group(1))));
    }

    private String valueOf(String placeholder) {
      if (!values.containsKey(placeholder)) {
        create(placeholder);
      }
      return requireNonNull(values.get(placeholder));
    }

    private void create(String placeholder) {
      var name = "key-" + names++;
      switch (placeholder) {
        case "key" -> values.put("key", name);
        case "etag" -> values.put("etag", "781e5e245d69b566979b86e28d23f2c7");
        case "bucket", "locked" -> {
          prepare(
              "PUT /"
                  + name
                  + "\nx-amz-bucket-object-lock-enabled: "
                  + placeholder.equals("locked"));
          values.put(placeholder, name);
        }
        case "object", "version" -> {
          var stored =
              prepare("PUT /" + bucket + "/" + name + "\nContent-MD5: {md5}\n\n" + CONTENT);
          values.put("object", name);
          values.put("version", stored.headers().getOrDefault("x-amz-version-id", "null"));
        }
        case "upload" -> {
          var created = prepare("POST /" + bucket + "/{key}?uploads").body();
          values.put("upload", created.replaceAll("(?s).*<UploadId>|</UploadId>.*", ""));
          prepare("PUT /" + bucket + "/{key}?uploadId={upload}&partNumber=1\n\n" + CONTENT);
        }
        default -> throw new IllegalArgumentException("Unknown placeholder " + placeholder);
      }
    }

    private Response prepare(String request) {
      var response = exchange(RequestSample.parse(request));
      assertThat(response.status()).as("%s: %s", request, response.body()).isEqualTo(200);
      return response;
    }
  }
}
