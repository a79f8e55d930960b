package io.kintsugi.node;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Runs the installed aws, rclone and restic commands against a node.
final class Clients {
  private final RunningNode node;
  private final Path work;

  Clients(RunningNode node, Path work) {
    this.node = node;
    this.work = work;
  }

  private Command awsCommand() throws Exception {
    var config = work.resolve("aws-config");
    Files.writeString(
        config,
        """
        [default]
        region = us-east-1
        s3 =
          addressing_style = path
          signature_version = s3v4
        """);
    return new Command(work)
        .with("AWS_CONFIG_FILE", config.toString())
        .with("AWS_SHARED_CREDENTIALS_FILE", work.resolve("none").toString())
        .with("AWS_ACCESS_KEY_ID", Store.ACCESS_KEY)
        .with("AWS_SECRET_ACCESS_KEY", Store.SECRET_KEY)
        .with("AWS_EC2_METADATA_DISABLED", "true")
        .with("LC_ALL", "C.UTF-8")
        .with("PYTHONUTF8", "1");
  }

  /// Runs aws, asserts success and returns its output.
  String aws(String... words) throws Exception {
    return awsCommand().succeed(awsWords(words));
  }

  Command.Ended tryAws(String... words) throws Exception {
    return awsCommand().run(awsWords(words));
  }

  private String[] awsWords(String... words) {
    var all = new ArrayList<>(List.of("aws", "--endpoint-url", node.s3Url()));
    all.addAll(Arrays.asList(words));
    return all.toArray(String[]::new);
  }

  /// Runs rclone with the node as remote `kintsugi:`, asserts success and returns its output.
  String rclone(String... words) throws Exception {
    var config = work.resolve("rclone.conf");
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
    var all = new ArrayList<>(List.of("rclone", "--config", config.toString()));
    all.addAll(Arrays.asList(words));
    return new Command(work)
        .with("LC_ALL", "C.UTF-8")
        .with("HOME", work.toString())
        .succeed(all.toArray(String[]::new));
  }

  /// Runs restic on the bucket `backups`, asserts success and returns its output.
  String restic(String... words) throws Exception {
    var all = new ArrayList<>(List.of("restic", "--cache-dir", work.resolve("cache").toString()));
    all.addAll(Arrays.asList(words));
    return new Command(work)
        .with("AWS_ACCESS_KEY_ID", Store.ACCESS_KEY)
        .with("AWS_SECRET_ACCESS_KEY", Store.SECRET_KEY)
        .with("RESTIC_REPOSITORY", "s3:" + node.s3Url() + "/backups")
        .with("RESTIC_PASSWORD", "secret")
        .with("LC_ALL", "C.UTF-8")
        .succeed(all.toArray(String[]::new));
  }
}
