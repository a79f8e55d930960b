package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.connect;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import software.amazon.awssdk.core.sync.RequestBody;

/// Runs MinIO's own `mc` against a node that has taken MinIO's place.
@ExtendWith(NodeLogs.class)
class MinioAdminIT {
  @TempDir private static Path work;
  private static RunningNode node;

  @BeforeAll
  static void start() throws Exception {
    node = RunningMinio.startReplacement(work.resolve("node"), 0);
    mc("curl -fsS $MINIO_URL/minio/health/live; sh $INIT");
  }

  @AfterAll
  static void stop() {
    node.close();
    assertThat(node.outputLines()).noneMatch(line -> line.contains("-secret-key"));
  }

  private static String mc(String script) throws Exception {
    return RunningMinio.administer(work, node.s3Url(), script);
  }

  private static String refusal(String user, String script) throws Exception {
    var result = RunningMinio.shell(work, node.s3Url(), user, script);
    assertThat(result.exitCode()).as("%s: %s", script, result).isNotZero();
    return result.output();
  }

  private static void awaitUpload(String user, String path, boolean allowed) {
    await()
        .atMost(Duration.ofSeconds(20))
        .until(() ->
            allowed
                == (RunningMinio.shell(work, node.s3Url(), user, "mc cp $INIT s/" + path).exitCode()
                    == 0));
  }

  @Test
  void initScriptCanRunAgainAndReadsBackWhatItHasSet() throws Exception {
    mc("sh $INIT");

    awaitUpload("app", "uploads/a", true);
    awaitUpload("app", "public/a", false);
    assertThat(RunningMinio.shell(work, node.s3Url(), "app", "mc ls s/uploads").exitCode())
        .isZero();
    assertThat(mc("mc quota info s/uploads")).contains("10 GiB");
    assertThat(mc("mc admin policy info s uploads")).contains("[\"arn:aws:s3:::uploads/*\"]");
    assertThat(mc("mc admin policy list s; mc admin user list s"))
        .contains("readwrite")
        .containsPattern("enabled +app +uploads");
    assertThat(mc("mc admin info s")).contains("3 drives online", "Kintsugi");
    assertThat(RunningMinio.cli(node, "system audit").out())
        .contains("setUserSecret", "createUser", "accessKey=app", "policies=[\"uploads\"]")
        .doesNotContain("-secret-key");
  }

  /// Has the commands of the jobs in MinIO's and Bitnami's charts, which run after each upgrade.
  @Test
  @Tag("long")
  void jobsOfTheHelmChartsRunToTheirEndTwice() throws Exception {
    Files.writeString(
        work.resolve("expiry.json"),
        """
        {"Rules": [{"ID": "week", "Status": "Enabled", "Expiration": {"Days": 7},
          "NoncurrentVersionExpiration": {"NoncurrentDays": 3}, "Filter": {"Prefix": "tmp"}}]}
        """);
    var job =
        """
        mc alias set job $MINIO_URL $MINIO_ROOT_USER $MINIO_ROOT_PASSWORD
        mc admin config set job region name=us-east-1
        mc admin service restart job --wait --json
        printf 'console\\nconsole-secret-key\\n' | mc admin user add job
        mc admin policy attach job consoleAdmin --user=console
        mc admin user svcacct info job console-svc ||
          mc admin user svcacct add --access-key console-svc --secret-key console-svc-secret-key job console
        mc admin group add job operators console
        mc admin policy attach job diagnostics --group=operators
        mc mb job/charted --ignore-existing --region=us-east-1 --with-lock
        mc ilm import job/charted <expiry.json
        mc quota set job/charted --size 10GiB
        mc tag set job/charted 'owner=chart'
        mc anonymous set none job/charted
        """;

    assertThat(mc(job + job))
        .contains("consoleAdmin (Its admin: actions were left out", "diagnostics (Its admin:")
        .doesNotContain("Please restart");
    awaitUpload("console-svc", "public/c", true);
    assertThat(mc("mc admin user info s console")).contains("PolicyName: consoleAdmin\n");
    assertThat(refusal("console", "mc admin user list s")).contains("not even consoleAdmin");
    assertThat(refusal("console", "mc admin service restart s --json")).contains("Access denied");
  }

  @Test
  void restartAppliesTheConfigurationFileOrIsRefused() throws Exception {
    var file = node.data().resolve("kintsugi.toml");
    var restart = "mc admin service restart s --json";
    var reloadable = "[gc]\ngrace = '7m'\n";
    try {
      Files.writeString(file, reloadable + "[server]\ntrusted_proxies = ['10.0.0.1']\n");
      assertThat(refusal(ROOT, restart)).contains("Only a restart", "server.trusted_proxies");
      Files.writeString(file, "[gc]\ngrace = 'soon'\n");
      assertThat(refusal(ROOT, restart)).contains("not 'soon'");
      Files.writeString(file, reloadable);
      mc(restart + " --dry-run");
      assertThat(node.outputLines()).noneMatch(line -> line.contains("gc.grace]"));

      mc(restart);
      await().until(() -> node.outputLines().stream().anyMatch(line -> line.contains("gc.grace]")));
    } finally {
      Files.delete(file);
    }
  }

  @Test
  void fifoQuotaOfOlderClientsIsRefused() throws Exception {
    var request =
        """
        body='{"quota": 1, "quotatype": "fifo"}'
        curl -s -X PUT -d "$body" --aws-sigv4 aws:amz:us-east-1:s3 -u "$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD" \
          -H 'Content-Type: application/json' -H "x-amz-content-sha256: $(printf %s "$body" | sha256sum | cut -c-64)" \
          "$MINIO_URL/minio/admin/v3/set-bucket-quota?bucket=uploads"
        """;

    assertThat(mc(request)).contains("Only a hard limit");
  }

  @Test
  void aliasSetOfTheImageChecksTheKeys() throws Exception {
    var scripts = Files.createDirectories(work.resolve("image/deploy/container"));
    Files.writeString(scripts.resolve("ports.sh"), "s3_url() { echo \"$MINIO_URL\"; }");
    var set =
        "KINTSUGI_HOME=image bash '%s' alias set --api S3v4 local $MINIO_URL "
            .formatted(Path.of("deploy/container/mc").toAbsolutePath());
    mc("mc admin user add s quoted 'a\"b\\c :d-secret-key'");

    mc(set + "$MINIO_ROOT_USER $MINIO_ROOT_PASSWORD");
    mc("printf '%s\\n' quoted 'a\"b\\c :d-secret-key' | " + set);
    assertThat(refusal(ROOT, set + "$MINIO_ROOT_USER wrong-secret-key"))
        .contains("SignatureDoesNotMatch")
        .doesNotContain("-secret-key");
    assertThat(refusal(ROOT, set + "nobody $MINIO_ROOT_PASSWORD")).contains("InvalidAccessKeyId");
    refusal(ROOT, set + "'' $MINIO_ROOT_PASSWORD");
    mc("mc admin user remove s quoted");
  }

  @Test
  void policyWithAdminActionsGivesOnlyItsS3RightsAndSaysSo() throws Exception {
    Files.writeString(
        work.resolve("ops.json"),
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["admin:*", "kms:*"]},
          {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:*"], "Resource": ["arn:aws:s3:::uploads/*"]}]}
        """);
    mc("mc admin policy create s ops ops.json; mc admin user add s olga olga-secret-key");

    assertThat(mc("mc admin policy attach s ops diagnostics --user olga"))
        .contains("ops (Its admin: actions were left out", "kms: actions");
    assertThat(mc("mc admin policy info s ops")).contains("were left out");
    awaitUpload("olga", "uploads/o", true);
    awaitUpload("olga", "public/o", false);
    assertThat(refusal("olga", "mc admin user list s")).contains("Access denied");
  }

  @Test
  @Tag("long")
  void webhookOfAnInitScriptReceivesEvents() throws Exception {
    try (var receiver = new WebhookReceiver()) {
      var set = "mc admin config set s notify_webhook:hook ";
      var settings =
          "endpoint=%s/path-secret-key?a=b auth_token='Basic hook-secret-key' queue_dir=/tmp/q queue_limit=\\\"50\\\""
              .formatted(receiver.url());
      mc(
          """
          %1$s; %1$s; mc admin service restart s --json; mc mb s/hooked
          for run in 1 2; do mc event add -p s/hooked arn:minio:sqs::hook:webhook --event put,delete; done
          mc cp $INIT s/hooked/a
          """
              .formatted(set + settings));

      await().atMost(Duration.ofSeconds(30)).until(() -> !receiver.requests.isEmpty());
      var request = receiver.requests.getFirst();
      assertThat(request.json().getString("Key")).isEqualTo("hooked/a");
      assertThat(request.uri()).isEqualTo("/path-secret-key?a=b");
      assertThat(request.headers().getFirst("Authorization")).isEqualTo("Basic hook-secret-key");
      assertThat(mc("mc event ls s/hooked")).containsOnlyOnce("hook:webhook");
      assertThat(mc("mc admin config get s notify_webhook; mc admin info s --json"))
          .contains("hook enable=on endpoint=" + receiver.url() + " queue_limit=50")
          .contains("arn:minio:sqs::hook:webhook");

      assertThat(refusal("app", set + settings)).contains("Access denied");
      assertThat(refusal(ROOT, set + "endpoint=http://169.254.169.254/")).contains("link-local");
      assertThat(refusal(ROOT, set + "endpoint=http://thief.test/")).contains("given again");
      assertThat(refusal(ROOT, set + "client_cert=/c.pem")).contains("takes only");
      var reset = "mc admin config reset s notify_webhook:hook";
      assertThat(refusal(ROOT, reset)).contains("rules of hooked");
      mc("mc event rm s/hooked --force; " + reset);
      assertThat(cli("buckets notifications")).doesNotContain(receiver.url());
      assertThat(cli("system audit"))
          .contains("set-config-kv notify_webhook:hook", "deleteNotificationTarget")
          .doesNotContain("-secret-key");
    }
  }

  @Test
  void prometheusPathsOfMinioSayWhereTheMetricsAre() throws Exception {
    var advice = "at /metrics on port " + URI.create(node.httpUrl()).getPort();
    for (var url : List.of(node.s3Url(), node.httpUrl())) {
      for (var path : List.of("v2/metrics/cluster", "metrics/v3?list", "prometheus/metrics")) {
        var curl = "curl -s '%s/minio/%s'".formatted(url, path);
        assertThat(mc(curl)).contains(advice);
        assertThat(mc(curl + " -H 'Authorization: Bearer jwt'")).contains(advice);
      }
    }
  }

  @Test
  void groupGivesItsPolicyToUsersUnderTheirOwnNames() throws Exception {
    mc(
        "mc admin user add s Bob Bob-secret-key; mc admin group add s staff Bob; mc admin policy attach s uploads --group staff");
    awaitUpload("Bob", "uploads/b", true);
    assertThat(mc("mc admin group info s staff; mc admin policy entities s --user Bob"))
        .contains("Members: Bob", "Effective Policies");
    assertThat(refusal(ROOT, "mc admin user add s bob other-secret-key"))
        .contains("Choose another name");
    assertThat(refusal(ROOT, "mc admin group remove s staff")).contains("not empty");

    mc("mc admin user disable s Bob");
    awaitUpload("Bob", "uploads/b", false);
    mc("mc admin user enable s Bob; mc admin group disable s staff");
    assertThat(mc("mc admin user info s Bob; mc admin group info s staff"))
        .contains("Status: enabled", "Status: disabled");
    mc(
        "mc admin policy detach s uploads --group staff; mc admin group remove s staff Bob; mc admin group remove s staff");
    assertThat(mc("mc admin group list s")).doesNotContain("staff");
    assertThat(cli("system audit"))
        .contains("disableUser", "enableUser", "disableGroup", "changeGroupRights", "removeGroup");
  }

  @Test
  void nameOfARemovedUserIsFreeOnlyIfNothingNamesIt() throws Exception {
    mc(
        "mc admin user add s carol first-secret-key; mc admin user remove s carol; mc admin user add s carol carol-secret-key");
    try (var root = connect(node.s3Url(), ROOT)) {
      root.client()
          .putObject(
              r -> r.bucket("public").key("shared").grantRead("id=carol"), RequestBody.empty());
      mc("mc admin user remove s carol");

      assertThat(refusal(ROOT, "mc admin user add s carol carol-secret-key"))
          .contains("the ACL of object shared");

      mc("mc admin user add s uma uma-secret-key");
      root.client().createMultipartUpload(r -> r.bucket("public").key("open").grantRead("id=uma"));
      mc("mc admin user remove s uma");
      assertThat(refusal(ROOT, "mc admin user add s uma uma-secret-key")).contains("open upload");

      var policy =
          """
          {"Statement": [{"Effect": "Allow", "Principal": {"AWS": "vera"}, "Action": "s3:GetObject",
                          "Resource": "arn:aws:s3:::former/*"}]}
          """;
      root.createBucket("former");
      cli("buckets set former --soft-delete 7d");
      mc("mc admin user add s vera vera-secret-key");
      root.client().putBucketPolicy(r -> r.bucket("former").policy(policy));
      root.put("former", "k", new byte[1]);
      mc("mc rb --force s/former; mc admin user remove s vera");
      assertThat(refusal(ROOT, "mc admin user add s vera vera-secret-key"))
          .contains("deleted bucket former");
    }
  }

  @Test
  void serviceAccountHasItsParentsRightsWithinItsPolicy() throws Exception {
    Files.writeString(
        work.resolve("logs.json"),
        """
        {"Version": "2012-10-17", "Statement": [
          {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::uploads", "arn:aws:s3:::uploads/logs/*"]}]}
        """);
    mc(
        "mc admin user svcacct add s app --access-key logger --secret-key first-secret-key --policy logs.json --name log --description nightly;"
            + " mc admin accesskey edit s logger --secret-key logger-secret-key;"
            + " mc admin accesskey create s --access-key rooted --secret-key rooted-secret-key");

    awaitUpload("logger", "uploads/logs/a", true);
    awaitUpload("logger", "uploads/other", false);
    awaitUpload("rooted", "public/a", true);
    assertThat(mc("mc admin accesskey info s logger; mc admin accesskey list s"))
        .contains("nightly", "embedded", "rooted");
    mc("mc admin user svcacct disable s logger");
    awaitUpload("logger", "uploads/logs/a", false);
    assertThat(cli("system audit")).contains("disableS3Key");
    assertThat(cli("keys list --user app")).containsPattern("logger .* uploads\\S* +disabled");
    assertThat(mc("mc admin user svcacct remove s logger; mc admin user svcacct list s app"))
        .doesNotContain("| no-expiry");
    assertThat(refusal("rooted", "mc admin user add s mallory mallory-secret-key"))
        .contains("Access denied");
  }

  @Test
  void traceShowsRequestsWithTheirReasonsAndWaits() throws Exception {
    var script =
        """
        timeout 60 mc admin trace -v s >trace.txt & viewer=$!
        until grep -q s3.GetObject trace.txt; do kill -0 $viewer; curl -s $MINIO_URL/uploads/seen >/dev/null; sleep 0.2; done
        mc cp -q $INIT s/uploads/traced
        until grep -q s3.PutObject trace.txt; do kill -0 $viewer; sleep 0.2; done
        kill $viewer; cat trace.txt
        """;
    assertThat(mc(script))
        .contains(
            "GET /uploads/seen", "403 Forbidden", "requires the grant read", "200 OK", "catalog=");
    // For this call, mc discards the body of a refusal.
    assertThat(refusal("app", "timeout 20 mc admin trace s")).contains("Unable to listen");
    assertThat(RunningMinio.cli(node, "trace --recent user=app operation=listRequests").out())
        .contains("403 listRequests", "may administer");
    assertThat(RunningMinio.cli(node, "trace --recent --errors object=seen").out())
        .contains("403 GetObject", "uploads/seen", "requires the grant read");
    assertThat(RunningMinio.cli(node, "trace colour=red").err()).contains("min_duration");
  }

  @Test
  void refusalsSayWhy() throws Exception {
    Files.writeString(
        work.resolve("admin.json"),
        "{\"Version\": \"2012-10-17\", \"Statement\": [{\"Effect\": \"Allow\", \"Action\": [\"admin:*\"]}]}");

    assertThat(refusal(ROOT, "mc admin config get s api")).contains("not implemented");
    assertThat(refusal(ROOT, "mc admin config set s region name=eu-west-1"))
        .contains("KINTSUGI_S3_REGION");
    assertThat(refusal(ROOT, "mc admin config set s notify_kafka:1 brokers=kafka:9092"))
        .contains("use notify_webhook");
    assertThat(refusal(ROOT, "mc admin service freeze s")).contains("Stop the node");
    assertThat(refusal(ROOT, "mc admin accesskey create s --policy admin.json"))
        .contains("cannot administer");
    assertThat(refusal(ROOT, "mc admin policy attach s absent --user app"))
        .contains("does not exist");
    assertThat(refusal(ROOT, "mc quota info s/absent")).contains("bucket does not exist");
    assertThat(refusal("app", "mc admin policy attach s readwrite --user app"))
        .contains("Access denied");
    assertThat(RunningMinio.cli(node, "system audit").out()).contains("FORBIDDEN");
    assertThat(mc("curl -s $MINIO_URL/minio/admin/v3/list-users")).contains("AccessDenied");
  }

  @Test
  void temporaryKeyOfTheRootUserCannotAdminister() throws Exception {
    var curl = "curl -s --aws-sigv4 aws:amz:us-east-1:%s -u '%s:%s' ";
    var issued =
        mc(
            curl.formatted("sts", ROOT, RunningMinio.secretOf(ROOT))
                + "-d 'Action=AssumeRole&Version=2011-06-15' $MINIO_URL/");
    UnaryOperator<String> field =
        name -> issued.replaceFirst("(?s).*<" + name + ">([^<]*)<.*", "$1");
    var call =
        curl.formatted("s3", field.apply("AccessKeyId"), field.apply("SecretAccessKey"))
            + "-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' $MINIO_URL/minio/admin/v3/groups";
    var token = field.apply("SessionToken");

    assertThat(mc(call + "?X-Amz-Security-Token=" + URLEncoder.encode(token, UTF_8)))
        .contains("may administer");
    assertThat(mc(call + " -H 'x-amz-security-token: " + token + "'")).contains("may administer");
  }

  @Test
  void newSecretEndsAPasswordThatWasChosenWithTheOldOne() throws Exception {
    var login =
        "curl -s %1$s/api/v1/login/password -H 'Origin: %1$s' -H 'Content-Type: application/json' "
            .formatted(node.httpUrl());
    var body = "-d '{\"user\": \"erin\", \"password\": \"%s\"%s}'";
    mc("mc admin user add s erin leaked-secret-key");
    mc(
        login
            + "-fXPUT "
            + body.formatted("leaked-secret-key", ", \"new_password\": \"chosen by a thief\""));
    mc("mc admin user add s erin erin-secret-key");

    assertThat(mc(login + body.formatted("chosen by a thief", ""))).contains("AUTH_ERROR");
    assertThat(mc(login + body.formatted("erin-secret-key", ""))).contains("session_key");
  }

  @Test
  void rootKeyCannotBecomeAnAdministratorOfTheRestApi() throws Exception {
    mc("for u in Boss deputy thief; do mc admin user add s $u $u-secret-key; done");
    cli("users set boss --permission admin");
    cli("users groups add chiefs --member deputy --permission admin");
    cli("users groups disable chiefs");

    for (var call :
        List.of(
            "user add s Boss stolen-secret-key",
            "user add s deputy stolen-secret-key",
            "user enable s Boss",
            "user remove s Boss",
            "group add s chiefs thief",
            "group enable s chiefs")) {
      assertThat(refusal(ROOT, "mc admin " + call)).contains("permission admin");
    }
    refusal(ROOT, "mc admin accesskey edit s Boss --secret-key stolen-secret-key");
    assertThat(mc("mc admin group info s chiefs")).contains("deputy");
  }

  @Test
  void onlyAnAdministratorEndsSoftDeleteAndIsAudited() throws Exception {
    cli("buckets add guarded --soft-delete 7d");
    mc("mc rb s/guarded; mc mb s/guarded; mc cp $INIT s/guarded/a; mc quota clear s/guarded");
    mc("mc rb --force s/guarded");

    assertThat(mc("mc ls s")).doesNotContain("guarded");
    assertThat(cli("buckets list --deleted")).containsOnlyOnce("guarded").contains("7d, retains");
    mc("mc mb s/guarded; mc cp $INIT s/guarded/b; mc rm s/guarded/b");
    for (var command : List.of("buckets set guarded --soft-delete 1h", "buckets purge guarded")) {
      assertThat(RunningMinio.cli(node, command).err()).contains("--accept-risk purge");
    }
    var mistyped = "buckets purge guarded --before 2199-01-01T00:00:00Z --confirm-purge";
    assertThat(RunningMinio.cli(node, mistyped).err()).contains("in the future");
    var purged = RunningMinio.cli(node, "buckets purge guarded --confirm-purge");
    assertThat(purged.out()).contains("Purged 1 ");
    assertThat(purged.err()).contains("--deleted ");
    var id = purged.err().replaceAll("(?s).*--deleted (\\d+).*", "$1");
    assertThat(cli("buckets set guarded~" + id + " --soft-delete 30d")).contains("30d");
    cli("buckets set guarded --soft-delete off");
    cli("buckets remove guarded");
    assertThat(cli("buckets purge guarded --before 1h --confirm-purge")).contains("Purged 0 ");
    assertThat(cli("buckets purge guarded --confirm-purge")).contains("Purged 1 ");
    assertThat(cli("buckets list --deleted")).doesNotContain("guarded");
    assertThat(cli("system audit"))
        .contains("soft_delete=\"off\"", "soft_delete_change=off", "purged_versions=1", "before=");
  }

  private static String cli(String command) {
    var result = RunningMinio.cli(node, command);
    assertThat(result.code()).as("%s: %s", command, result.err()).isZero();
    return result.out();
  }

  @Test
  void uploadRunsNoAdminCall() throws Exception {
    assertThat(refusal(ROOT, "mc mb s/minio")).contains("reserved");
    try (var root = connect(node.s3Url(), ROOT)) {
      var body = "{\"group\": \"planted\", \"members\": [\"app\"]}".getBytes(UTF_8);
      assertThatThrownBy(() -> root.put("minio", "admin/v3/update-group-members", body))
          .hasMessageContaining("404");
    }
    assertThat(mc("mc admin group list s")).doesNotContain("planted");
  }

  @Test
  void wrongPortNamesTheRightOne() throws Exception {
    assertThat(RunningMinio.shell(work, node.httpUrl(), ROOT, "mc ls s").output())
        .contains(node.s3Url());
    assertThat(RunningMinio.shell(work, node.httpUrl(), ROOT, "mc admin user list s").output())
        .contains(node.s3Url());
    assertThat(mc("curl -s -H 'Accept: text/html' $MINIO_URL"))
        .contains("port " + URI.create(node.httpUrl()).getPort());
  }

  @Test
  void userSignsInWithTheSecretOfTheirKeyAndManagesOnlyTheirOwnKeys() throws Exception {
    mc("mc admin user add s Dave short-pw; mc admin policy attach s uploads --user Dave");
    try (var browser = new HeadlessBrowser(work)) {
      browser.driver().get(node.httpUrl());
      browser.type("[name=user]", "Dave");
      browser.type("[name=password]", "short-pw", Keys.ENTER);
      browser.click("My access keys");
      browser.click("Create S3 key");
      browser.click("Create");
      browser.click("mc");
      browser.assertAccessible();
      mc(
          browser.driver().findElement(By.cssSelector("#settings-mc code")).getText()
              + "\nmc cp $INIT kintsugi/uploads/d");
      var foreign =
          browser
              .driver()
              .executeAsyncScript(
                  "import('/ui/js/api.js').then((api) => api.send('DELETE', '/api/v1/session/keys/app')).catch((e) => e.status).then(arguments[0])");
      assertThat(foreign).isEqualTo(404L);
      assertThat(RunningMinio.cli(node, "system audit").out()).contains("createOwnS3Key");

      mc("mc admin user add s Dave another-secret-key");
      await()
          .atMost(Duration.ofSeconds(10))
          .until(() ->
              Long.valueOf(401)
                  .equals(
                      browser
                          .driver()
                          .executeAsyncScript(
                              "import('/ui/js/api.js').then((api) => api.send('GET', '/api/v1/session/keys')).catch((e) => e.status).then(arguments[0])")));
    }
    assertThat(RunningMinio.cli(node, "keys remove Dave").err())
        .containsPattern("s3-key +KS\\w+ +dave +disabled");
    var token =
        RunningMinio.cli(node, "--json tokens add --user app").json().path("token").asText();
    assertThat(
            mc(
                "curl -s -XPOST -H 'Authorization: Bearer "
                    + token
                    + "' "
                    + node.httpUrl()
                    + "/api/v1/session/keys"))
        .contains("FORBIDDEN");
  }
}
