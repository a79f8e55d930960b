package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.secretOf;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.group;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.passwordOf;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.person;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.access.ldap.ExternalOpenLdap;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Moves from a real MinIO that uses OpenLDAP to `kintsugi server` with the same variables.
@Tag("long")
@ExtendWith(NodeLogs.class)
class MinioLdapIT {
  private static final Pattern TABLE_ENTRY = Pattern.compile("has: \"([^\"]+)\" = \"([^\"]+)\"");
  private static final String DENY_DELETES =
      """
      {"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::shared/*"}]}
      """;

  @TempDir private Path work;

  @Test
  void peopleGetTheirPoliciesOfMinioOnceTheReportedEntriesAreInTheTable() throws Exception {
    try (var ldap = new ExternalOpenLdap(work.resolve("ldap"))) {
      ldap.addGroup("Storage Team");
      ldap.addGroup("inner");
      ldap.join("Storage Team", group("inner"));
      ldap.addPerson("ann", "Storage Team");
      var bob = ldap.addPerson("bob");
      ldap.addPerson("nested", "inner");
      var authorities = Files.createDirectories(work.resolve("certs/CAs"));
      Files.copy(ldap.certificate(), authorities.resolve("ldap.crt"));
      var variables =
          Map.of(
              "MINIO_IDENTITY_LDAP_SERVER_ADDR", "localhost:" + ldap.tlsPort(),
              "MINIO_IDENTITY_LDAP_LOOKUP_BIND_DN", ExternalOpenLdap.SERVICE,
              "MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD", ExternalOpenLdap.SERVICE_PASSWORD,
              "MINIO_IDENTITY_LDAP_USER_DN_SEARCH_BASE_DN", ExternalOpenLdap.PEOPLE,
              "MINIO_IDENTITY_LDAP_USER_DN_SEARCH_FILTER", "(uid=%s)",
              "MINIO_IDENTITY_LDAP_GROUP_SEARCH_BASE_DN", ExternalOpenLdap.GROUPS,
              "MINIO_IDENTITY_LDAP_GROUP_SEARCH_FILTER",
                  "(&(objectclass=groupOfNames)(member=%d))");
      var withVariables = new ArrayList<>(List.of("env"));
      variables.forEach((name, value) -> withVariables.add(name + "=" + value));
      String report;
      try (var minio = new RunningMinio(work, withVariables, List.of(work.resolve("minio")));
          var node = start(variables, "")) {
        minio.run(
            """
            mc mb s/shared
            echo hello | mc pipe s/shared/note
            mc idp ldap policy attach s readwrite --group '%s'
            mc idp ldap policy attach s readonly --user '%s'
            mc idp ldap accesskey create s bob --access-key bobs-backup --secret-key bobs-secret
            mc admin cluster iam export s
            """
                .formatted(group("Storage Team"), person("bob")));
        assertThat(cli(node, "import start --users " + minio.url())).contains("[ldap.groups]");
        report = cli(node, "import iam --dry-run " + work.resolve("s-iam-info.zip"));
        assertThat(report).contains("bobs-backup", "only temporary keys", bob);
        assertThat(new LoginClient(node).signIn("ann", passwordOf("ann")).status()).isEqualTo(403);

        var finish = "import finish import-1 --accept-risk hidden-objects";
        minio.run("mc idp ldap policy attach s writeonly --user " + person("bob"));
        minio.run("mc idp ldap policy detach s readonly --user " + person("bob"));
        assertThat(cli(node, finish))
            .contains("group ldap-user-bob: It allows more here", "verification failed")
            .contains("The group ldap-user-bob has other rights here", bob);
        minio.run("mc idp ldap policy attach s readonly --user " + person("bob"));
        minio.run("mc idp ldap policy detach s writeonly --user " + person("bob"));

        Files.writeString(work.resolve("deny.json"), DENY_DELETES);
        minio.run("mc admin policy create s keep deny.json");
        minio.run("mc idp ldap policy attach s keep --user " + person("bob"));
        minio.run("mc idp ldap policy attach s keep --group " + group("inner"));
        assertThat(cli(node, finish))
            .contains("group ldap-user-bob: It allows", "group ldap-inner: It allows");
        minio.run("mc idp ldap policy detach s keep --group " + group("inner"));

        var team = "s readwrite --group '%s'".formatted(group("Storage Team"));
        minio.run("mc idp ldap policy detach " + team);
        minio.run("mc idp ldap policy detach s keep readonly --user " + person("bob"));
        assertThat(cli(node, finish))
            .contains("group ldap-user-bob: It allows", "verification failed");
        minio.run("mc idp ldap policy attach " + team);
        minio.run("mc idp ldap policy attach s readonly --user " + person("bob"));
        assertThat(cli(node, finish)).contains("finished").doesNotContain("It allows more here");
      }

      var table =
          TABLE_ENTRY
              .matcher(report)
              .results()
              .map(entry -> entry.group(1) + "=" + entry.group(2))
              .collect(Collectors.joining(";"));
      try (var node = start(variables, table)) {
        var client = new LoginClient(node);
        assertThat(rightsOf(client, "ann")).isEqualTo("read write");
        assertThat(rightsOf(client, "bob")).isEqualTo("read");
        assertThat(client.signIn("nested", passwordOf("nested")).status()).isEqualTo(403);
        assertThat(cli(node, "import iam --dry-run " + work.resolve("s-iam-info.zip")))
            .doesNotContain("apply once");
        assertThat(String.join("\n", node.outputLines()))
            .doesNotContain("ignored: MINIO_IDENTITY", ExternalOpenLdap.SERVICE_PASSWORD);
      }
    }
  }

  private RunningNode start(Map<String, String> variables, String table) {
    var all =
        new ArrayList<>(
            List.of(
                "MINIO_ROOT_USER=" + ROOT,
                "MINIO_ROOT_PASSWORD=" + secretOf(ROOT),
                "KINTSUGI_LDAP_GROUPS=" + table));
    variables.forEach((name, value) -> all.add(name + "=" + value));
    return RunningNode.startLikeMinio(
        work,
        all,
        "--address=127.0.0.1:0",
        "--certs-dir=" + work.resolve("certs"),
        work.resolve("volume").toString());
  }

  private static String cli(RunningNode node, String command) {
    var result =
        CliResult.run(
            Map.of(
                "KINTSUGI_URL",
                node.httpUrl(),
                "KINTSUGI_TOKEN",
                ROOT + ":" + secretOf(ROOT),
                "KINTSUGI_SOURCE_ACCESS_KEY",
                ROOT,
                "KINTSUGI_SOURCE_SECRET_KEY",
                secretOf(ROOT)),
            command.split(" ", -1));
    System.out.println("$ kintsugi " + command + "\n" + result.err() + result.out());
    return result.err() + result.out();
  }

  private static String rightsOf(LoginClient client, String name) throws Exception {
    try (var s3 = client.s3(client.assumeRoleWithLdap(name, passwordOf(name)))) {
      s3.client().getObjectAsBytes(get -> get.bucket("shared").key("note"));
      try {
        s3.client().putObject(put -> put.bucket("shared").key(name), RequestBody.fromString(name));
        return "read write";
      } catch (S3Exception e) {
        assertThat(e.statusCode()).isEqualTo(403);
        return "read";
      }
    }
  }
}
