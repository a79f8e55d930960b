package io.kintsugi.e2e.support;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;

/// Runs the installed aws, rclone and restic commands against a node.
public final class ExternalS3Clients {
  private final RunningNode node;
  private final Path workDir;
  private boolean defaultAwsSettings;
  private AwsBasicCredentials resticKey =
      AwsBasicCredentials.create(NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY);

  public ExternalS3Clients(RunningNode node, Path workDir) {
    this.node = node;
    this.workDir = workDir;
  }

  /// Gives aws nothing but the endpoint and the credentials.
  public ExternalS3Clients withDefaultAwsSettings() {
    defaultAwsSettings = true;
    return this;
  }

  public ExternalS3Clients withResticKey(AwsBasicCredentials key) {
    resticKey = key;
    return this;
  }

  private CommandRunner awsCommand() throws Exception {
    var config = workDir.resolve("aws-config");
    Files.writeString(
        config,
        """
        [default]
        region = us-east-1
        s3 =
          addressing_style = path
          signature_version = s3v4
        """);
    return new CommandRunner(workDir)
        .withEnv("AWS_CONFIG_FILE", defaultAwsSettings ? "/dev/null" : config.toString())
        .withEnv("AWS_SHARED_CREDENTIALS_FILE", workDir.resolve("none").toString())
        .withEnv("AWS_ACCESS_KEY_ID", NodeS3Client.ACCESS_KEY)
        .withEnv("AWS_SECRET_ACCESS_KEY", NodeS3Client.SECRET_KEY)
        .withEnv("AWS_EC2_METADATA_DISABLED", "true")
        .withEnv("LC_ALL", "C.UTF-8")
        .withEnv("PYTHONUTF8", "1");
  }

  /// Runs aws, asserts success and returns its output.
  public String aws(String... args) throws Exception {
    return awsCommand().runChecked(awsArgs(args));
  }

  public CommandRunner.Result tryAws(String... args) throws Exception {
    return awsCommand().run(awsArgs(args));
  }

  private String[] awsArgs(String... args) {
    var command = new ArrayList<>(List.of("aws", "--endpoint-url", node.s3Url()));
    command.addAll(Arrays.asList(args));
    return command.toArray(String[]::new);
  }

  /// Runs rclone with the node as remote `kintsugi:`, asserts success and returns its output.
  public String rclone(String... args) throws Exception {
    var config = workDir.resolve("rclone.conf");
    Files.writeString(
        config,
        """
        [kintsugi]
        type = s3
        provider = Other
        access_key_id = kintsugi
        secret_access_key = kintsugi-secret
        region = us-east-1
        force_path_style = true
        endpoint = %s
        """
            .formatted(node.s3Url()));
    var command = new ArrayList<>(List.of("rclone", "--config", config.toString()));
    command.addAll(Arrays.asList(args));
    return new CommandRunner(workDir)
        .withEnv("LC_ALL", "C.UTF-8")
        .withEnv("HOME", workDir.toString())
        .runChecked(command.toArray(String[]::new));
  }

  /// Runs restic on the bucket `backups`, asserts success and returns its output.
  public String restic(String... args) throws Exception {
    return resticOn("backups", args);
  }

  public String resticOn(String bucket, String... args) throws Exception {
    var command =
        new ArrayList<>(List.of("restic", "--cache-dir", workDir.resolve("cache").toString()));
    command.addAll(Arrays.asList(args));
    return new CommandRunner(workDir)
        .withEnv("AWS_ACCESS_KEY_ID", resticKey.accessKeyId())
        .withEnv("AWS_SECRET_ACCESS_KEY", resticKey.secretAccessKey())
        .withEnv("RESTIC_REPOSITORY", "s3:" + node.s3Url() + "/" + bucket)
        .withEnv("RESTIC_PASSWORD", "secret")
        .withEnv("LC_ALL", "C.UTF-8")
        .runChecked(command.toArray(String[]::new));
  }

  /// Runs a Python script with Debian's boto3. Its arguments are the endpoint and the bucket.
  public String boto3(String bucket, String script) throws Exception {
    return withDefaultAwsSettings()
        .awsCommand()
        .runChecked("/usr/bin/python3", "-c", script, node.s3Url(), bucket);
  }

  /// Mounts the bucket with s3fs, runs a shell script in it and unmounts it, which drops all
  /// caches.
  public String s3fs(String bucket, String script) throws Exception {
    var mountPoint = Files.createTempDirectory(workDir, "mount").toString();
    var runner =
        new CommandRunner(workDir)
            .withEnv("AWSACCESSKEYID", NodeS3Client.ACCESS_KEY)
            .withEnv("AWSSECRETACCESSKEY", NodeS3Client.SECRET_KEY);
    runner.runChecked(
        "s3fs", bucket, mountPoint, "-o", "url=" + node.s3Url(), "-o", "use_path_request_style");
    try {
      return runner.runChecked(
          "sh", "-ec", "mountpoint -q \"$0\"; cd \"$0\"; " + script, mountPoint);
    } finally {
      runner.run("fusermount3", "-uz", mountPoint);
    }
  }

  /// Runs the MinIO client with the node as alias `kintsugi`, asserts success and returns its
  /// output.
  public String mc(String... args) throws Exception {
    return runMc(List.of(), args);
  }

  public String mcWithInput(String input, String... args) throws Exception {
    Files.writeString(workDir.resolve("mc-input"), input);
    return runMc(List.of("sh", "-c", "exec \"$@\" < mc-input", "sh"), args);
  }

  private String runMc(List<String> wrapper, String... args) throws Exception {
    var credentials = NodeS3Client.ACCESS_KEY + ":" + NodeS3Client.SECRET_KEY + "@";
    var runner =
        new CommandRunner(workDir)
            .withEnv("HOME", workDir.toString())
            .withEnv("MC_HOST_kintsugi", node.s3Url().replace("//", "//" + credentials));
    // On Debian, mc is Midnight Commander.
    for (var program : List.of("minio-client", "mc")) {
      if (runner.run("sh", "-c", program + " --version").output().contains("MinIO")) {
        var command = new ArrayList<>(wrapper);
        command.add(program);
        command.addAll(Arrays.asList(args));
        return runner.runChecked(command.toArray(String[]::new));
      }
    }
    throw new AssertionError(
        "The MinIO client is not on the PATH. Install minio-client from Debian 13 or conda-forge.");
  }
}
