package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.secretOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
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
          ~/data                          |                               | write the full path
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
          data                            | MINIO_IDENTITY_LDAP_SERVER_ADDR=dc | USER_DN_SEARCH_BASE_DN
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
  void defaultsOfMinioImageCountOnlyIfTheirFilesExist() throws Exception {
    var defaults =
        "MINIO_CONFIG_ENV_FILE=config.env MINIO_ROOT_USER_FILE=access_key"
            + " MINIO_SECRET_KEY_FILE=secret_key MINIO_KMS_SECRET_KEY_FILE=kms_master_key";
    shell("chmod 755 .");
    assertThat(launch(defaults, "data")).contains("login=" + ROOT);

    Files.writeString(work.resolve("kms_master_key"), "key");
    assertThat(launch(defaults, "data")).contains("would weaken");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          \\xef\\xbb\\xbfMINIO_ROOT_PASSWORD=new-password\\r\\n    | :new-password -
          A=b\\rexport MINIO_ROOT_PASSWORD = "new password" \\r    | :new password -
          MINIO_ROOT_PASSWORD='new #password'                      | :new #password -
          MINIO_ROOT_PASSWORD=new#pass=word                        | :new#pass=word -
          MINIO_ADDRESS=:7000 # S3                                 | --s3-port=7000
          MINIO_ADDRESS=":7000" # "S3"                             | --s3-port=7000
          KINTSUGI_TLS=on                                          | ignored: KINTSUGI_TLS
          MINIO_KMS_AUTO_ENCRYPTION = on                           | would weaken
          MINIO_ROOT_PASSWORD=new-password # changed               | move the comment
          MINIO_ROOT_PASSWORD="new-password                        | does not end with the quote
          MINIO_ROOT_PASSWORD=\\xe2\\x80\\x9cnew-password          | curly quote
          \\n# a\\nMINIO_ROOT_PASSWORD: new-password               | Line 3 of env
          MINIO_ROOT_PASSWORD=new-passw\\xf6rd                     | save it as UTF-8
          """)
  void eachLineOfTheEnvironmentFileTakesEffectOrIsNamed(String content, String expected)
      throws Exception {
    Files.writeString(work.resolve("escaped"), content);
    shell("chmod 755 . && printf %b \"$(cat escaped)\" > env");
    assertThat(launch("MINIO_CONFIG_ENV_FILE=env", "data").replace("serve-volumes", "-"))
        .contains(expected);
  }

  @Test
  void newStoreInsideADriveOfMinioIsRefused() throws Exception {
    Files.createDirectories(work.resolve("drive/.minio.sys"));

    var result = runServer("data drive/kintsugi", "A=");

    assertThat(result.exitCode()).isOne();
    assertThat(result.output()).contains("inside the MinIO drive", "inside-minio-drive");
    assertThat(work.resolve("drive/kintsugi/kintsugi_store/disk-2")).doesNotExist();
    assertThat(work.resolve("data/kintsugi_store/node")).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ../closed/private.key x             | MINIO_ROOT_PASSWORD_FILE=own/x         | own
          ../closed x                         | MINIO_ROOT_USER_FILE=own/x/private.key | own
          ../closed/private.key x             | MINIO_CONFIG_ENV_FILE=own/x            | own
          ../closed x                         | MINIO_CERTS_DIR=own/x                  | own
          ../closed/{public.crt,private.key} . | MINIO_CERTS_DIR=own                   | own
          ../closed x                         | A=                                     | own/x
          """)
  void rootFollowsNoLinkThatTheNodesUserCouldHaveMade(String link, String variable, String volume)
      throws Exception {
    prepareAsRoot("cd own && ln -s " + link);

    assertThat(launch(variable, volume)).contains("through a link").doesNotContain("uid=");
  }

  @Test
  void rootFollowsItsOwnLinksAndReadsFilesOfTheNodesUser() throws Exception {
    prepareAsRoot("ln -s closed/private.key link; ln -s closed certs; echo ann > own/user");

    assertThat(
            launch("MINIO_ROOT_PASSWORD_FILE=link MINIO_ROOT_USER_FILE=own/user", "-S certs own"))
        .contains("uid=4242 login=ann:secret-of-root ");
    assertThat(work.resolve("own/kintsugi_store/private.key")).hasContent("secret-of-root");
  }

  @Test
  void renamedDirectoryOfRootDoesNotStartTheNodeAsRoot() throws Exception {
    prepareAsRoot("mkdir -m 700 own/lost+found; mv own/lost+found own/kintsugi_store");

    assertThat(launch("", "own")).contains("User 4242:4242 cannot write").doesNotContain("uid=");
    assertThat(launch("", "closed")).contains("uid=0 ");
  }

  @Test
  void rootPassesOnARenewedCertificateThatOnlyItCanRead() throws Exception {
    prepareAsRoot("mkfifo -m 666 running");
    var copy = work.resolve("own/kintsugi_store/public.crt");
    var launched = new FutureTask<>(() -> launch("WAIT_FOR=$PWD/running", "-S closed own"));
    Thread.ofPlatform().start(launched);

    try {
      await().untilAsserted(() -> assertThat(copy).hasContent("secret-of-root"));
      shell("echo renewed > closed/public.crt");
      await().untilAsserted(() -> assertThat(copy).hasContent("renewed"));
    } finally {
      shell("timeout 10 tee running </dev/null");
    }
    assertThat(launched.get()).contains("--watch");
  }

  /// The directory `own` belongs to the node's user, who cannot enter `closed`.
  private void prepareAsRoot(String script) throws Exception {
    assumeTrue(shell("id -u").strip().equals("0"), "needs root");
    shell(
        """
        chmod 755 . && install -d -m 770 -o 4242 -g 4242 own && mkdir -m 700 closed
        echo secret-of-root | tee closed/public.crt > closed/private.key
        """
            + script);
  }

  /// Runs the script with a node that only prints how it was started, and a user `kintsugi`.
  private String launch(String variables, String arguments) throws Exception {
    var script =
        """
        mkdir -p bin && printf '#!/bin/bash\\necho "uid=$UID login=$KINTSUGI_ADMIN_LOGIN $*"; cat ${WAIT_FOR:-}' > bin/kintsugi
        chmod 755 bin bin/kintsugi
        id() { echo 4242; }
        export %s %s
        home=$PWD && . '%s'
        run_minio_server %s
        """
            .formatted(
                String.join(" ", CREDENTIALS),
                variables,
                Path.of("bin/minio.sh").toAbsolutePath(),
                arguments);
    return new CommandRunner(work).run("bash", "-euo", "pipefail", "-c", script).output();
  }

  private String shell(String script) throws Exception {
    return new CommandRunner(work).runChecked("bash", "-ec", script);
  }

  private CommandRunner.Result runServer(String arguments, String variable) throws Exception {
    var command = new ArrayList<>(List.of("env", "KINTSUGI_NO_BUILD=1"));
    command.addAll(CREDENTIALS);
    command.addAll(
        List.of(variable, Path.of("bin/kintsugi").toAbsolutePath().toString(), "server"));
    command.addAll(List.of(arguments.split(" ", -1)));
    return new CommandRunner(work).run(command.toArray(String[]::new));
  }

  private String refusal(String arguments, String variable) throws Exception {
    var result = runServer(arguments, variable);
    assertThat(result.exitCode()).as(result.output()).isEqualTo(2);
    assertThat(result.output()).hasLineCount(1).doesNotContain(". ");
    return result.output();
  }

  @Test
  @Tag("long")
  void storeLivesInItsVolumesAndSurvivesTheLossOfTheFirstAfterARotation() throws Exception {
    Files.createDirectories(work.resolve("data1/from-mkdir"));
    var secrets = Files.createDirectory(work.resolve("secrets"));
    var secret = Files.writeString(secrets.resolve("root"), secretOf(ROOT) + "\n");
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
      assertThat(status(node.s3Url() + "/private")).isEqualTo("403");
      assertThat(status(node.s3Url() + "/no-such-bucket")).isEqualTo("403");
      assertThat(status(node.s3Url() + "/no-such-bucket/page")).isEqualTo("403");
      assertThat(status(node.httpUrl() + "/api/v1/buckets")).isEqualTo("401");
      assertThat(status(node.s3Url() + "/site/new", "-XPUT", "-dx")).isEqualTo("403");
      assertThat(status(node.s3Url() + "/inbox/new", "-XPUT", "-dx")).isEqualTo("200");
      assertThat(status(node.s3Url() + "/inbox/new")).isEqualTo("403");
      assertThat(signIn(node, ROOT, "another-password")).isEqualTo("401");
      assertThat(signIn(node, "admin", secretOf(ROOT))).isEqualTo("401");
      try (var browser = new HeadlessBrowser(work)) {
        browser.driver().get(node.httpUrl());
        browser.type("[name=user]", ROOT);
        browser.type("[name=password]", secretOf(ROOT) + "\n");
        browser.awaitText("body", "single point of failure");
      }
      RunningMinio.administer(work, node.s3Url(), "mc anonymous set private s/site");
      assertThat(node.outputLines())
          .contains("ignored: MINIO_UPDATE")
          .noneMatch(line -> line.contains("secret-key") || line.contains("KINTSUGI_TOKEN="));
      assertThat(addFileOrigin(node, secrets)).contains("holds secrets");
      assertThat(addFileOrigin(node, work.resolve("data2"))).contains("CONFLICT");
      assertRootSecretEndsNoRetention(node, s3);
      assertThat(cli(node, "cluster-key", "rotate").code()).isZero();
      var newKey = work.resolve("data2/kintsugi_store/cluster.key.new");
      assertThat(cli(node, "cluster-key", "confirm", newKey.toString()).code()).isZero();
      assertThat(newKey).doesNotExist();
      node.terminate();
    }

    Files.move(work.resolve("data1"), work.resolve("lost"));
    assertEachVolumeNeedsTheRootPassword();
    var refused = runServer("data1 data3 data2", "MINIO_ROOT_PASSWORD=another-password");
    assertThat(refused.output()).contains("MINIO_ROOT_PASSWORD_OLD");
    assertThat(work.resolve("data1")).doesNotExist();

    // The root user's new password is the secret of another name.
    var changed =
        List.of(
            "MINIO_ROOT_USER=renamed",
            "MINIO_ROOT_PASSWORD=" + secretOf("renamed"),
            "MINIO_ROOT_PASSWORD_OLD_FILE=" + secret);
    var token = "Authorization: Bearer renamed:" + secretOf("renamed");
    try (var node = start(changed, "data1", "data3", "data2");
        var s3 = RunningMinio.connect(node.s3Url(), "renamed")) {
      assertThat(extract(Map.of("MINIO_ROOT_PASSWORD", secretOf(ROOT))).err())
          .contains("does not open");
      assertThat(node.outputLines()).noneMatch(line -> line.contains("Start the node with"));
      assertThat(s3.get("from-mkdir", "large")).isEqualTo(body);
      assertThat(status(node.s3Url() + "/site/page")).isEqualTo("403");
      var replace = node.httpUrl() + "/api/v1/origins/disk-1/replace";
      assertThat(status(replace, "-XPOST", "-H", token)).startsWith("20");
      assertThat(status(node.httpUrl() + "/api/v1/origins/disk-4", "-H", token)).isEqualTo("404");
    }
  }

  private String addFileOrigin(RunningNode node, Path directory) throws Exception {
    return new CommandRunner(work)
        .runChecked(
            "curl",
            "-s",
            node.httpUrl() + "/api/v1/origins",
            "-HAuthorization: Bearer " + ROOT + ":" + secretOf(ROOT),
            "-HContent-Type: application/json",
            "-d{\"id\": \"f\", \"kind\": \"local\", \"role\": \"files\", \"path\": \"%s\"}"
                .formatted(directory));
  }

  private void assertRootSecretEndsNoRetention(RunningNode node, NodeS3Client s3) {
    assertThat(cli(node, "buckets", "set", "private", "--soft-delete", "7d").code()).isZero();
    assertThat(cli(node, "buckets", "set", "private", "--soft-delete", "8d").code()).isZero();
    s3.put("private", "page", new byte[1]);
    var minted = cli(node, "tokens", "add", "--user", "admin").out().strip();
    var dataDir = work.resolve("data1/kintsugi_store/node").toString();
    for (var token : List.of(ROOT + ":" + secretOf(ROOT), minted)) {
      for (var command :
          List.of(
              "buckets purge private --confirm-purge",
              "buckets set private --soft-delete off --confirm-purge",
              "buckets set private --layout 1+0 --confirm-lower-protection",
              "origins remove disk-3 --force")) {
        assertThat(cliWith(token, node, command.split(" ", -1)).err())
            .contains("kintsugi tokens host " + dataDir);
      }
    }

    var host = CliResult.run(Map.of(), "tokens", "host", dataDir).out().strip();
    var purge = cliWith(host, node, "buckets", "purge", "private", "--confirm-purge");
    assertThat(purge.code()).as(purge.err()).isZero();
    assertThat(cliWith(host, node, "buckets", "set", "private", "--soft-delete", "1d").code())
        .isZero();
  }

  private void assertEachVolumeNeedsTheRootPassword() throws Exception {
    var file = work.resolve("lost/kintsugi_store/node/cluster.key").toString();
    var password = Map.of("MINIO_ROOT_PASSWORD", secretOf(ROOT));
    var key = CliResult.run(password, "cluster-key", "decrypt", file).out().strip();
    assertThat(key).matches("\\p{XDigit}{64}");
    var digest = Digests.sha256Hex(ROOT + ":" + secretOf(ROOT));
    var search =
        "grep -rlF -e %s -e %s -e %s lost data2 data3 || true"
            .formatted(key, secretOf(ROOT), digest);
    assertThat(shell(search)).isEmpty();
    assertThat(extract(Map.of()).err()).contains("encrypted with the root password");

    var extracted =
        extract(Map.of("MINIO_ROOT_PASSWORD_FILE", work.resolve("secrets/root").toString()));
    assertThat(work.resolve("out/from-mkdir/large")).as(extracted.err()).exists();
  }

  private CliResult extract(Map<String, String> variables) {
    return CliResult.run(
        variables,
        "extract",
        work.resolve("data2").toString(),
        work.resolve("data3/kintsugi_store/disk-3").toString(),
        "--key-file=" + work.resolve("data3/kintsugi_store/cluster.key"),
        "--to=" + work.resolve("out"));
  }

  @Test
  @Tag("long")
  void restartByMcServesTheRenewedCertificateOrIsRefused() throws Exception {
    var issue =
        """
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=%s \
          -keyout certs/private.key -out certs/public.crt
        """;
    shell("mkdir certs; " + issue.formatted("first"));
    var secret = Files.writeString(work.resolve("secret"), secretOf(ROOT));
    var variables = List.of("MINIO_ROOT_USER=" + ROOT, "MINIO_ROOT_PASSWORD_FILE=" + secret);
    var restart = "mc --insecure --json admin service restart s";
    try (var node = start(variables, "--certs-dir", "certs", "data")) {
      var served = "curl -skv %s/minio/health/live".formatted(node.s3Url());
      shell(issue.formatted("second"));
      assertThat(RunningMinio.administer(work, node.s3Url(), restart + "; " + served))
          .containsPattern("CN ?= ?second");

      shell(issue.formatted("third"));
      await().until(() -> shell(served).contains("third"));

      Files.createDirectories(work.resolve("drive/.minio.sys"));
      var origin = "[[origins]]\nid = 'new'\npath = '%s/drive/new'\n".formatted(work);
      var config = Files.writeString(work.resolve("kintsugi.toml"), origin);
      assertThat(RunningMinio.shell(work, node.s3Url(), ROOT, restart).output())
          .contains("inside the MinIO drive");
      Files.delete(config);

      Files.writeString(secret, "another-password");
      var refused = RunningMinio.shell(work, node.s3Url(), ROOT, restart);
      assertThat(refused.exitCode()).isNotZero();
      assertThat(refused.output()).contains("Only a restart", secret.toString());
    }
  }

  private static CliResult cli(RunningNode node, String... arguments) {
    return cliWith(ROOT + ":" + secretOf(ROOT), node, arguments);
  }

  private static CliResult cliWith(String token, RunningNode node, String... arguments) {
    return CliResult.run(
        Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", token), arguments);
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
