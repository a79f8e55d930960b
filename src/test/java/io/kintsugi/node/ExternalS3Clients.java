package io.kintsugi.node;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Runs the installed aws, rclone and restic commands against a node.
final class ExternalS3Clients {
  private final RunningNode node;
  private final Path workDir;

  ExternalS3Clients(RunningNode node, Path workDir) {
    this.node = node;
    this.workDir = workDir;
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
        .withEnv("AWS_CONFIG_FILE", config.toString())
        .withEnv("AWS_SHARED_CREDENTIALS_FILE", workDir.resolve("none").toString())
        .withEnv("AWS_ACCESS_KEY_ID", NodeS3Client.ACCESS_KEY)
        .withEnv("AWS_SECRET_ACCESS_KEY", NodeS3Client.SECRET_KEY)
        .withEnv("AWS_EC2_METADATA_DISABLED", "true")
        .withEnv("LC_ALL", "C.UTF-8")
        .withEnv("PYTHONUTF8", "1");
  }

  /// Runs aws, asserts success and returns its output.
  String aws(String... args) throws Exception {
    return awsCommand().runChecked(awsArgs(args));
  }

  CommandRunner.Result tryAws(String... args) throws Exception {
    return awsCommand().run(awsArgs(args));
  }

  private String[] awsArgs(String... args) {
    var command = new ArrayList<>(List.of("aws", "--endpoint-url", node.s3Url()));
    command.addAll(Arrays.asList(args));
    return command.toArray(String[]::new);
  }

  /// Runs rclone with the node as remote `kintsugi:`, asserts success and returns its output.
  String rclone(String... args) throws Exception {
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
  String restic(String... args) throws Exception {
    var command =
        new ArrayList<>(List.of("restic", "--cache-dir", workDir.resolve("cache").toString()));
    command.addAll(Arrays.asList(args));
    return new CommandRunner(workDir)
        .withEnv("AWS_ACCESS_KEY_ID", NodeS3Client.ACCESS_KEY)
        .withEnv("AWS_SECRET_ACCESS_KEY", NodeS3Client.SECRET_KEY)
        .withEnv("RESTIC_REPOSITORY", "s3:" + node.s3Url() + "/backups")
        .withEnv("RESTIC_PASSWORD", "secret")
        .withEnv("LC_ALL", "C.UTF-8")
        .runChecked(command.toArray(String[]::new));
  }
}
