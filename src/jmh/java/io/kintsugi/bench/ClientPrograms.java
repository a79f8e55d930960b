package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.bench.BenchTasks.Step;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/// Runs real clients against one side, with their default settings and none of the user's.
///
/// `mc` and `rclone` know the side as `store`, and `mc` knows the other side as `other`.
@NullMarked
final class ClientPrograms {
  private static final ObjectMapper JSON = new ObjectMapper();
  static final Pattern USER_SETTING =
      Pattern.compile("(AWS|KINTSUGI|MINIO|MC|RCLONE|RESTIC)_.*|(?i:.*_proxy)");
  private static final int CLASS_CACHE_SECONDS = 180;

  private final EverydaySide side;
  private final Map<String, String> environment = new HashMap<>();

  ClientPrograms(EverydaySide side) {
    this.side = side;
    var own = side.s3().signer();
    var other = side.other().s3().signer();
    environment.putAll(awsEnvironment(own));
    environment.put("MC_HOST_store", withKey(own));
    environment.put("MC_HOST_other", withKey(other));
    environment.put("MC_CONFIG_DIR", side.scratch().resolve("mc").toString());
    environment.put("MC_UPDATE", "off");
    environment.put("RCLONE_CONFIG_STORE_TYPE", "s3");
    environment.put("RCLONE_CONFIG_STORE_PROVIDER", "Minio");
    environment.put("RCLONE_CONFIG_STORE_ENDPOINT", own.base().toString());
    environment.put("RCLONE_CONFIG_STORE_ACCESS_KEY_ID", own.accessKey());
    environment.put("RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY", own.secretKey());
    environment.put("RESTIC_PASSWORD", "everyday");
    environment.put("KINTSUGI_SOURCE_ACCESS_KEY", other.accessKey());
    environment.put("KINTSUGI_SOURCE_SECRET_KEY", other.secretKey());
    environment.put("XDG_CONFIG_HOME", side.scratch().resolve("config").toString());
    environment.put("XDG_CACHE_HOME", side.scratch().resolve("cache").toString());
    if (side.store() instanceof KintsugiStore kintsugi) {
      environment.put("KINTSUGI_URL", kintsugi.node().httpUrl());
    }
    if (own.base().getScheme().equals("https")) {
      var certificate = EverydayServers.certificateOf(side.store()).toString();
      environment.put("AWS_CA_BUNDLE", certificate);
      environment.put("SSL_CERT_FILE", certificate);
    }
  }

  static Map<String, String> awsEnvironment(BenchS3Client client) {
    return Map.of(
        "AWS_ENDPOINT_URL", client.base().toString(),
        "AWS_ACCESS_KEY_ID", client.accessKey(),
        "AWS_SECRET_ACCESS_KEY", client.secretKey(),
        "AWS_DEFAULT_REGION", "us-east-1",
        "AWS_EC2_METADATA_DISABLED", "true",
        "AWS_CONFIG_FILE", "/dev/null",
        "AWS_SHARED_CREDENTIALS_FILE", "/dev/null");
  }

  private static String withKey(BenchS3Client client) {
    var key = client.accessKey() + ":" + client.secretKey();
    return client.base().toString().replace("//", "//" + key + "@");
  }

  /// Returns a step that runs the command, and throws if that fails.
  Step command(Object... words) {
    var command = Stream.of(words).map(Object::toString).toList();
    var log = side.scratch().resolve("command.log");
    return () -> {
      var process = builder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
      try {
        process.getOutputStream().close();
        if (process.waitFor() != 0) {
          var output = Files.readString(log, ISO_8859_1);
          throw new IllegalStateException(
              "%s exited with %d: %s"
                  .formatted(
                      command.stream().limit(3).toList(),
                      process.exitValue(),
                      output.substring(Math.max(0, output.length() - 400))));
        }
      } finally {
        process.destroyForcibly();
      }
    };
  }

  Step awsCopy(Object from, Object to) {
    var url = side.s3().signer().base();
    return command("aws", "--endpoint-url", url, "s3", "cp", "--only-show-errors", from, to);
  }

  Step restic(String bucket, Object... words) {
    var repository = "s3:" + side.s3().signer().base() + "/" + bucket;
    return command(join(List.of("restic", "--no-cache", "--quiet", "--repo", repository), words));
  }

  Step kintsugi(Object... words) throws Exception {
    return command(join(List.of(side.fixture("launcher", this::installCli)), words));
  }

  private static Object[] join(List<?> first, Object[] rest) {
    return Stream.concat(first.stream(), Stream.of(rest)).toArray();
  }

  /// Lays the build out as a release, and waits for the class cache that a first command creates.
  private Path installCli() throws Exception {
    var build = side.kintsugi().launcher().toRealPath().resolve("../..").normalize();
    var artifacts = Files.exists(build.resolve("kintsugi.jar")) ? build : build.resolve("target");
    var home = Files.createTempDirectory(side.scratch(), "release");
    command("cp", "-r", build.resolve("bin"), build.resolve("verticles.json"), home).run();
    for (var name : List.of("kintsugi.jar", "lib")) {
      Files.createSymbolicLink(home.resolve(name), artifacts.resolve(name));
    }
    var launcher = home.resolve("bin/kintsugi");
    command(launcher, "--help").run();
    // Releases up to 1.0.0-rc.3 keep it in the user's directory.
    var script = "find \"$0\"/cache \"$1\"/cache -name 'cli*.aot' -size +0 | grep -q .";
    BenchTasks.await(
        "the class cache of the command line",
        CLASS_CACHE_SECONDS,
        () ->
            BenchCommands.succeeds("sh", "-c", script, home.toString(), side.scratch().toString()));
    return launcher;
  }

  /// Starts Python if necessary, and returns a call of a function in `boto3_client.py`.
  Callable<JsonNode> boto3(Object... functionAndArguments) throws Exception {
    var python = side.fixture("boto3", this::startBoto3);
    return () -> callPython(python, functionAndArguments);
  }

  private Process startBoto3() throws Exception {
    var python =
        builder(List.of("python3", "src/jmh/python/boto3_client.py"))
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    side.closeLater(python::destroy);
    // Waits until it has loaded, without a request to the server.
    callPython(python, "presign", "bucket", "key");
    return python;
  }

  private static JsonNode callPython(Process python, Object... request) throws IOException {
    python.outputWriter(UTF_8).append(JSON.writeValueAsString(request)).append('\n').flush();
    var line = python.inputReader(UTF_8).readLine();
    if (line == null || !JSON.readTree(line).has("result")) {
      throw new IllegalStateException("boto3 failed: " + (line == null ? "Python exited" : line));
    }
    return JSON.readTree(line).path("result");
  }

  private ProcessBuilder builder(List<String> command) {
    var builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(USER_SETTING.asMatchPredicate());
    builder.environment().putAll(environment);
    return builder;
  }
}
