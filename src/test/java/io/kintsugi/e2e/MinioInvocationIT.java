package io.kintsugi.e2e;

import static io.kintsugi.e2e.RunningMinio.ROOT;
import static io.kintsugi.e2e.RunningMinio.secretOf;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests `kintsugi server`, which takes MinIO's command line. `src/test/release/minio` runs it in
/// the image.
@ExtendWith(NodeLogs.class)
class MinioInvocationIT {
  private static final List<String> CREDENTIALS =
      List.of("MINIO_ROOT_USER=" + ROOT, "MINIO_ROOT_PASSWORD=" + secretOf(ROOT));

  @TempDir private Path work;

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          http://minio{1...4}/data{1...2} |                               | run-a-cluster.md
          data                            | MINIO_DISTRIBUTED_MODE_ENABLED=yes | run-a-cluster.md
          data{1..4}                      |                               | three dots
          data data                       |                               | twice
          --address :9000                 |                               | Name a directory
          data --address 9000             |                               | write :9000
          data --address                  |                               | needs a value
          data --console-address nas:9001 |                               | another host
          data --sftp=address=:8022       |                               | rclone serve
          data --unknown                  |                               | --unknown
          data                            | MINIO_ROOT_PASSWORD=          | no default password
          data                            | MINIO_ROOT_PASSWORD=short     | at least 8
          data                            | MINIO_ROOT_USER_FILE=absent   | MINIO_ROOT_USER_FILE
          data                            | MINIO_CONFIG_ENV_FILE=absent  | cannot be read
          data                            | MINIO_DEFAULT_BUCKETS=abc:all | NAME:download
          data --certs-dir none           | MINIO_SCHEME=https            | private.key
          data                            | MINIO_KMS_SECRET_KEY=k:secret-key | MINIO_KMS_SECRET_KEY would weaken
          data                            | MINIO_KMS_AUTO_ENCRYPTION=on  | mc encrypt set
          data                            | MINIO_API_ROOT_ACCESS=disable | would weaken
          data                            | MINIO_STS_DURATION=1h         | would weaken
          data                            | MINIO_POLICY_PLUGIN_URL=http://opa | would weaken
          data                            | MINIO_AUDIT_WEBHOOK_ENABLE_A=on | would weaken
          """)
  void badInputEndsWithOneSentenceAndWritesNothing(String arguments, String variable, String advice)
      throws Exception {
    assertThat(refusal(arguments, variable == null ? "A=" : variable))
        .contains(advice)
        .doesNotContain("secret-key");
    assertThat(work.resolve("data")).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource({
    ".minio.sys/format.json",
    "photos/cat.jpg/xl.meta",
    "photos/cat.jpg",
    "a/.minio.sys/x"
  })
  void volumeWithOtherDataIsNeitherServedNorChanged(String name) throws Exception {
    var file = work.resolve("data2").resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "theirs");

    assertThat(refusal("data{1...2}", "A=")).contains("data2", "move-on-one-machine.md");
    assertThat(work.resolve("data1")).doesNotExist();
    assertThat(work.resolve("data2").toFile().list()).hasSize(1);
  }

  @Test
  void volumesOfTwoStoresAreRefusedBeforeAKeyIsCopied() throws Exception {
    for (var number : List.of("1", "2")) {
      var disk = Files.createDirectories(work.resolve("data" + number + "/kintsugi_store/disk-1"));
      Files.writeString(
          disk.resolve("kintsugi-origin.json"), "{\"cluster_id\":\"" + number + "\"}");
      Files.writeString(disk.resolveSibling("cluster.key"), number.repeat(64));
    }

    assertThat(refusal("data1 data2", "A=")).contains("different stores");
    assertThat(work.resolve("data2/kintsugi_store/cluster.key")).hasContent("2".repeat(64));
  }

  private String refusal(String arguments, String variable) throws Exception {
    var command = new ArrayList<>(List.of("env", "KINTSUGI_NO_BUILD=1"));
    command.addAll(CREDENTIALS);
    command.addAll(
        List.of(variable, Path.of("bin/kintsugi").toAbsolutePath().toString(), "server"));
    command.addAll(List.of(arguments.split(" ", -1)));
    var result = new CommandRunner(work).run(command.toArray(String[]::new));
    assertThat(result.exitCode()).as(result.output()).isEqualTo(2);
    assertThat(result.output()).hasLineCount(1).doesNotContain(". ");
    return result.output();
  }

  @Test
  void storeLivesInItsVolumesAndSurvivesTheLossOfTheFirst() throws Exception {
    Files.createDirectories(work.resolve("data1/from-mkdir"));
    var secret = Files.writeString(work.resolve("secret"), secretOf(ROOT) + "\n");
    var variables =
        List.of(
            "MINIO_ROOT_USER=" + ROOT,
            "MINIO_ROOT_PASSWORD_FILE=" + secret,
            "MINIO_DEFAULT_BUCKETS=private, site:download;inbox:upload",
            "MINIO_STS_DURATION=24h",
            "MINIO_UPDATE=off");
    var body = NodeS3Client.randomBytes(1, 1 << 20);
    try (var node = start(variables, "data{1...3}");
        var s3 = RunningMinio.connect(node.s3Url(), ROOT)) {
      s3.put("from-mkdir", "large", body);
      s3.put("site", "page", body);
      s3.put("private", "page", body);

      assertThat(status(node.s3Url() + "/site/page")).isEqualTo("200");
      assertThat(status(node.s3Url() + "/private/page")).isEqualTo("403");
      assertThat(status(node.s3Url() + "/site/new", "-XPUT", "-dx")).isEqualTo("403");
      assertThat(status(node.s3Url() + "/inbox/new", "-XPUT", "-dx")).isEqualTo("200");
      assertThat(status(node.s3Url() + "/inbox/new")).isEqualTo("403");
      assertThat(signIn(node, ROOT, "another-password")).isEqualTo("401");
      assertThat(signIn(node, "admin", secretOf(ROOT))).isEqualTo("401");
      try (var browser = new HeadlessBrowser(work)) {
        browser.driver().get(node.httpUrl());
        browser.type("[name=user]", ROOT);
        browser.type("[name=password]", secretOf(ROOT) + "\n");
        browser.awaitText("body", "disk-3");
      }
      RunningMinio.administer(work, node.s3Url(), "mc anonymous set private s/site");
      assertThat(node.outputLines())
          .contains("ignored: MINIO_UPDATE")
          .noneMatch(line -> line.contains("secret-key") || line.contains("KINTSUGI_TOKEN="));
      node.terminate();
    }

    Files.move(work.resolve("data1"), work.resolve("lost"));
    try (var node = start(variables, "data1", "data3", "data2");
        var s3 = RunningMinio.connect(node.s3Url(), ROOT)) {
      assertThat(s3.get("from-mkdir", "large")).isEqualTo(body);
      assertThat(status(node.s3Url() + "/site/page")).isEqualTo("403");
      var token = "Authorization: Bearer " + ROOT + ":" + secretOf(ROOT);
      var replace = node.httpUrl() + "/api/v1/origins/disk-1/replace";
      assertThat(status(replace, "-XPOST", "-H", token)).startsWith("20");
      assertThat(status(node.httpUrl() + "/api/v1/origins/disk-4", "-H", token)).isEqualTo("404");
    }
  }

  private RunningNode start(List<String> variables, String... volumes) {
    var arguments = new ArrayList<>(List.of("--address", "127.0.0.1:0"));
    arguments.addAll(List.of(volumes));
    return RunningNode.startLikeMinio(work, variables, arguments.toArray(String[]::new));
  }

  private String signIn(RunningNode node, String user, String password) throws Exception {
    return status(
        node.httpUrl() + "/api/v1/login/password",
        "-HOrigin: " + node.httpUrl(),
        "-HContent-Type: application/json",
        "-d{\"user\": \"%s\", \"password\": \"%s\"}".formatted(user, password));
  }

  private String status(String url, String... options) throws Exception {
    var command = new ArrayList<>(List.of("curl", "-so/dev/null", "-w%{http_code}", url));
    command.addAll(List.of(options));
    return new CommandRunner(work).runChecked(command.toArray(String[]::new));
  }
}
