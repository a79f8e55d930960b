package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.DeclaredSetup.DeclaredBucket;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.shard.StorageClass.Overflow;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.contract.risk.AcceptedRisks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeclaredSetupTest {
  @TempDir private Path temp;

  private DeclaredSetup resolve(String toml, Map<String, String> env) throws IOException {
    var file = TomlConfig.read(Files.writeString(temp.resolve("kintsugi.toml"), toml));
    return DeclaredSetup.resolve(NodeMode.SERVE, env, file, "root");
  }

  @Test
  void fileAndEnvironmentAreMerged() throws IOException {
    var secret = Files.writeString(temp.resolve("secret"), "hunter2-file\n");
    var setup =
        resolve(
            """
            [[buckets]]
            name = "photos"
            soft_delete = "2min"
            [[users]]
            name = "web-app"
            policies = ["readonly"]
            keys = [{access_key = "WEB", secret_file = "%s", grants = {photos = "Write"}}]
            """
                .formatted(secret),
            Map.of(
                "KINTSUGI_BUCKETS", "logs:soft-delete=5s, photos:versioning:soft-delete=1min",
                "KINTSUGI_USER_WEB_APP_POLICIES", "writeonly",
                "KINTSUGI_USER_WEB_APP_SECRET_KEY_FILE", secret.toString(),
                "KINTSUGI_USER_2_NAME", "a.b",
                "KINTSUGI_USER_UNSET_SECRET_KEY", ""));

    assertThat(setup.buckets())
        .containsExactly(
            new DeclaredBucket("logs", false, 5, ""), new DeclaredBucket("photos", true, 120, ""));
    var keys =
        List.of(
            new DeclaredKey("WEB", "hunter2-file", Map.of("photos", GrantLevel.WRITE)),
            new DeclaredKey("web-app", "hunter2-file", Map.of()));
    assertThat(setup.users())
        .containsExactly(
            new DeclaredUser("a.b", List.of(), List.of()),
            new DeclaredUser("web-app", List.of("readonly", "writeonly"), keys));
    assertThat(setup.secretFiles()).containsExactly(secret);
    assertThat(setup.toString()).doesNotContain("hunter2");
  }

  @Test
  void declaredClassChangesOnlyWhatItStates() throws IOException {
    var setup =
        resolve(
            """
            [[storage_classes]]
            name = "Fast"
            origins = ["a", "b"]
            overflow = "glacier"
            users = ["ann"]
            [[buckets]]
            name = "builds"
            storage_class = "fast"
            """,
            Map.of());
    assertThat(setup.bucketClasses()).isEqualTo(Map.of("builds", "fast"));
    var declared = setup.storageClasses().getFirst();
    var layout = new ErasureLayout(2, 1);
    var cold = StorageClass.of("cold", List.of("d"), layout).withS3Names(List.of("GLACIER"));
    var fast =
        StorageClass.of("fast", List.of("a", "b", "c"), layout)
            .withS3Names(List.of("STANDARD_IA"))
            .withOverflow(new Overflow("cold", 50))
            .withUsers(List.of("ann"));
    assertThat(declared.findChange(new StorageClasses(List.of(cold, fast)), AcceptedRisks.NONE))
        .isNull();

    var edited = fast.withOrigins(List.of("b", "c")).withUsers(List.of("bob"));
    assertThat(declared.findChange(new StorageClasses(List.of(cold, edited)), AcceptedRisks.NONE))
        .isEqualTo(
            new ChangeClass(
                "fast",
                ListEdit.adding(List.of("a")),
                null,
                ListEdit.NONE,
                "glacier",
                null,
                new ListEdit(List.of("ann"), List.of("bob")),
                AcceptedRisks.NONE));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          origins = ["c"]                                       | cannot name a storage class
          name = "x"                                            | needs at least one origin
          name = "Glacier", origins = ["c"]                     | GLACIER is one of S3's names
          name = "FAST", origins = ["c"]                        | declared twice
          name = "x", origins = ["b"]                           | Origin b cannot be in both
          name = "x", origins = ["/mnt/c"]                      | is not the id of an origin
          name = "x", origins = ["c"], layout = "2+1"           | needs 3 origins, not 1
          name = "x", origins = ["c"], layout = "wide"          | such as 6+2, not 'wide'
          name = "x", origins = ["c"], overflow = "fast"        | cycle: fast -> x -> fast
          name = "x", origins = ["c"], overflow_percent = 50    | needs an overflow
          name = "x", origins = ["c"], s3_names = ["COLD"]      | not one of S3's names
          name = "x", origins = ["c"], users = ["A B"]          | neither the name of a user
          """)
  void invalidClassIsRefusedWithTheReason(String keys, String reason) {
    var toml =
        "storage_classes = [{name = \"fast\", origins = [\"a\", \"b\"], overflow = \"x\"}, {"
            + keys
            + "}]";
    assertThatThrownBy(() -> resolve(toml, Map.of()))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(reason);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          keys = [{secret_key = "hunter2"}]                              | secret_key must be 8
          keys = [{secret_key = "kintsugi-secret"}]                      | publicly known
          keys = [{access_key = "key"}]                                  | exactly one of
          keys = [{secret_file = "/nowhere"}]                            | does not exist
          keys = [{access_key = "root", secret_key = "hunter2x"}]        | must differ
          keys = [{access_key = "a:hunter2", secret_key = "hunter2x"}]   | access_key must be 3
          keys = [{secret_key = "hunter2x"}, {secret_key = "hunter2y"}]  | declared twice
          keys = [{secret_key = "hunter2x", grants = {abc = "hunter2"}}] | read, write or owner
          keys = [{secret = "hunter2x"}]                                 | unknown key
          keys = ["app:hunter2"]                                         | must be a table
          keys = "app:hunter2"                                           | must be a list
          keys = [{secret_key = hunter2}]                                | line 3
          """)
  void invalidKeyIsRefusedWithoutItsSecret(String line, String message) {
    assertThatThrownBy(() -> resolve("[[users]]\nname = 'app'\n" + line, Map.of()))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(message)
        .satisfies(e -> assertThat(e + " " + e.getCause()).doesNotContain("hunter2"));
  }

  @ParameterizedTest
  @CsvSource({
    "KINTSUGI_BUCKETS, Photos, KINTSUGI_BUCKETS must be",
    "KINTSUGI_USER_APP_SECRET, hunter2x, KINTSUGI_USER_APP_SECRET is unknown",
    "KINTSUGI_USER_APP_SECRET_KEY, hunter2, KINTSUGI_USER_APP_SECRET_KEY must be 8",
    "KINTSUGI_USER_APP_ACCESS_KEY, hunter2, KINTSUGI_USER_APP_SECRET_KEY is missing",
    "KINTSUGI_USER_APP_GRANTS, hunter2, KINTSUGI_USER_APP_GRANTS must be a list",
    "KINTSUGI_USER_ADMIN_POLICIES, readonly, built-in user"
  })
  void invalidVariableIsNamed(String variable, String value, String message) {
    assertThatThrownBy(() -> resolve("", Map.of(variable, value)))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining(message)
        .hasMessageNotContaining("hunter2");
  }
}
