package io.kintsugi.metadata.access;

import static io.kintsugi.contract.access.CredentialKind.S3_KEY;
import static io.kintsugi.contract.access.CredentialKind.TOKEN;
import static io.kintsugi.contract.access.Permission.ADMIN;
import static io.kintsugi.contract.access.Permission.METRICS_WRITE;
import static io.kintsugi.contract.access.Permission.MONITORING_READ;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.HostTokenFiles;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.SealedRecords;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.AuditPage;
import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.CreateInitialCredentials;
import io.kintsugi.contract.access.AccessContract.CreateUser;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.AccessContract.CredentialState;
import io.kintsugi.contract.access.AccessContract.CredentialStatus;
import io.kintsugi.contract.access.AccessContract.CredentialUsed;
import io.kintsugi.contract.access.AccessContract.FailedLogin;
import io.kintsugi.contract.access.AccessContract.FindS3Key;
import io.kintsugi.contract.access.AccessContract.FindToken;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessContract.ListAuditEntries;
import io.kintsugi.contract.access.AccessContract.ListCredentials;
import io.kintsugi.contract.access.AccessContract.ListObtained;
import io.kintsugi.contract.access.AccessContract.ListUsers;
import io.kintsugi.contract.access.AccessContract.ObtainedCredential;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.S3Key;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.AuditKind;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IamImportContract;
import io.kintsugi.contract.access.IamImportContract.FollowIam;
import io.kintsugi.contract.access.IamImportContract.FollowedIam;
import io.kintsugi.contract.access.IamImportContract.IamImportReport;
import io.kintsugi.contract.access.IamImportContract.IamItem;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.contract.access.IamImportContract.SourceLimits;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.AccessPolicyRef;
import io.kintsugi.contract.access.IdentityContract.ChangeGroup;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.IdentityContract.DeclaredKey;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.access.IdentityContract.ListGroups;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.PutAccessPolicy;
import io.kintsugi.contract.access.IdentityContract.PutKeyUser;
import io.kintsugi.contract.access.IdentityContract.RemoveGroup;
import io.kintsugi.contract.access.IdentityContract.SetKeyDisabled;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.ChangePassword;
import io.kintsugi.contract.access.LoginContract.ParentKey;
import io.kintsugi.contract.access.LoginContract.PasswordLogin;
import io.kintsugi.contract.access.LoginContract.RevokeTemporaryKeys;
import io.kintsugi.contract.access.LoginContract.SetPassword;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyRef;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.ExportIdentities;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.access.SiteAccessContract.IssueSiteKey;
import io.kintsugi.contract.access.SiteAccessContract.RevokeSiteKey;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.contract.access.SiteAccessContract.SharedKey;
import io.kintsugi.contract.access.SiteAccessContract.SharedUser;
import io.kintsugi.contract.access.SiteAccessContract.SuspendIdentities;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearUserNames;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearedPage;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Secret;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.metadata.catalog.CatalogFenceStub;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.SecureRandom;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the access verticle alone, through its contract and with a real database (E7).
@ExpectedErrors({"credential_id_check", "no_key"})
class AccessVerticleIT {
  private static final String CONFIGURED_TOKEN = "configured-admin-token";
  private static final Instant FAR_EXPIRY = Instant.parse("2999-06-01T00:00:00Z");
  private static final Map<String, GrantLevel> GRANTS = Map.of("backups", GrantLevel.WRITE);

  private final Vertx vertx = Vertx.vertx();
  private final List<String> clearedNames = new CopyOnWriteArrayList<>();
  private volatile boolean clearingFails;
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final CatalogFenceStub catalog =
      client.create(() -> new CatalogFenceStub(client.env().bus()));
  private PgConnectionConfig database = TestPostgres.freshCatalog();
  private String deployment = "";
  private String configuredKey = "";
  private FeatureVerticle<AccessVerticle.Settings> verticle;
  private Path data = Path.of("");

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    data = directory;
    writeClusterKey();
    deploy();
  }

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  @Test
  void credentialsWorkUntilTheyOrTheirUserAreRemoved() {
    createUser("app", MONITORING_READ, METRICS_WRITE);
    var token = issue(TOKEN, "app", null);
    var narrowToken = issue(TOKEN, "app", List.of(METRICS_WRITE));
    var key = issue(S3_KEY, "app", null);

    assertThat(findToken(token.secret()).permissions())
        .containsExactly(MONITORING_READ, METRICS_WRITE);
    assertThat(findToken(narrowToken.secret()).permissions()).containsExactly(METRICS_WRITE);
    assertThat(findKey(key.credential().id()))
        .isEqualTo(
            new S3Key(
                new Principal("app", key.credential().id(), List.of(), GRANTS, null),
                key.secret()));
    assertThat(
            client
                .request(AccessContract.LIST_CREDENTIALS, new ListCredentials(TOKEN, "app"))
                .credentials())
        .containsExactlyInAnyOrder(token.credential(), narrowToken.credential());
    Map.of("APP", 1, key.credential().id(), 1, "other", 0)
        .forEach((accessKey, count) -> {
          var filter = new ListCredentials(TOKEN, null, null, accessKey, 1);
          assertThat(client.request(AccessContract.LIST_CREDENTIALS, filter).credentials())
              .hasSize(count);
        });
    assertThat(client.request(AccessContract.LIST_USERS, new ListUsers(List.of("app"))).users())
        .hasSize(1);

    var changed = Map.of("*", GrantLevel.READ);
    client.request(
        AccessContract.SET_GRANTS, new SetGrants(S3_KEY, key.credential().id(), changed));
    assertThat(findKey(key.credential().id()).principal().grants()).isEqualTo(changed);

    remove(TOKEN, token.credential().id());
    assertFails(FailureCode.AUTH_ERROR, () -> findToken(token.secret()));
    assertThat(findToken(narrowToken.secret()).user()).isEqualTo("app");

    client.request(AccessContract.REMOVE_USER, new RemoveUser("app"));
    assertFails(FailureCode.AUTH_ERROR, () -> findToken(narrowToken.secret()));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(key.credential().id()));
  }

  @Test
  void tokenHasThePermissionsOfAGroupOnlyWhileItsUserIsAMember() {
    createUser("app", METRICS_WRITE);
    var app = NameChanges.adding(List.of("app"));
    var readonly = NameChanges.adding(List.of("readonly"));
    client.request(
        IdentityContract.CREATE_GROUP,
        new ChangeGroup("ops", null, List.of(Permission.ADMIN), readonly, app));
    var token = issue(TOKEN, "app", List.of(Permission.ADMIN)).secret();
    assertThat(findToken(token).permissions()).containsExactly(Permission.ADMIN);
    assertThat(findToken(token).policiesOrNone().attached()).hasSize(1);

    client.request(
        IdentityContract.CHANGE_GROUP,
        new ChangeGroup("ops", true, null, NameChanges.NONE, NameChanges.NONE));
    assertThat(findToken(token).permissions()).containsExactly(METRICS_WRITE);
    assertThat(findToken(token).hasPolicies()).isFalse();

    client.request(IdentityContract.REMOVE_GROUP, new RemoveGroup("ops"));
    client.request(
        IdentityContract.CREATE_GROUP,
        new ChangeGroup("ops", null, List.of(Permission.ADMIN), readonly, NameChanges.NONE));
    assertThat(findToken(token).permissions()).containsExactly(METRICS_WRITE);
  }

  @Test
  void disabledGroupAllowsNothingButStillDenies() {
    createUser("app");
    var key = issue(S3_KEY, "app", null).credential().id();
    var document =
        """
        {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::photos/*"},
          {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::*"}]}
        """;
    client.request(IdentityContract.PUT_ACCESS_POLICY, new PutAccessPolicy("mixed", document));
    var mixed = NameChanges.adding(List.of("mixed"));
    client.request(
        IdentityContract.CREATE_GROUP,
        new ChangeGroup("staff", null, null, mixed, NameChanges.adding(List.of("app"))));
    assertThat(allows(key, S3Action.PUT_OBJECT, "photos", "k")).isTrue();

    client.request(
        IdentityContract.CHANGE_GROUP,
        new ChangeGroup("staff", true, null, NameChanges.NONE, NameChanges.NONE));

    assertThat(allows(key, S3Action.PUT_OBJECT, "photos", "k")).isFalse();
    assertThat(allows(key, S3Action.PUT_OBJECT, "backups", "k")).isTrue();
    assertThat(allows(key, S3Action.DELETE_OBJECT, "backups", "k")).isFalse();
  }

  @Test
  void missingGroupOrPolicyDeniesEverything() throws SQLException {
    createUser("app");
    var key = issue(S3_KEY, "app", null).credential().id();
    var unknown = NameChanges.adding(List.of("gone"));
    for (var user :
        Map.of("app", FailureCode.NOT_FOUND, "admin", FailureCode.CONFLICT).entrySet()) {
      var change = new ChangeUser(user.getKey(), null, unknown, NameChanges.NONE);
      assertFails(user.getValue(), () -> client.request(IdentityContract.CHANGE_USER, change));
    }
    for (var names : List.of("'{gone}', '{}'", "'{}', '{gone}'")) {
      query(
          database,
          "DELETE FROM access.identity_user; INSERT INTO access.identity_user VALUES ('app', false, %s)"
              .formatted(names));
      assertThat(findKey(key).principal().policiesOrNone().attached())
          .containsExactly(BuiltInPolicies.DENY_ALL);
    }
  }

  /// Without its row, a user would be enabled and free of the Deny in its policies.
  @Test
  void lostAttachmentsOfUserFailItsRequests() throws SQLException {
    createUser("app");
    var key = issue(S3_KEY, "app", null).credential().id();
    query(
        database,
        "INSERT INTO public.journaled_row VALUES ('access.identity_user', '{\"name\": \"app\"}', '{}')");

    assertFails(FailureCode.UNAVAILABLE, () -> findKey(key));
  }

  @Test
  void chosenAccessKeyIsValidatedAndNeverReplacesAnother() {
    Function<ChosenKey, IssuedCredential> create =
        chosen ->
            client.request(
                AccessContract.CREATE_CREDENTIAL,
                new CreateCredential(S3_KEY, "admin", "", null, GRANTS, null, null, chosen));
    assertThat(create.apply(new ChosenKey("abc", "12345678")).credential().id()).isEqualTo("abc");
    assertFails(FailureCode.CONFLICT, () -> create.apply(new ChosenKey("abc", "87654321")));
    assertThat(findKey("abc").secretKey()).isEqualTo("12345678");
    for (var id : List.of("ab", "a/b", "a:b", "configured", "a".repeat(129))) {
      assertThatThrownBy(() -> create.apply(new ChosenKey(id, null)))
          .hasMessageContaining("access_key");
    }
    assertThatThrownBy(() -> create.apply(new ChosenKey("abcd", "1234567")))
        .hasMessageContaining("secret_key")
        .hasMessageNotContaining("1234567");
  }

  @Test
  void importOfMinioKeepsKeysStatesAndPoliciesAndCanBeRepeated() {
    var files = MinioIamFixture.files();
    var planned = importIam(files, null, true);
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("alice"));
    assertThat(importIam(files, null, false)).isEqualTo(planned);
    assertThat(namesOf(planned, IamItemOutcome.SKIPPED)).containsExactly("root-app");
    assertThat(namesOf(planned, IamItemOutcome.UNCHANGED))
        .containsExactly("readonly", "readwrite", "writeonly");
    assertThat(planned.stream().filter(item -> !item.notes().isEmpty()).map(IamItem::name))
        .containsExactly("consoleAdmin", "diagnostics", "no-v2", "Carol_CI", "bob", "root-app");

    assertThat(findKey("Carol_CI").secretKey()).isEqualTo("carol/Secret+1");
    assertThat(findKey("alice-all").principal().expires()).isEqualTo(FAR_EXPIRY);
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("dave"));
    assertThat(allows("alice", S3Action.PUT_OBJECT, "photos", "k")).isTrue();
    assertThat(allows("alice", S3Action.DELETE_OBJECT, "photos", "k")).isFalse();
    assertThat(allows("alice-photos", S3Action.GET_OBJECT, "photos", "k")).isTrue();
    assertThat(allows("alice-photos", S3Action.PUT_OBJECT, "photos", "k")).isFalse();
    assertThat(allows("erin", S3Action.GET_OBJECT, "photos", "k")).isFalse();
    assertThat(findKey("ops").principal().permissions()).isEmpty();

    remove(S3_KEY, "alice-all");
    var repeated = importIam(files, "minioadmin", false);
    assertThat(namesOf(repeated, IamItemOutcome.CREATED)).containsExactly("root-app");
    assertThat(namesOf(repeated, IamItemOutcome.SKIPPED)).containsExactly("alice-all");
    assertThat(allows("root-app", S3Action.DELETE_OBJECT, "photos", "k")).isTrue();

    // Bob is in a disabled group.
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("bob"));
    client.request(
        IdentityContract.CHANGE_USER,
        new ChangeUser("bob", false, NameChanges.NONE, NameChanges.NONE));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("bob-off"));
    assertThat(allows("bob", S3Action.PUT_OBJECT, "home", "bob/k")).isTrue();
    assertThat(allows("bob", S3Action.PUT_OBJECT, "home", "alice/k")).isFalse();
  }

  @Test
  void importTakesOverNothingAndSkipsWhatDependsOnAConflict() {
    createUser("ops");
    var harmless = "{\"Statement\":[]}";
    client.request(IdentityContract.PUT_ACCESS_POLICY, new PutAccessPolicy("no-delete", harmless));
    var files = MinioIamFixture.files();

    files.compute(
        "iam-assets/user_mappings.json",
        (_, text) -> requireNonNull(text).replace("writeonly", "home"));

    assertThat(namesOf(importIam(files, null, false), IamItemOutcome.SKIPPED))
        .containsExactly(
            "no-delete",
            "Staff",
            "alice",
            "bob",
            "ops",
            "alice-all",
            "alice-photos",
            "bob-off",
            "root-app");
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("ops"));
    assertThat(allows("Carol_CI", S3Action.PUT_OBJECT, "home", "Carol_CI/k")).isTrue();
    assertThat(allows("Carol_CI", S3Action.PUT_OBJECT, "home", "carol_ci/k")).isFalse();
    assertThat(
            client
                .request(IdentityContract.GET_ACCESS_POLICY, new AccessPolicyRef("no-delete"))
                .document())
        .isEqualTo(harmless);
  }

  @Test
  void importThatFailsHalfwayLeavesNothing() throws SQLException {
    query(database, "ALTER TABLE access.credential ADD CHECK (id <> 'bob-off')");
    assertThatThrownBy(() -> importIam(MinioIamFixture.files(), null, false)).isNotNull();
    assertThat(client.request(AccessContract.LIST_USERS, new ListUsers(null)).users()).hasSize(1);
    assertThat(client.request(IdentityContract.LIST_GROUPS, new ListGroups()).groups()).isEmpty();
  }

  @Test
  void sourceAddsNothingThatReachesOtherBucketsAndNothingLater() {
    var files = MinioIamFixture.files();
    files.compute(
        "iam-assets/user_mappings.json",
        (_, text) -> requireNonNull(text).replace("writeonly", "home"));
    assertThat(
            importFromSource(files, new SourceLimits(true, List.of("payroll"), List.of("dave")))
                .keysOfSource())
        .containsExactly("Carol_CI");
    assertThat(
            listAudit(new ListAuditEntries(null, null, null, null, 10, "user=Carol_CI")).entries())
        .extracting(AuditEntry::credentialId)
        .containsExactly("import:source");

    files.compute(
        "iam-assets/users.json", (_, text) -> requireNonNull(text).replace("Carol_CI", "planted"));
    var later = importFromSource(files, new SourceLimits(false, List.of(), List.of())).items();
    assertThat(namesOf(later, IamItemOutcome.CREATED)).isEmpty();
    assertThat(namesOf(later, IamItemOutcome.SKIPPED)).contains("planted", "root-app");
    assertThat(later.getLast().toString()).contains("Carol_CI", "works only here");
    assertThat(findKey("Carol_CI").principal().user()).isEqualTo("carol_ci");
  }

  private IamImportReport importFromSource(Map<String, String> files, SourceLimits limits) {
    var archive = Base64.getEncoder().encodeToString(MinioIamFixture.zip(files));
    return client.request(
        IamImportContract.IMPORT_IAM,
        new ImportIam(
            archive,
            "minioadmin",
            false,
            null,
            new Creator("admin", "import:source", null),
            limits));
  }

  @Test
  void userOfThePreviousReleaseKeepsItsSpellingAndHasItsOwnKeysListed() throws SQLException {
    putUser("A+b", "first-secret");
    var own = createWith(signIn("a-b", "first-secret"), S3_KEY);
    query(
        database,
        "UPDATE access.app_user SET spelling = NULL; UPDATE access.credential SET lineage = NULL");
    assertThat(findKey(own).principal().nameInPolicies()).isEqualTo("A+b");
    remove(S3_KEY, "A+b");
    assertThat(findKey(own).principal().nameInPolicies()).isEqualTo("A+b");
    assertThat(listObtained("A+b")).containsExactly(own);
  }

  @Test
  void everyRevocationOfAKeyEndsThePasswordAndTheKeysThatItsSecretGave() {
    Map<String, Consumer<String>> revocations =
        Map.of(
            "removed", id -> remove(S3_KEY, id),
            "disabled",
                id ->
                    client.request(IdentityContract.SET_KEY_DISABLED, new SetKeyDisabled(id, true)),
            "rotated", id -> putUser(id, "second-secret"),
            "declared", id -> declare(id, "readonly", "second-secret"));
    revocations.forEach((user, revoke) -> {
      putUser(user, "leaked-secret");
      var unrelated = issue(S3_KEY, user, null).credential().id();
      changePassword(user, "leaked-secret", "chosen by a thief");
      changePassword(user, "chosen by a thief", "chosen once more");
      var thief = signIn(user, "chosen once more");
      var own = createWith(thief, S3_KEY);
      assertFails(
          FailureCode.CONFLICT,
          () ->
              client.request(
                  AccessContract.REMOVE_CREDENTIAL, new RemoveCredential(S3_KEY, user, true)));

      revoke.accept(user);

      assertFails(FailureCode.AUTH_ERROR, () -> signIn(user, "chosen once more"));
      assertFails(FailureCode.AUTH_ERROR, () -> findSession(requireNonNull(thief.session())));
      assertFails(FailureCode.AUTH_ERROR, () -> createWith(thief, S3_KEY));
      assertFails(FailureCode.AUTH_ERROR, () -> findKey(own));
      assertThat(listObtained(user)).containsExactly(own);
      assertThat(findKey(unrelated).principal().user()).isEqualTo(user);
    });
  }

  @Test
  void whatATokenHasCreatedIsListedEvenIfALinkIsRemoved() {
    createUser("ops", ADMIN);
    createUser("app");
    var leaked = issue(TOKEN, "ops", null).credential().id();
    var link = new Creator("ops", createWith(new Creator("ops", leaked, null), TOKEN), null);
    client.request(LoginContract.SET_PASSWORD, new SetPassword("app", "chosen by a thief", link));
    var key = createWith(signIn("app", "chosen by a thief"), S3_KEY);
    remove(TOKEN, link.credentialId());
    client.request(AccessContract.REMOVE_USER, new RemoveUser("ops"));

    assertThat(listObtained(leaked)).containsExactly(key, "password:app");
    assertThat(listObtained("user:ops")).containsExactly(key, "password:app");
    assertThat(listObtained("password:app")).containsExactly(key);
    assertFails(
        FailureCode.AUTH_ERROR,
        () ->
            client.request(
                LoginContract.SET_PASSWORD, new SetPassword("app", "chosen once more", link)));
  }

  @Test
  void concurrentRequestsCannotExceedTheLimitOnKeys() {
    var request =
        new CreateCredential(S3_KEY, "admin", "", null, Map.of(), null, null, null, null, 3);
    var calls =
        IntStream.range(0, 12)
            .mapToObj(_ -> client.env().bus().request(AccessContract.CREATE_CREDENTIAL, request))
            .toList();
    Future.join(calls).otherwiseEmpty().await();
    assertThat(calls).filteredOn(Future::succeeded).hasSize(3);
  }

  @Test
  void configuredKeyCannotBeStoredAndItsTemporaryKeysCanBeRevoked() {
    configuredKey = "alice";
    configureToken(CONFIGURED_TOKEN);
    assertFails(FailureCode.CONFLICT, () -> declare("alice", "readonly", "some-secret"));
    assertThat(namesOf(importIam(MinioIamFixture.files(), null, true), IamItemOutcome.SKIPPED))
        .contains("alice");
    var temporary = issueTemporary("alice");
    client.request(LoginContract.REVOKE_TEMPORARY_KEYS, new RevokeTemporaryKeys(null, "alice"));
    assertThat(opens(temporary)).isFalse();
  }

  @Test
  void whatTheSecretOfAKeyObtainsIsNeverIndependent() {
    var operator = new Creator("admin", "configured", null);
    putUser("app", "secret-of-app");
    var app = signIn("app", "secret-of-app");
    var token = new Creator("app", createWith(app, TOKEN), null);
    createUser("ann", Permission.ADMIN);
    setPassword("ann", "chosen-by-the-thief", token);
    changePassword("ann", "chosen-by-the-thief", "changed-by-the-thief");
    var thief = signIn("ann", "changed-by-the-thief");
    var child = new Creator("ann", createWith(thief, TOKEN), null);
    remove(S3_KEY, "app");
    assertThat(List.of(app, token, thief, child)).noneMatch(this::isIndependent);

    setPassword("ann", "chosen-by-the-operator", operator);
    var ann = signIn("ann", "chosen-by-the-operator");
    assertThat(List.of(operator, ann, new Creator("ann", createWith(ann, TOKEN), null)))
        .allMatch(this::isIndependent);
    assertThat(isIndependent(thief)).isFalse();
  }

  @Test
  void administratorWhomADependentCallerHasMadeIsNotIndependent() {
    var operator = new Creator("admin", "configured", null);
    var thief = new Creator("admin", "root", null);
    var admin = List.of(Permission.ADMIN);
    var none = NameChanges.NONE;
    createUser("direct");
    createUser("member");
    createUser("insider");
    createUser("disabled", Permission.ADMIN);
    createUser("honest", Permission.ADMIN);
    createUser("promoted");
    var insider = NameChanges.adding(List.of("insider"));
    client.request(
        IdentityContract.CREATE_GROUP,
        new ChangeGroup("team", null, null, none, insider, operator));
    client.request(
        IdentityContract.CREATE_GROUP, new ChangeGroup("ops", null, admin, none, none, operator));
    var names = List.of("direct", "member", "insider", "disabled", "honest", "promoted");
    names.forEach(name -> setPassword(name, "password-of-" + name, operator));
    var ops = NameChanges.adding(List.of("ops"));
    var readonly = NameChanges.adding(List.of("readonly"));

    for (var change :
        List.of(
            new ChangeUser("direct", null, none, none, admin, thief),
            new ChangeUser("member", null, none, ops, null, thief),
            new ChangeUser("disabled", true, none, none, null, operator),
            new ChangeUser("disabled", false, none, none, null, thief),
            new ChangeUser("honest", false, readonly, none, admin, thief),
            new ChangeUser("promoted", null, none, ops, null, operator))) {
      client.request(IdentityContract.CHANGE_USER, change);
    }
    client.request(
        IdentityContract.CHANGE_GROUP, new ChangeGroup("team", null, admin, none, none, thief));

    assertThat(names)
        .filteredOn(name -> isIndependent(signIn(name, "password-of-" + name)))
        .containsExactly("honest", "promoted");
    assertThat(isIndependent(new Creator("oidc:eve", "oidc:eve", null))).isFalse();
    var accomplice = signIn("direct", "password-of-direct");
    var token = new Creator("direct", createWith(accomplice, TOKEN), null);
    client.request(
        IdentityContract.CHANGE_USER,
        new ChangeUser("direct", null, none, none, List.of(), operator));
    client.request(
        IdentityContract.CHANGE_USER, new ChangeUser("direct", null, none, none, admin, operator));
    assertThat(isIndependent(accomplice)).isTrue();
    assertThat(isIndependent(token)).isFalse();
  }

  @Test
  void passwordOrTokenWithTheValueOfAnS3SecretIsNotIndependent() {
    var operator = new Creator("admin", "configured", null);
    putUser("app", "the-same-value");
    setPassword("admin", "the-same-value", operator);
    changePassword("admin", "\uff54he-same-value", "another-password");
    assertThat(isIndependent(signIn("admin", "another-password"))).isFalse();

    configureToken("app:the-same-value");
    assertThat(isIndependent(operator)).isFalse();
    putUser("app", "replaced-by-the-thief");
    assertThat(isIndependent(operator)).isFalse();
  }

  @Test
  void tokensOfThePreviousReleaseAreJudgedByTheirChain() throws SQLException {
    var operator = new Creator("admin", "configured", null);
    var configured = new Creator("admin", createWith(operator, TOKEN), null);
    putUser("app", "secret-of-app");
    var fromKey = new Creator("app", createWith(signIn("app", "secret-of-app"), TOKEN), null);
    query(database, "UPDATE access.credential SET lineage = lineage[2:] WHERE kind = 'token'");
    var recent = new Creator("admin", createWith(operator, TOKEN), null);
    assertThat(isIndependent(configured)).isTrue();
    assertThat(isIndependent(fromKey)).isFalse();

    putUser("root", CONFIGURED_TOKEN);
    assertThat(isIndependent(configured)).isFalse();
    restart();
    configureToken("a-token-that-is-no-s3-secret");
    assertThat(isIndependent(configured)).isFalse();
    assertThat(isIndependent(recent)).isTrue();
  }

  @Test
  void hostTokenIsIndependentAndEndsAfterAnHour() throws IOException {
    Files.createFile(data.resolve("node.lock"));
    var token = new HostTokenFiles(data).issue(Instant.now());
    var host = findToken(token);
    assertThat(host.permissions()).containsExactly(Permission.ADMIN);
    var child = createWith(new Creator(host.user(), host.credentialId(), null), TOKEN);
    assertThat(isIndependent(new Creator("admin", child, null))).isTrue();

    Files.setLastModifiedTime(
        data.resolve("host-token-" + Digests.sha256Hex(token)),
        FileTime.from(Instant.now().minus(Duration.ofMinutes(61))));
    assertFails(FailureCode.AUTH_ERROR, () -> findToken(token));
  }

  private boolean isIndependent(Creator caller) {
    return client.request(ProvenanceContract.GET_PROVENANCE, caller).independent();
  }

  private void setPassword(String user, String password, Creator creator) {
    client.request(LoginContract.SET_PASSWORD, new SetPassword(user, password, creator));
  }

  private void putUser(String accessKey, String secret) {
    client.request(
        IdentityContract.PUT_KEY_USER,
        new PutKeyUser(
            new ChosenKey(accessKey, secret), false, false, new Creator("admin", "root", null)));
  }

  private void changePassword(String user, String current, String next) {
    client.request(
        LoginContract.CHANGE_PASSWORD,
        new ChangePassword(new PasswordLogin("s", "client", user, current), next));
  }

  private Creator signIn(String user, String password) {
    var login =
        client.request(
            LoginContract.SIGN_IN_WITH_PASSWORD, new PasswordLogin("s", "client", user, password));
    return new Creator(
        user,
        login.principal().credentialId(),
        new BrowserSessionRef("s", login.session().secret()));
  }

  private String createWith(Creator creator, CredentialKind kind) {
    return client
        .request(
            AccessContract.CREATE_CREDENTIAL,
            new CreateCredential(
                kind, creator.user(), "", null, Map.of(), null, null, null, creator, null))
        .credential()
        .id();
  }

  private List<String> listObtained(String source) {
    return client
        .request(AccessContract.LIST_OBTAINED, new ListObtained(source))
        .credentials()
        .stream()
        .map(ObtainedCredential::id)
        .toList();
  }

  private List<IamItem> importIam(
      Map<String, String> files, @Nullable String root, boolean dryRun) {
    var lasting = new TreeMap<>(files);
    lasting.replaceAll((_, text) -> text.replace("2027-06-01T00:00:00Z", FAR_EXPIRY.toString()));
    var archive = Base64.getEncoder().encodeToString(MinioIamFixture.zip(lasting));
    return client
        .request(
            IamImportContract.IMPORT_IAM, new ImportIam(archive, root, dryRun, null, null, null))
        .items();
  }

  private static List<String> namesOf(List<IamItem> items, IamItemOutcome outcome) {
    return items.stream().filter(item -> item.outcome() == outcome).map(IamItem::name).toList();
  }

  private boolean allows(String accessKey, S3Action action, String bucket, String key) {
    var request =
        new AccessRequest(findKey(accessKey).principal(), action, bucket, key, _ -> List.of());
    return BucketAccessRules.DEFAULT.decide(request, Map.of()).isAllowed();
  }

  @Test
  void declarationUpdatesWhatItDeclaresAndKeepsTheRest() throws SQLException {
    declare("app", "readwrite", "first-secret");
    var rows = "SELECT xmin FROM access.credential";
    var written = query(database, rows);
    declare("app", "readwrite", "first-secret");
    assertThat(query(database, rows)).isEqualTo(written);

    var added = NameChanges.adding(List.of("writeonly"));
    client.request(
        IdentityContract.CHANGE_USER, new ChangeUser("app", null, added, NameChanges.NONE));
    declare("app", "readonly", "second-secret");
    assertThat(findKey("app").secretKey()).isEqualTo("second-secret");
    assertThat(findKey("app").principal().policiesOrNone().attached())
        .containsExactly(
            BuiltInPolicies.DOCUMENTS.get("readonly"), BuiltInPolicies.DOCUMENTS.get("writeonly"));

    client.request(IdentityContract.SET_KEY_DISABLED, new SetKeyDisabled("app", true));
    declare("app", "readonly", "third-secret");
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("app"));
    client.request(AccessContract.REMOVE_USER, new RemoveUser("app"));
    var returning = declaration("app", "readonly", "third-secret");
    var method = IdentityContract.DECLARE_USERS.at(client.env().node());
    assertThat(client.request(method, returning).removedNames()).containsExactly("app");
    client.request(method, new DeclareUsers(returning.users(), false, List.of("app")));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("app"));
    declare("app", "readonly", "fourth-secret");
    assertThat(findKey("app").principal().policiesOrNone().attached()).hasSize(1);

    remove(S3_KEY, "app");
    declare("app", "readonly", "fourth-secret");
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("app"));
    declare("app", "readonly", "fifth-secret");
    assertThat(findKey("app").secretKey()).isEqualTo("fifth-secret");
    declare("app", "readonly", "third-secret");
    assertRefused("app");
    declare("app", "readonly", "fifth-secret");
    assertThat(findKey("app").secretKey()).isEqualTo("fifth-secret");
  }

  @Test
  void keyAndUserThatLeaveTheDeclarationStopWorkingUntilTheyReturn() {
    declareAll(false, declared("app", "leaked"));
    var manual = issue(S3_KEY, "app", null).credential().id();
    declareAll(false, declared("app", "next"));
    assertRefused("leaked");
    assertWorks("next", manual);

    declareAll(false);
    assertRefused("next", manual);
    setKeyDisabled("leaked", true);
    declareAll(false, declared("app", "leaked", "next"));
    assertWorks("next", manual);
    assertRefused("leaked");

    declareAll(false, declared("app"));
    setKeyDisabled("next", false);
    declareAll(false, declared("app"));
    assertWorks("next");
  }

  @Test
  void userWhoExistedBeforeTheDeclarationLosesOnlyItsPoliciesAndNoDeny() {
    putPolicy("no-delete", statement("Deny", "s3:DeleteObject", "*"));
    createUser("ann");
    createUser("bob");
    var ann = issue(S3_KEY, "ann", null).credential().id();
    var bob = issue(S3_KEY, "bob", null).credential().id();
    declareAll(false, declared("ann"), new DeclaredUser("bob", List.of("no-delete"), List.of()));
    declareAll(false);
    assertThat(findKey(ann).principal().hasPolicies()).isFalse();
    assertRefused(bob);
  }

  @Test
  void unchangedDeclarationUndoesNothingThatAnAdministratorHasRevoked() {
    var key = new DeclaredKey("app", "leaked-secret", GRANTS);
    var user = new DeclaredUser("app", List.of("readwrite"), List.of(key));
    declareAll(false, user);
    putUser("app", "rotated-secret");
    client.request(AccessContract.SET_GRANTS, new SetGrants(S3_KEY, "app", Map.of()));
    var detached = new NameChanges(List.of(), List.of("readwrite"));
    client.request(
        IdentityContract.CHANGE_USER, new ChangeUser("app", null, detached, NameChanges.NONE));

    declareAll(false, user);

    assertThat(findKey("app").secretKey()).isEqualTo("rotated-secret");
    assertThat(allows("app", S3Action.GET_OBJECT, "backups", "k")).isFalse();
  }

  @Test
  void clusterKeepsADeclaredKeyWhileAnyMemberDeclaresIt() throws SQLException {
    var self = client.env().node();
    declareAll(true, declared("app", "both", "theirs"));
    vertx
        .deployVerticle(
            new AccessVerticle()
                .configure(TestVerticles.process("peer"), settings(CONFIGURED_TOKEN)))
        .await();
    query(
        database,
        """
        INSERT INTO node (name, generation, location, version, started, last_seen, running)
        SELECT unnest(ARRAY['%s', 'peer']), 1, '', '', now(), now(), true
        """
            .formatted(self));
    Consumer<List<DeclaredUser>> onPeer =
        users ->
            client.request(
                IdentityContract.DECLARE_USERS.at("peer"),
                new DeclareUsers(users, true, List.of()));

    onPeer.accept(List.of());
    assertWorks("both", "theirs");
    var rotated = new DeclaredKey("both", "rotated-secret", Map.of());
    onPeer.accept(List.of(new DeclaredUser("app", List.of("readonly"), List.of(rotated))));
    declareAll(true, declared("app", "both", "theirs"));
    assertThat(findKey("both").secretKey()).isEqualTo("rotated-secret");

    declareAll(true);
    assertWorks("both");
    assertRefused("theirs");
    onPeer.accept(List.of());
    assertRefused("both");
  }

  @Test
  void keyThatLeftTheDeclarationOfThePreviousReleaseEndsOnceEveryMemberHasStarted()
      throws SQLException {
    declareAll(false, declared("app", "leaked", "kept"));
    query(
        database,
        """
        DELETE FROM access.node_declaration; UPDATE access.declared_user SET created = NULL;
        INSERT INTO node (name, generation, location, version, started, last_seen, running)
        VALUES ('away', 1, '', '', now(), now(), false)
        """);
    declareAll(true, declared("app", "kept"));
    assertWorks("leaked", "kept");
    declareAll(false, declared("app", "kept"));
    assertRefused("leaked");
    assertWorks("kept");
  }

  private static DeclaredUser declared(String name, String... accessKeys) {
    var keys = Stream.of(accessKeys).map(id -> new DeclaredKey(id, id + "-secret", Map.of()));
    return new DeclaredUser(name, List.of("readonly"), keys.toList());
  }

  private void declareAll(boolean clustered, DeclaredUser... users) {
    client.request(
        IdentityContract.DECLARE_USERS.at(client.env().node()),
        new DeclareUsers(List.of(users), clustered, List.of()));
  }

  private void assertWorks(String... accessKeys) {
    Stream.of(accessKeys).forEach(this::findKey);
  }

  private void assertRefused(String... accessKeys) {
    for (var id : accessKeys) {
      assertFails(FailureCode.AUTH_ERROR, () -> findKey(id));
    }
  }

  private void setKeyDisabled(String accessKey, boolean disabled) {
    client.request(IdentityContract.SET_KEY_DISABLED, new SetKeyDisabled(accessKey, disabled));
  }

  private void setUserDisabled(String name, boolean disabled) {
    client.request(
        IdentityContract.CHANGE_USER,
        new ChangeUser(name, disabled, NameChanges.NONE, NameChanges.NONE));
  }

  private void putPolicy(String name, String statement) {
    client.request(
        IdentityContract.PUT_ACCESS_POLICY,
        new PutAccessPolicy(name, "{\"Statement\":[" + statement + "]}"));
  }

  private static String statement(String effect, String action, String resource) {
    return "{\"Effect\":\"%s\",\"Action\":[\"%s\"],\"Resource\":[\"arn:aws:s3:::%s\"]}"
        .formatted(effect, action, resource);
  }

  @Test
  void enablingAKeyRevivesNothingThatItsSecretGave() throws SQLException {
    putUser("app", "leaked-secret");
    var session = requireNonNull(signIn("app", "leaked-secret").session());
    var temporary = issueTemporary("app");
    setKeyDisabled("app", true);
    setKeyDisabled("app", false);
    assertThat(opens(temporary)).isFalse();
    assertFails(FailureCode.AUTH_ERROR, () -> findSession(session));

    changePassword("app", "leaked-secret", "chosen by a thief");
    // As the previous release has left a disabled key.
    query(
        database,
        """
        ALTER TABLE access.credential DISABLE TRIGGER end_logins;
        UPDATE access.credential SET disabled = true;
        SET CONSTRAINTS ALL IMMEDIATE;
        ALTER TABLE access.credential ENABLE TRIGGER end_logins
        """);
    setKeyDisabled("app", false);
    assertFails(FailureCode.AUTH_ERROR, () -> signIn("app", "chosen by a thief"));
    assertWorks("app");
  }

  @Test
  void enablingAUserRevivesStoredCredentialsButNoSessionOrChosenPassword() {
    putUser("app", "leaked-secret");
    changePassword("app", "leaked-secret", "chosen by a thief");
    createUser("ann", MONITORING_READ);
    client.request(
        LoginContract.SET_PASSWORD, new SetPassword("ann", "set by an administrator", null));
    var token = issue(TOKEN, "ann", null).secret();
    var sessions =
        List.of(
            openSession("t", token),
            requireNonNull(signIn("ann", "set by an administrator").session()));

    for (var user : List.of("app", "ann")) {
      setUserDisabled(user, true);
      setUserDisabled(user, false);
    }

    assertFails(FailureCode.AUTH_ERROR, () -> signIn("app", "chosen by a thief"));
    sessions.forEach(session -> assertFails(FailureCode.AUTH_ERROR, () -> findSession(session)));
    assertThat(signIn("ann", "set by an administrator").user()).isEqualTo("ann");
    assertThat(findSession(openSession("u", token)).user()).isEqualTo("ann");
  }

  @Test
  void removingAGroupIsRefusedWhileThatWouldLiftADeny() {
    createUser("app");
    putPolicy("no-delete", statement("Deny", "s3:DeleteObject", "*"));
    var deny = NameChanges.adding(List.of("no-delete"));
    for (var group : List.of("first", "second")) {
      client.request(
          IdentityContract.CREATE_GROUP,
          new ChangeGroup(group, null, null, deny, NameChanges.adding(List.of("app"))));
    }
    var key = issue(S3_KEY, "app", null).credential().id();
    assertThat(statusOf(key).userPolicies()).containsExactly("no-delete");

    client.request(IdentityContract.REMOVE_GROUP, new RemoveGroup("first"));
    assertThatThrownBy(
            () -> client.request(IdentityContract.REMOVE_GROUP, new RemoveGroup("second")))
        .matches(failure -> Risk.refusedBy(failure) == Risk.WIDER_ACCESS);
    assertThat(allows(key, S3Action.DELETE_OBJECT, "backups", "k")).isFalse();
    client.request(
        IdentityContract.REMOVE_GROUP,
        new RemoveGroup("second", AcceptedRisks.of(Risk.WIDER_ACCESS)));
    assertThat(allows(key, S3Action.DELETE_OBJECT, "backups", "k")).isTrue();
  }

  @Test
  void whatTheSourceRemovesOrDisablesEndsOnceAndLocalDecisionsStay() {
    var files = importLasting();
    createUser("local");
    var local = issue(S3_KEY, "local", null).credential().id();
    assertThat(follow(files)).isEmpty();
    setKeyDisabled("erin", true);

    edit(files, "users", users -> users.remove("Carol_CI"));
    edit(files, "users", users -> users.getJsonObject("ops").put("status", "disabled"));
    edit(files, "users", users -> users.getJsonObject("alice").put("secretKey", "rotated-secret"));
    edit(files, "users", users -> users.getJsonObject("dave").put("status", "enabled"));
    edit(files, "svcaccts", keys -> keys.remove("root-app"));
    edit(files, "svcaccts", keys -> keys.getJsonObject("alice-all").put("status", "off"));
    assertThat(follow(files)).hasSize(6);

    assertRefused("Carol_CI", "ops", "root-app", "alice-all", "dave", "erin");
    assertWorks(local, "alice-photos");
    assertThat(findKey("alice").secretKey()).isEqualTo("rotated-secret");
    assertFails(FailureCode.AUTH_ERROR, () -> signIn("alice", "alice-secret"));

    setUserDisabled("ops", false);
    setKeyDisabled("root-app", false);
    putUser("alice", "chosen-here");
    assertThat(follow(files)).isEmpty();
    assertWorks("ops", "root-app");
    assertThat(findKey("alice").secretKey()).isEqualTo("chosen-here");
    assertThat(listAudit(new ListAuditEntries(null, null, null, null, 10, "disableUser")).entries())
        .extracting(AuditEntry::target)
        .containsExactlyInAnyOrder("user=carol_ci", "user=ops");
  }

  /// Without an earlier pass that recorded the source's state, as after an upgrade.
  @Test
  void rightsShrinkWithThoseAtTheSourceButNeverGrow() {
    var files = importLasting();
    var reads =
        new JsonObject("{\"Statement\":[" + statement("Allow", "s3:GetObject", "photos/*") + "]}");
    edit(files, "policies", policies -> policies.put("reads", reads));
    edit(files, "user_mappings", all -> all.getJsonObject("ops").put("policy", "reads"));
    edit(files, "user_mappings", all -> all.getJsonObject("Carol_CI").put("policy", "readwrite"));
    edit(
        files,
        "groups",
        groups -> groups.getJsonObject("Staff").put("members", List.of("Carol_CI")));
    edit(files, "svcaccts", keys -> keys.getJsonObject("root-app").put("sessionPolicy", reads));
    edit(
        files,
        "svcaccts",
        keys ->
            keys.getJsonObject("alice-photos")
                .putNull("sessionPolicy")
                .getJsonObject("claims")
                .put("sa-policy", "inherited-policy"));
    follow(files);

    for (var key : List.of("ops", "root-app", "alice-photos")) {
      assertThat(allows(key, S3Action.GET_OBJECT, "photos", "k")).as(key).isTrue();
      assertThat(allows(key, S3Action.PUT_OBJECT, "photos", "k")).as(key).isFalse();
      assertThat(allows(key, S3Action.GET_OBJECT, "home", "k")).as(key).isFalse();
    }
    assertThat(allows("Carol_CI", S3Action.PUT_OBJECT, "photos", "k")).isTrue();
    assertThat(allows("Carol_CI", S3Action.GET_OBJECT, "photos", "k")).isFalse();
    assertThat(allows("alice", S3Action.PUT_OBJECT, "photos", "k")).isTrue();
    assertThat(allows("alice", S3Action.DELETE_OBJECT, "photos", "k")).isFalse();
    assertThat(
            client
                .request(IdentityContract.LIST_GROUPS, new ListGroups())
                .groups()
                .getFirst()
                .members())
        .isEmpty();

    var readonly = NameChanges.adding(List.of("readonly"));
    client.request(
        IdentityContract.CHANGE_USER, new ChangeUser("carol_ci", null, readonly, NameChanges.NONE));
    edit(files, "user_mappings", all -> all.remove("Carol_CI"));
    edit(
        files,
        "policies",
        policies -> policies.put("reads", JsonObject.of("Statement", List.of())));
    follow(files);
    assertThat(allows("ops", S3Action.GET_OBJECT, "photos", "k")).isFalse();
    assertThat(allows("Carol_CI", S3Action.PUT_OBJECT, "photos", "k")).isFalse();
    assertThat(allows("Carol_CI", S3Action.GET_OBJECT, "photos", "k")).isTrue();
  }

  @Test
  void keysFromAnArchiveEndIfItsServerHasRevokedThemBeforeAnyPass() {
    var files = MinioIamFixture.files();
    importIam(files, "minioadmin", false);
    createUser("local");
    var local = issue(S3_KEY, "local", null).credential().id();
    var ofAlice = issue(S3_KEY, "alice", null).credential().id();
    assertWorks("alice", "alice-all", "root-app", "ops");

    edit(files, "users", users -> users.remove("alice"));
    edit(files, "users", users -> users.getJsonObject("ops").put("secretKey", "rotated-secret"));
    edit(files, "user_mappings", all -> all.remove("alice"));
    edit(files, "svcaccts", JsonObject::clear);
    follow(files);

    assertRefused("alice", "alice-all", ofAlice, "root-app", "ops");
    assertWorks("erin", "Carol_CI", local);
    putUser("ops", "chosen-here");
    setKeyDisabled("ops", false);
    assertThat(follow(files)).isEmpty();
    assertThat(findKey("ops").secretKey()).isEqualTo("chosen-here");
  }

  @Test
  void keyFromAnArchiveOfAnotherServerFollowsOnlyASourceThatHasItsSecret() throws SQLException {
    var files = MinioIamFixture.files();
    importIam(files, null, false);
    files.replaceAll((_, text) -> text.replace("2026-12-27T", "2026-12-28T"));
    edit(files, "users", users -> users.getJsonObject("ops").put("secretKey", "guessed-secret"));
    edit(files, "users", users -> users.remove("erin"));
    assertThat(requestFollow(files).unmatchedKeys()).containsExactly("erin", "ops");
    assertWorks("erin", "ops");
    setKeyDisabled("erin", true);
    // As the previous release has left it.
    query(database, "UPDATE access.credential SET import_source = NULL WHERE id = 'ops'");
    assertThat(requestFollow(files).unmatchedKeys()).containsExactly("ops");
    edit(files, "users", users -> users.clear());
    follow(files);
    assertRefused("alice", "alice-photos");
    assertThat(findKey("ops").secretKey()).isEqualTo("ops-secret");
  }

  @Test
  void sourceDoesNotBringBackASecretThatADeclarationHasReplaced() throws SQLException {
    var files = importLasting();
    declare("alice", "readonly", "declared-secret");
    declare("ops", "readonly", "declared-secret");
    query(database, "UPDATE access.credential SET import_source = NULL WHERE id = 'ops'");
    assertThat(follow(files)).isEmpty();
    assertThat(findKey("ops").secretKey()).isEqualTo("declared-secret");
  }

  private Map<String, String> importLasting() {
    var files = MinioIamFixture.files();
    files.replaceAll((_, text) -> text.replace("2027-06-01T00:00:00Z", FAR_EXPIRY.toString()));
    importFromSource(files, new SourceLimits(true, List.of(), List.of()));
    return files;
  }

  private static void edit(Map<String, String> files, String name, Consumer<JsonObject> change) {
    var path = "iam-assets/" + name + ".json";
    var json = new JsonObject(requireNonNull(files.get(path)));
    change.accept(json);
    files.put(path, json.encode());
  }

  private List<String> follow(Map<String, String> files) {
    return requestFollow(files).changes();
  }

  private FollowedIam requestFollow(Map<String, String> files) {
    var archive = Base64.getEncoder().encodeToString(MinioIamFixture.zip(files));
    return client.request(
        IamImportContract.FOLLOW_IAM, new FollowIam(archive, "import:source", false));
  }

  @Test
  void revocationOfTemporaryKeysIsJournaledAndReachesEveryNode() throws SQLException {
    var parent = issue(S3_KEY, "admin", null).credential().id();
    var revoked = issueTemporary(parent);
    var kept = issueTemporary(parent);
    var request = new RevokeTemporaryKeys(null, revoked.accessKey());
    catalog.setJournalReachable(false);
    assertFails(
        FailureCode.TIMEOUT, () -> client.request(LoginContract.REVOKE_TEMPORARY_KEYS, request));
    catalog.setJournalReachable(true);
    restart();
    assertThat(opens(revoked)).isFalse();
    assertThat(opens(kept)).isTrue();

    // Another node, whose clock is far ahead and whose event is lost.
    query(database, "INSERT INTO access.temporary_key_revocation VALUES ('user/admin', 9e13)");
    await().until(() -> !opens(kept));
    var later = issueTemporary(parent);
    assertThat(opens(later)).isTrue();
    remove(S3_KEY, parent);
    assertThat(opens(later)).isFalse();

    var ofConfiguredKey = issueTemporary("root");
    catalog.setFence(FenceCode.BEHIND);
    assertFails(
        FailureCode.UNAVAILABLE,
        () -> client.request(LoginContract.OPEN_TEMPORARY_KEY, ofConfiguredKey));
  }

  @Test
  void tagTestsOfSessionPoliciesAreJournaledSharedAndLimited() throws SQLException {
    var first = testingTag("a", "secret");
    catalog.setJournalReachable(false);
    assertFails(
        FailureCode.TIMEOUT, () -> client.request(LoginContract.ISSUE_TEMPORARY_KEY, first));
    catalog.setJournalReachable(true);
    client.request(LoginContract.ISSUE_TEMPORARY_KEY, testingTag("b", "secret"));
    assertThat(query(database, "SELECT count(*) FROM find_key_tag_policies('any', '')"))
        .isEqualTo("1");
    query(
        database,
        "INSERT INTO access.session_tag_test SELECT user_name, n, parent, groups, policy, expires"
            + " FROM access.session_tag_test, generate_series(2, %d) n"
                .formatted(SessionTagTests.MAX_PER_USER));

    client.request(LoginContract.ISSUE_TEMPORARY_KEY, testingTag("c", "secret"));
    var other = testingTag("a", "other");
    assertFails(
        FailureCode.QUOTA_EXCEEDED, () -> client.request(LoginContract.ISSUE_TEMPORARY_KEY, other));
  }

  @Test
  void temporaryKeyOfTheFormerReleaseEndsIfItsPolicyTestsTags() throws IOException {
    var sealed = new SealedRecords(ProcessKeyRings.get(data.resolve("key")));
    var plain = new TemporaryKeyScope("admin", new ParentKey("root", ""), null, null, FAR_EXPIRY);

    assertThat(
            Stream.of(plain, testingTag("a", "secret"))
                .map(scope -> sealed.seal("temporary-key/K", new TemporaryKey("s", scope, 0, null)))
                .map(token -> opens(new TemporaryKeyRef("K", token))))
        .containsExactly(true, false);
  }

  private static TemporaryKeyScope testingTag(String bucket, String value) {
    var policy =
        """
        {"Statement": {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/*",
         "Condition": {"StringNotEquals": {"S3:existingObjectTag/class": "%s"}}}}
        """
            .formatted(bucket, value);
    return new TemporaryKeyScope("admin", new ParentKey("root", ""), null, policy, FAR_EXPIRY);
  }

  private TemporaryKeyRef issueTemporary(String parent) {
    return issueTemporary("admin", parent);
  }

  private TemporaryKeyRef issueTemporary(String user, String parent) {
    var scope = new TemporaryKeyScope(user, new ParentKey(parent, ""), null, null, FAR_EXPIRY);
    var key = client.request(LoginContract.ISSUE_TEMPORARY_KEY, scope);
    return new TemporaryKeyRef(key.accessKey(), key.sessionToken());
  }

  private boolean opens(TemporaryKeyRef key) {
    try {
      client.request(LoginContract.OPEN_TEMPORARY_KEY, key);
      return true;
    } catch (KintsugiException e) {
      assertThat(e.code()).isEqualTo(FailureCode.AUTH_ERROR);
      return false;
    }
  }

  @Test
  void declarationTakesOverNoKeyAndNoRemovedName() {
    createUser("gone");
    client.request(AccessContract.REMOVE_USER, new RemoveUser("gone"));
    client.request(
        AccessContract.CREATE_CREDENTIAL,
        new CreateCredential(
            S3_KEY, "admin", "", null, GRANTS, null, null, new ChosenKey("taken", null)));
    assertFails(FailureCode.CONFLICT, () -> declare("gone", "readonly", "some-secret"));
    assertFails(FailureCode.CONFLICT, () -> declare("taken", "readonly", "some-secret"));
    assertFails(FailureCode.NOT_FOUND, () -> declare("app", "unknown", "some-secret"));
    assertThat(client.request(AccessContract.LIST_USERS, new ListUsers(null)).users()).hasSize(1);
  }

  @Test
  void concurrentDeclarationsAllSucceed() {
    var request = declaration("app", "readonly", "some-secret");
    var method = IdentityContract.DECLARE_USERS.at(client.env().node());
    Future.all(
            IntStream.range(0, 6)
                .mapToObj(_ -> client.env().bus().request(method, request))
                .toList())
        .await();
    assertThat(findKey("app").secretKey()).isEqualTo("some-secret");
  }

  private void declare(String name, String policy, String secret) {
    client.request(
        IdentityContract.DECLARE_USERS.at(client.env().node()), declaration(name, policy, secret));
  }

  private static DeclareUsers declaration(String name, String policy, String secret) {
    var key = new DeclaredKey(name, secret, Map.of());
    return new DeclareUsers(
        List.of(new DeclaredUser(name, List.of(policy), List.of(key))), false, List.of());
  }

  @Test
  void madeUpCredentialsCauseNoQueriesOfTheirOwn() throws SQLException {
    var key = issue(S3_KEY, "admin", null).credential().id();
    // A sequence counts the statements that read the table, because each evaluates the view.
    query(
        database,
        """
        CREATE SEQUENCE access.reads;
        ALTER TABLE access.credential RENAME TO stored;
        CREATE VIEW access.credential AS
          SELECT * FROM access.stored WHERE (SELECT nextval('access.reads')) > 0
        """);
    long startNanos = System.nanoTime();

    for (int i = 0; i < 100; i++) {
      var guess = "KS" + i;
      assertFails(FailureCode.AUTH_ERROR, () -> findKey(guess));
      assertFails(FailureCode.AUTH_ERROR, () -> findToken(guess));
    }

    long seconds = Duration.ofNanos(System.nanoTime() - startNanos).toSeconds();
    assertThat(Long.parseLong(query(database, "SELECT last_value FROM access.reads")))
        .isLessThanOrEqualTo(seconds + 2);
    assertThat(findKey(key).principal().credentialId()).isEqualTo(key);
  }

  @Test
  void newCredentialsWorkWithoutReadingTheOthers() throws SQLException {
    var other = issue(TOKEN, "admin", null).credential().id();
    // A name that is null makes every load of the index fail.
    query(
        database,
        "ALTER TABLE access.credential ALTER secret DROP NOT NULL;"
            + " UPDATE access.credential SET secret = NULL WHERE id = '%s'".formatted(other));
    var key = issue(S3_KEY, "admin", null).credential().id();
    var token = issue(TOKEN, "admin", null);
    assertThat(findKey(key).principal().credentialId()).isEqualTo(key);
    assertThat(findToken(token.secret()).credentialId()).isEqualTo(token.credential().id());
  }

  @Test
  void credentialThatAnotherNodeStoredIsFoundWithoutAMessage() throws SQLException {
    var token = issue(TOKEN, "admin", null);
    var hash = Digests.sha256Hex("unannounced");
    query(database, "UPDATE access.credential SET secret = '" + hash + "'");

    await()
        .ignoreExceptions()
        .until(() -> findToken("unannounced").credentialId().equals(token.credential().id()));
  }

  @Test
  void endedSessionStaysEndedAfterARestartAndDuringAnOutage() throws SQLException {
    createUser("app", MONITORING_READ);
    var ofUser = openSession("of-user", issue(TOKEN, "app", null).secret());
    var ended = openSession("ended", CONFIGURED_TOKEN);
    var open = openSession("open", CONFIGURED_TOKEN);
    client.request(AccessContract.END_BROWSER_SESSION, ended);
    client.request(AccessContract.END_BROWSER_SESSION, new BrowserSessionRef("open", "forged"));
    restart();
    assertFails(FailureCode.AUTH_ERROR, () -> findSession(ended));
    assertThat(findSession(ofUser).user()).isEqualTo("app");
    client.request(AccessContract.REMOVE_USER, new RemoveUser("app"));
    assertFails(FailureCode.AUTH_ERROR, () -> findSession(ofUser));

    query(database, "ALTER TABLE access.ended_session RENAME TO unreadable");
    assertThat(findSession(open).user()).isEqualTo("admin");
    assertFails(FailureCode.AUTH_ERROR, () -> findSession(ended));
  }

  private BrowserSessionRef openSession(String id, String token) {
    var request = new OpenBrowserSession(id, Digests.sha256Hex(token));
    return new BrowserSessionRef(
        id, client.request(AccessContract.OPEN_BROWSER_SESSION, request).secret());
  }

  private Principal findSession(BrowserSessionRef session) {
    return client.request(AccessContract.FIND_BROWSER_SESSION, session);
  }

  @Test
  void invalidRequestsAreRejected() {
    createUser("app", MONITORING_READ);
    var token = issue(TOKEN, "app", null);
    var id = token.credential().id();

    assertFails(FailureCode.CONFLICT, () -> createUser("app"));
    assertFails(FailureCode.INVALID_REQUEST, () -> createUser("A\0"));
    assertFails(FailureCode.NOT_FOUND, () -> issue(TOKEN, "nobody", null));
    assertFails(FailureCode.INVALID_REQUEST, () -> issue(TOKEN, "app", List.of(ADMIN)));
    assertFails(
        FailureCode.CONFLICT,
        () -> client.request(AccessContract.REMOVE_USER, new RemoveUser("admin")));
    assertFails(
        FailureCode.INVALID_REQUEST,
        () ->
            client.request(
                AccessContract.SET_GRANTS,
                new SetGrants(TOKEN, id, Map.of("*-logs", GrantLevel.READ))));
    assertFails(FailureCode.NOT_FOUND, () -> remove(S3_KEY, id));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(id));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("\0"));
    assertThatThrownBy(() -> remove(TOKEN, token.secret())).hasMessageNotContaining(token.secret());
  }

  @Test
  void secretsAreUnreadableWithoutTheClusterKey() throws Exception {
    var initial = createInitial();
    var accessKey = requireNonNull(initial.accessKey());
    var rows = query(database, "SELECT string_agg(c::text, ' ') FROM access.credential c");

    for (var stored : List.of(rows, initial.toString(), findKey(accessKey).toString())) {
      assertThat(stored)
          .contains(accessKey)
          .doesNotContain(requireNonNull(initial.token()), requireNonNull(initial.secretKey()));
    }

    writeClusterKey();
    restart();
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(accessKey));
  }

  @Test
  void initialCredentialsAreIssuedOnceAndNeverIntoAFencedDatabase() {
    catalog.setFence(FenceCode.LOST);
    var fenced = createInitial();
    assertThat(fenced.token()).isNull();
    assertThat(fenced.accessKey()).isNull();
    assertThat(findToken(requireNonNull(fenced.temporaryToken())).permissions())
        .containsExactly(ADMIN);

    catalog.setFence(FenceCode.READY);
    catalog.setJournalReachable(false);
    var token = requireNonNull(createInitial().token());
    catalog.setJournalReachable(true);
    assertThat(createInitial()).isEqualTo(InitialCredentials.NONE);

    remove(TOKEN, findToken(token).credentialId());
    restart();
    assertThat(createInitial()).isEqualTo(InitialCredentials.NONE);
  }

  @Test
  @Tag("long")
  void initialCredentialsAreReturnedWhileTheJournalHangs() {
    catalog.hangJournal();

    assertThat(findToken(requireNonNull(createInitial().token())).permissions()).contains(ADMIN);
  }

  /// A token without its key would be lost, or be shown by another node than the key.
  @Test
  void initialCredentialsAreIssuedTogetherOrNotAtAll() throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute(
          "ALTER TABLE access.bootstrap ADD CONSTRAINT no_key CHECK (kind = 'token')");
      assertThatThrownBy(this::createInitial).isInstanceOf(KintsugiException.class);
      statement.execute("ALTER TABLE access.bootstrap DROP CONSTRAINT no_key");
    }

    var initial = createInitial();

    assertThat(initial.token()).isNotNull();
    assertThat(initial.secretKey()).isNotNull();
  }

  @Test
  void revocationTakesEffectAtOnceButIsAcknowledgedOnlyWhenJournaled() throws SQLException {
    createUser("app", MONITORING_READ);
    var key = issue(S3_KEY, "admin", null).credential().id();
    var userKey = issue(S3_KEY, "app", null).credential().id();

    catalog.setJournalReachable(false);
    for (int attempt = 0; attempt < 2; attempt++) {
      assertFails(FailureCode.TIMEOUT, () -> remove(S3_KEY, key));
      assertFails(
          FailureCode.TIMEOUT,
          () -> client.request(AccessContract.REMOVE_USER, new RemoveUser("app")));
    }
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(key));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(userKey));

    catalog.setJournalReachable(true);
    assertFails(FailureCode.NOT_FOUND, () -> remove(S3_KEY, key));
    assertThat(query(database, "SELECT string_agg(id, ' ') FROM access.revoked_credential"))
        .contains(key, userKey);
  }

  @Test
  void fencedCatalogRefusesChangesAndDistrustsStoredCredentials() {
    var token = issue(TOKEN, "admin", null).secret();
    var key = issue(S3_KEY, "admin", null).credential().id();

    catalog.setFence(FenceCode.BEHIND);

    assertFails(FailureCode.UNAVAILABLE, () -> createUser("app"));
    assertFails(FailureCode.UNAVAILABLE, () -> remove(S3_KEY, key));
    assertFails(FailureCode.UNAVAILABLE, () -> findKey(key));
    assertThat(findToken(token).unconfirmed()).isTrue();
    assertThat(findToken(CONFIGURED_TOKEN).unconfirmed()).isFalse();
  }

  @Test
  void onlyConfiguredAndInitialTokensWorkWhileTheDatabaseIsDown() throws SQLException {
    var initial = requireNonNull(createInitial().token());
    var other = issue(TOKEN, "admin", null).secret();

    var name = database.database();
    var server = database.withDatabase("postgres");
    query(server, "ALTER DATABASE " + name + " ALLOW_CONNECTIONS false");
    query(
        server,
        "SELECT count(pg_terminate_backend(pid, 5000)) FROM pg_stat_activity WHERE datname = '%s'"
            .formatted(name));

    assertThat(findToken(CONFIGURED_TOKEN).permissions()).containsExactly(ADMIN);
    assertThat(findToken(initial).permissions()).containsExactly(ADMIN);
    assertThatThrownBy(() -> findToken(other))
        .isInstanceOfSatisfying(
            KintsugiException.class, e -> assertThat(e.code().status()).isEqualTo(503));
  }

  @Test
  void auditLogIsPagedNewestFirstAndKeepsOutcomes() {
    var first = auditEntry(1, "ann", "OK");
    var second = auditEntry(2, "bob", "CONFLICT");
    var third = auditEntry(3, "ann", null);
    for (var entry :
        List.of(auditEntry(1, "ann", null), first, second, auditEntry(2, "bob", null), third)) {
      client.request(AccessContract.RECORD_AUDIT_ENTRY, entry);
    }

    var page = listAudit(new ListAuditEntries(null, null, null, null, 2, null));
    assertThat(page.entries()).containsExactly(third, second);
    assertThat(listAudit(new ListAuditEntries(null, null, null, page.nextCursor(), 2, null)))
        .isEqualTo(new AuditPage(List.of(first), null));
    assertThat(
            listAudit(new ListAuditEntries(null, "ann", second.time(), null, 10, null)).entries())
        .containsExactly(third);
  }

  @Test
  void failedLoginsDisplaceOnlyThoseOfTheBusiestClient() throws SQLException {
    var change = auditEntry(1, "ann", "OK");
    client.request(AccessContract.RECORD_AUDIT_ENTRY, change);
    query(
        database,
        """
        INSERT INTO access.audit_entry
          (id, time, node, user_name, credential_id, protocol, client, action, target)
        SELECT n, now(), 'n', '', '', 's3', CASE n WHEN 0 THEN 'rare' ELSE 'old' END, 'failedLogin', ''
        FROM generate_series(0, %s) n
        """
            .formatted(AuditRepository.MAX_FAILED_LOGIN_ENTRIES));

    client.request(
        AccessContract.RECORD_FAILED_LOGIN,
        new FailedLogin("n", "s3", "new", LoginFailure.UNKNOWN, "", ""));

    await()
        .until(() ->
            query(database, "SELECT count(*) FROM access.audit_entry WHERE id = '1'").equals("0"));
    assertThat(query(database, "SELECT client FROM access.audit_entry WHERE id = '0'"))
        .isEqualTo("rare");
    assertThat(
            listAudit(new ListAuditEntries(AuditKind.FAILED_LOGINS, null, null, null, 2, null))
                .entries())
        .extracting(AuditEntry::client)
        .containsExactly("new", "old");
    assertThat(
            listAudit(new ListAuditEntries(AuditKind.CHANGES, null, null, null, 2, null)).entries())
        .containsExactly(change);
  }

  @Test
  void repeatedS3ChangesShareAnEntryThatHidesNoOtherChange() {
    int own = AuditLimiter.S3_CHANGES_PER_DAY;
    for (int i = 0; i < own + 10; i++) {
      var target = i == own + 5 ? "/payroll" : "/own";
      var time = Instant.ofEpochSecond(i);
      var call = new AuditEntry("e" + i, time, "n", "ann", "k", "s3", "::1", "a", target, null);
      client.request(
          AccessContract.ADMIT_AUDIT_ENTRY, call.withResult(target, "RATE_LIMIT_EXCEEDED"));
      client.request(AccessContract.RECORD_AUDIT_ENTRY, call);
      client.request(AccessContract.RECORD_AUDIT_ENTRY, call.withResult(target, "OK"));
    }

    assertThat(listAudit(new ListAuditEntries(null, null, null, null, 100, null)).entries())
        .hasSize(own + 2)
        .extracting(AuditEntry::target)
        .startsWith("calls=9 since=1970-01-01T00:00:20Z last: /own", "/payroll", "/own");
  }

  @Test
  void oldAuditEntriesAreFoundByWholeNames() throws SQLException {
    var old =
        new AuditEntry(
            "old", Instant.EPOCH, "n", "ann", "KEY", "s3", "::1", "deleteBucket", "/payroll", "OK");
    client.request(AccessContract.RECORD_AUDIT_ENTRY, old);
    var longest = new String(new Random(1).ints(1_200, 0x4e00, 0x9000).toArray(), 0, 1_200);
    client.request(
        AccessContract.RECORD_AUDIT_ENTRY, auditEntry(1, "bob", null).withResult(longest, "OK"));
    query(
        database,
        """
        INSERT INTO access.audit_entry
          (id, time, node, user_name, credential_id, protocol, client, action, target)
        SELECT n, now(), '', '', '', '', '', '', '' FROM generate_series(0, 50000) n
        """);

    for (var search : List.of("payroll", "Delete bucket", "key", "pay")) {
      assertThat(listAudit(new ListAuditEntries(null, null, null, null, 9, search)).entries())
          .as(search)
          .isEqualTo(search.equals("pay") ? List.of() : List.of(old));
    }
    assertThat(listAudit(new ListAuditEntries(null, "ann", Instant.EPOCH, null, 9, null)).entries())
        .containsExactly(old);
  }

  @Test
  void statusHasTheLatestUseAndSaysWhyAKeyDoesNotWork() throws SQLException {
    createUser("app");
    var id = issue(S3_KEY, "app", null).credential().id();
    assertThat(statusOf(id))
        .isEqualTo(new CredentialStatus(CredentialState.ACTIVE, null, List.of()));
    for (var time : List.of(FAR_EXPIRY, FAR_EXPIRY.minusSeconds(60))) {
      client.env().bus().publish(AccessContract.CREDENTIAL_USED, new CredentialUsed(id, time));
    }
    await().until(() -> FAR_EXPIRY.equals(statusOf(id).lastUsed()));

    query(database, "UPDATE access.credential SET policy = '{}'");
    assertThat(statusOf(id).state()).isEqualTo(CredentialState.UNUSABLE);
    query(database, "INSERT INTO access.identity_user VALUES ('app', true, '{}', '{}')");
    assertThat(statusOf(id).state()).isEqualTo(CredentialState.USER_DISABLED);
    query(database, "UPDATE access.credential SET disabled = true");
    assertThat(statusOf(id).state()).isEqualTo(CredentialState.DISABLED);
    query(database, "UPDATE access.credential SET expires = created");
    assertThat(statusOf(id).state()).isEqualTo(CredentialState.EXPIRED);
  }

  @Test
  void siteKeyEndsWithItsSuccessorOrItsRevocation() {
    var first =
        client.request(SiteAccessContract.ISSUE_SITE_KEY, new IssueSiteKey(List.of(), false));
    var key =
        client.request(SiteAccessContract.ISSUE_SITE_KEY, new IssueSiteKey(List.of("abc"), false));
    var grants = Map.of("abc", GrantLevel.READ);
    var site = new Principal(Principal.SITE_USER, key.accessKey(), List.of(), grants, null);
    assertThat(findKey(key.accessKey())).isEqualTo(new S3Key(site, key.secretKey()));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(first.accessKey()));
    client.request(SiteAccessContract.REVOKE_SITE_KEY, new RevokeSiteKey(false));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey(key.accessKey()));
  }

  @Test
  void siteReceivesConfinedIdentitiesAndKeepsItsOwn() throws SQLException {
    var quotas = recordQuotas();
    becomeReplica();
    createUser("local");
    var own = issue(S3_KEY, "local", null);
    var all = BuiltInPolicies.DOCUMENTS.get("readwrite");
    var set =
        List.of(
            sharedKey("ANN", "ann", GRANTS),
            sharedUser("ann", "group/team"),
            new SharedIdentity("group/team", false, List.of("policy/all"), null, null, null),
            new SharedIdentity("policy/all", false, List.of(), all, null, null));
    var hostile = new ArrayList<>(set);
    hostile.add(sharedUser("admin"));
    hostile.add(sharedUser("local"));
    hostile.add(sharedKey("INTRUDER", "local", GRANTS));
    hostile.add(sharedKey(own.credential().id(), "ann", GRANTS));
    assertThat(applyIdentities(hostile)).hasSize(4);
    assertThat(quotas).containsExactly(new SetUserQuota("ann", 5L, 0L));
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("INTRUDER"));
    assertThat(findKey(own.credential().id()).secretKey()).isEqualTo(own.secret());
    assertThat(findKey("ANN").principal().policiesOrNone().attached()).containsExactly(all);
    assertThat(reachOf("ANN")).containsExactly("backups");

    for (var malformed :
        List.of(
            sharedKey("ROOT", "admin", Map.of("*", GrantLevel.OWNER)),
            sharedKey(AccessSyntax.SITE_KEY_PREFIX + "X", "admin", GRANTS),
            sharedUser(Principal.SITE_USER),
            new SharedIdentity("policy/readonly", false, List.of(), all, null, null),
            new SharedIdentity("key/EMPTY", false, List.of(), null, null, null))) {
      assertFails(FailureCode.INVALID_REQUEST, () -> applyIdentities(List.of(malformed)));
    }
    assertThat(applyIdentities(set)).isEmpty();
    assertThat(query(database, "SELECT count(*) FROM access.audit_entry")).isEqualTo("4");

    applyIdentities(List.of());
    assertFails(FailureCode.AUTH_ERROR, () -> findKey("ANN"));
    assertThat(query(database, "SELECT count(*) FROM access.identity_policy")).isEqualTo("0");
    applyIdentities(set);
    query(database, "UPDATE site SET role = 'primary'");
    await().until(() -> reachOf("ANN").equals(List.of("backups", "new")));
  }

  @Test
  void siteSendsNoAdministratorAndFollowsChangesAfterASwitch() throws SQLException {
    recordQuotas();
    createInitial();
    createUser("boss", ADMIN);
    issue(S3_KEY, "boss", null);
    client.request(SiteAccessContract.ISSUE_SITE_KEY, new IssueSiteKey(List.of(), false));
    var app = issue(S3_KEY, "admin", null).credential().id();
    var login = new ChosenKey("Ann", "first-secret");
    client.request(IdentityContract.PUT_KEY_USER, new PutKeyUser(login, false, false, null));
    issue(TOKEN, "ann", null);
    assertThat(exportIdentities("other")).hasSize(2);
    var sent = exportIdentities("backups");
    assertThat(sent)
        .extracting(SharedIdentity::id)
        .containsExactlyInAnyOrder("user/ann", "key/Ann", "key/" + app);
    assertThat(reachOf(app)).hasSize(3);

    becomeReplica();
    assertThat(applyIdentities(sent)).isEmpty();
    assertThat(reachOf(app)).containsExactly("backups");
    assertThat(query(database, "SELECT min(shared) FROM access.credential")).isEqualTo("sent");

    applyIdentities(List.of(sharedUser("ann"), sharedKey("Ann", "ann", GRANTS)));
    assertThat(statusOf(app).state()).isEqualTo(CredentialState.DISABLED);
    assertThat(findKey("Ann").secretKey()).isEqualTo("shared-secret");
    assertThat(query(database, "SELECT count(*) FROM access.user_password")).isEqualTo("0");
  }

  @Test
  void siteKeepsTheGroupAndPolicyOfItsAdministrator() throws SQLException {
    recordQuotas();
    createUser("boss", ADMIN);
    var key = issue(S3_KEY, "boss", null).credential().id();
    var all = BuiltInPolicies.DOCUMENTS.get("readwrite");
    var policy = new SharedIdentity("policy/all", false, List.of(), all, null, null);
    var team = new SharedIdentity("group/team", false, List.of(policy.id()), null, null, null);
    var set = new IdentitySet(List.of(policy, team, sharedUser("ann", team.id())));
    assertThat(client.request(SiteAccessContract.APPLY_IDENTITIES, set).changes()).isEqualTo(4);
    query(
        database,
        """
        UPDATE access.identity_policy SET shared = 'sent';
        UPDATE access.identity_group SET shared = 'sent';
        DELETE FROM access.identity_user WHERE name = 'boss';
        UPDATE access.identity_user SET name = 'boss' WHERE name = 'ann'
        """);
    becomeReplica();
    assertThat(applyIdentities(List.of(policy, team))).isEmpty();

    var deny =
        new SharedIdentity(policy.id(), false, List.of(), BuiltInPolicies.DENY_ALL, null, null);
    var disabled = new SharedIdentity(team.id(), true, List.of(), null, null, null);
    assertThat(applyIdentities(List.of(deny, disabled))).hasSize(2);
    applyIdentities(List.of());
    assertThat(findKey(key).principal().policiesOrNone().attached()).containsExactly(all);
  }

  @Test
  void whatWasRevokedOnTheReplicaStaysSoWhateverThePrimaryChanges() throws SQLException {
    recordQuotas();
    becomeReplica();
    var set = new ArrayList<SharedIdentity>();
    for (var name : List.of("removed", "off", "narrow", "blocked", "gone", "follows")) {
      set.add(sharedUser(name));
      set.add(sharedKey("KEY" + name, name, GRANTS));
    }
    applyIdentities(set);
    var read = Map.of("backups", GrantLevel.READ);
    remove(S3_KEY, "KEYremoved");
    client.request(IdentityContract.SET_KEY_DISABLED, new SetKeyDisabled("KEYoff", true));
    client.request(AccessContract.SET_GRANTS, new SetGrants(S3_KEY, "KEYnarrow", read));
    client.request(
        IdentityContract.CHANGE_USER,
        new ChangeUser("blocked", true, NameChanges.NONE, NameChanges.NONE));
    client.request(AccessContract.REMOVE_USER, new RemoveUser("gone"));

    applyIdentities(set.stream().map(each -> each.withDisabled(true)).toList());
    assertRefused("KEYfollows");
    assertThat(applyIdentities(set)).hasSize(6);
    assertRefused("KEYremoved", "KEYoff", "KEYblocked", "KEYgone");
    assertThat(findKey("KEYnarrow").principal().grants()).isEqualTo(read);
    assertThat(findKey("KEYfollows").principal().grants()).isEqualTo(GRANTS);

    set.replaceAll(each ->
        each.key() == null
            ? each
            : sharedKey(
                each.id().substring(4), each.id().substring(7), Map.of("*", GrantLevel.READ)));
    applyIdentities(set);
    assertRefused("KEYremoved", "KEYoff", "KEYblocked", "KEYgone", "KEYnarrow");
    assertThat(findKey("KEYfollows").principal().grants()).containsOnlyKeys("*");
  }

  @Test
  void upgradeDisablesKeyThatReplicationHadBroughtBack() throws Exception {
    recordQuotas();
    becomeReplica();
    var set = new ArrayList<>(List.of(sharedUser("ann")));
    Stream.of("BACK", "AGAIN", "GONE").forEach(id -> set.add(sharedKey(id, "ann", GRANTS)));
    applyIdentities(set);
    applyIdentities(set.stream().filter(each -> !each.id().equals("key/AGAIN")).toList());
    applyIdentities(set);
    remove(S3_KEY, "GONE");
    var migration =
        Files.readString(Path.of("src/main/resources/db/access/V6__identity_agreements.sql"));
    query(
        database,
        "SET search_path = access; DELETE FROM shared_identity;"
            + " INSERT INTO revoked_credential (id) VALUES ('BACK');"
            + migration.substring(migration.indexOf("WITH revoked_here")));

    applyIdentities(set);

    assertRefused("BACK", "GONE");
    assertThat(reachOf("AGAIN")).containsExactly("backups");
  }

  @Test
  void upgradeDisablesWhatReplicationHadEnabledAgain() throws Exception {
    recordQuotas();
    becomeReplica();
    var set = new ArrayList<>(List.of(sharedUser("ann"), sharedUser("bob"), sharedUser("eve")));
    Stream.of("OFF", "VIAMC", "BACKON", "DENIED")
        .forEach(id -> set.add(sharedKey(id, "ann", GRANTS)));
    set.addAll(List.of(sharedKey("BOB", "bob", GRANTS), sharedKey("EVE", "eve", GRANTS)));
    applyIdentities(set);
    for (var id : List.of("OFF", "BACKON")) {
      audit("changeS3Key", "/api/v1/keys/%1$s access_key=%1$s disabled=true".formatted(id), "OK");
    }
    audit("changeS3Key", "/api/v1/keys/BACKON access_key=BACKON user=ann disabled=false", "OK");
    audit("changeS3Key", "/api/v1/keys/DENIED disabled=true", "FORBIDDEN");
    audit("changeS3Key", "/minio/update-service-account accessKey=VIAMC newStatus=\"off\"", "OK");
    audit("changeUser", "/minio/set-user-status accessKey=Bob status=disabled", "OK");
    audit("changeUser", "/api/v1/users/eve name=eve permissions=[] disabled=true", "OK");
    for (var identity : set) {
      audit("receiveIdentity", identity.id(), "OK");
    }
    audit("changeUser", "/api/v1/users/eve name=eve disabled=false policies=[]", "OK");
    query(database, "DELETE FROM access.shared_identity");

    closeEarlierRevocations();
    applyIdentities(set);

    assertRefused("OFF", "VIAMC", "BOB", "EVE");
    assertWorks("BACKON", "DENIED");
  }

  @Test
  void keysFromAnArchiveOfTheFormerReleaseFollowTheServerThatHasOneOfThem() throws Exception {
    var files = MinioIamFixture.files();
    importIam(files, "minioadmin", false);
    query(
        database,
        """
        INSERT INTO access.audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                        action, target, outcome)
        SELECT id, CASE WHEN id = 'root-app' THEN 2 ELSE 1 END * interval '1 hour' + now(),
               '', 'admin', '', 'rest', '', 'importIdentity', 'key=' || id, 'OK'
          FROM access.credential WHERE import_source IS NOT NULL;
        UPDATE access.credential SET import_source = NULL
        """);
    var local = issue(S3_KEY, "alice", null).credential().id();
    closeEarlierRevocations();

    var ofAnotherServer = new TreeMap<>(files);
    ofAnotherServer.replaceAll((_, _) -> "{}");
    assertThat(requestFollow(ofAnotherServer).unmatchedKeys()).contains("alice-photos");
    assertWorks("alice", "alice-photos");
    assertRefused("root-app");

    edit(files, "svcaccts", all -> all.remove("alice-photos"));
    follow(files);
    assertRefused("alice-photos");
    assertWorks("alice", "alice-all", local);
    setKeyDisabled("alice-photos", false);
    follow(files);
    assertWorks("alice-photos");
  }

  private void audit(String action, String target, String outcome) throws SQLException {
    var user = action.equals("receiveIdentity") ? "site:peer" : "admin";
    query(
        database,
        """
        INSERT INTO access.audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                        action, target, outcome)
        VALUES (gen_random_uuid(), now(), '', '%s', '', 'rest', '', '%s', '%s', '%s')
        """
            .formatted(user, action, target, outcome));
  }

  private void closeEarlierRevocations() throws Exception {
    var migration = Path.of("src/main/resources/db/access/V10__earlier_revocations.sql");
    query(database, "SET search_path = access;" + Files.readString(migration));
  }

  @Test
  void rejoinKeepsRevocationsEvenIfTheirExportWasLost() throws SQLException {
    recordQuotas();
    createUser("app");
    var keys =
        Stream.generate(() -> issue(S3_KEY, "app", null).credential().id()).limit(4).toList();
    var ofSurvivor = exportIdentities("backups");
    remove(S3_KEY, keys.get(0));
    client.request(IdentityContract.SET_KEY_DISABLED, new SetKeyDisabled(keys.get(1), true));
    var read = Map.of("backups", GrantLevel.READ);
    client.request(AccessContract.SET_GRANTS, new SetGrants(S3_KEY, keys.get(2), read));
    exportIdentities("backups");

    becomeReplica();
    assertThat(applyIdentities(ofSurvivor)).hasSize(3);

    assertRefused(keys.get(0), keys.get(1), keys.get(2));
    assertThat(reachOf(keys.get(3))).containsExactly("backups");
  }

  @Test
  void reusedNameGetsNothingOfTheFormerUserOrGroup() throws SQLException {
    recordQuotas();
    becomeReplica();
    var all = BuiltInPolicies.DOCUMENTS.get("readwrite");
    var team = new SharedIdentity("group/team", false, List.of(), null, null, null, "first");
    applyIdentities(List.of(team, sharedUser("ann").withIncarnation("first")));
    var ofAnn = issue(S3_KEY, "ann", null).credential().id();
    createUser("local");
    var ofLocal = issue(S3_KEY, "local", null).credential().id();
    client.request(
        IdentityContract.CHANGE_USER,
        new ChangeUser("local", null, NameChanges.NONE, NameChanges.adding(List.of("team"))));

    var uses = List.of("policy/readwrite");
    var next = new SharedIdentity(team.id(), false, uses, null, null, null, "second");
    assertThat(applyIdentities(List.of(next, sharedUser("ann").withIncarnation("second"))))
        .singleElement()
        .asString()
        .contains("group/team");

    assertRefused(ofAnn);
    assertThat(findKey(ofLocal).principal().policiesOrNone().attached()).doesNotContain(all);
  }

  @Test
  void newUserArrivesOnlyOnceTheCatalogHasClearedTheReusedName() throws SQLException {
    recordQuotas();
    becomeReplica();
    var ann = sharedUser("ann").withIncarnation("first");
    applyIdentities(List.of(ann, sharedUser("dan").withIncarnation("first")));
    applyIdentities(List.of(ann));
    assertThat(clearedNames).isEmpty();
    var next =
        List.of(
            ann.withIncarnation("second"),
            sharedUser("dan").withIncarnation("second"),
            sharedUser("eve").withIncarnation("first"),
            sharedKey("DAN", "dan", GRANTS));

    clearingFails = true;
    assertThatThrownBy(() -> applyIdentities(next)).hasMessageContaining("interrupted");
    restart();
    assertRefused("DAN");

    clearingFails = false;
    applyIdentities(next);
    applyIdentities(next);
    assertThat(clearedNames).containsExactlyInAnyOrder("ann", "dan");
    assertThat(findKey("DAN").principal().user()).isEqualTo("dan");
  }

  /// Has two pages.
  private Future<ClearedPage> clearNames(ClearUserNames request) {
    if (request.after() == null) {
      return Future.succeededFuture(new ClearedPage("second"));
    }
    if (clearingFails) {
      return Future.failedFuture(KintsugiException.conflict("The clearing was interrupted"));
    }
    clearedNames.addAll(request.users());
    return Future.succeededFuture(new ClearedPage(null));
  }

  @Test
  void replicaThatWouldMissARevocationLetsNoReceivedKeyIn() throws SQLException {
    recordQuotas();
    becomeReplica();
    var set = List.of(sharedUser("ann"), sharedKey("ANN", "ann", GRANTS));
    applyIdentities(set);
    client.request(SiteAccessContract.SUSPEND_IDENTITIES, new SuspendIdentities());
    await().until(() -> reachOf("ANN").isEmpty());
    applyIdentities(set);
    await().until(() -> reachOf("ANN").equals(List.of("backups")));
    query(database, "UPDATE site SET options = '{\"identities\": false}'");
    await().until(() -> reachOf("ANN").isEmpty());

    query(database, "UPDATE access.app_user SET permissions = '{admin}'");
    applyIdentities(List.of(sharedUser("ann")));
    assertRefused("ANN");
  }

  @Test
  void plannedSwitchSendsNoneOfTheSitesOwnUsers() {
    recordQuotas();
    createUser("own");
    issue(S3_KEY, "admin", null);
    client.request(SiteAccessContract.ISSUE_SITE_KEY, new IssueSiteKey(List.of(), true));
    issue(S3_KEY, "own", null);
    createUser("later");

    assertThat(exportIdentities("backups")).map(SharedIdentity::id).containsExactly("user/later");
    client.request(SiteAccessContract.REVOKE_SITE_KEY, new RevokeSiteKey(true));
    assertThat(exportIdentities("backups")).hasSize(4);
  }

  @Test
  void receivedGroupDeniesEverywhereButAllowsOnlyInReplicatedBuckets() throws SQLException {
    recordQuotas();
    becomeReplica();
    var deny = BuiltInPolicies.DENY_ALL;
    var all = BuiltInPolicies.DOCUMENTS.get("readwrite");
    applyIdentities(
        List.of(
            new SharedIdentity("policy/none", false, List.of(), deny, null, null),
            new SharedIdentity("group/interns", false, List.of("policy/none"), null, null, null),
            new SharedIdentity(
                "group/staff", false, List.of("policy/readwrite"), null, null, null)));
    query(
        database, "INSERT INTO access.identity_group VALUES ('local', false, '{}', '{readonly}')");

    var onReplica = findPerson("local", "interns", "staff");
    assertThat(onReplica.policiesOrNone().attached())
        .containsExactly(
            BuiltInPolicies.DOCUMENTS.get("readonly"),
            BucketPolicyParser.keepDenyStatements(deny).orElseThrow());
    assertThat(onReplica.reaches("own", false)).isTrue();

    query(database, "UPDATE site SET role = 'primary'");
    var intern = findPerson("local", "interns");
    assertThat(intern.policiesOrNone().attached()).contains(deny);
    assertThat(intern.reaches("own", false)).isTrue();
    assertThat(intern.isReplicated()).isTrue();
    var staff = findPerson("local", "interns", "staff");
    assertThat(staff.policiesOrNone().attached()).contains(all);
    assertThat(findPerson("staff").reaches("own", false)).isFalse();
    var both = findPerson("local", "staff");
    var rules = BucketAccessRules.DEFAULT;
    assertThat(isAllowed(rules, both, S3Action.PUT_OBJECT, "backups")).isTrue();
    assertThat(isAllowed(rules, both, S3Action.GET_OBJECT, "own")).isTrue();
    assertThat(isAllowed(rules, both, S3Action.PUT_OBJECT, "own")).isFalse();
    assertThat(isAllowed(rules.forTree(), both, S3Action.GET_OBJECT, "tree")).isTrue();
    assertThat(isAllowed(rules.forTree(), both, S3Action.PUT_OBJECT, "tree")).isFalse();
    assertThat(isAllowed(rules, staff, S3Action.GET_OBJECT, "own")).isFalse();
  }

  private static boolean isAllowed(
      BucketAccessRules rules, Principal caller, S3Action action, String bucket) {
    var request = new AccessRequest(caller, action, bucket, "k", _ -> List.of());
    return rules.decide(request, Map.of()).isAllowed();
  }

  private Principal findPerson(String... groups) {
    var db = FeatureDatabase.open(vertx, database, "access", 1).await();
    var rights =
        client.create(() ->
            new IdentityRepository(db, new SiteReachResolver(client.env(), db))
                .rightsOf("oidc:cy", List.of(groups))
                .eventually(db::close));
    return rights.await().applyTo(new Principal("oidc:cy", "oidc:cy", List.of(), Map.of(), null));
  }

  @Test
  void replicaEndsTemporaryKeysOncePerRevocationAndSparesItsOwnUsers() throws SQLException {
    recordQuotas();
    becomeReplica();
    createUser("local");
    var users = List.of(sharedUser("ann"), sharedUser("local"));
    applyIdentities(users);
    var names = List.of("oidc:cy", "ann", "local", "admin");
    var revoked = new HashMap<String, Long>();
    names.forEach(name -> revoked.put("user/" + name, 1L));
    var before = names.stream().map(name -> issueTemporary(name, "PARENT")).toList();
    client.request(SiteAccessContract.APPLY_IDENTITIES, new IdentitySet(users, List.of(), revoked));
    assertThat(before).map(this::opens).containsExactly(false, false, true, true);

    var later = issueTemporary("oidc:cy", "PARENT");
    client.request(SiteAccessContract.APPLY_IDENTITIES, new IdentitySet(users, List.of(), revoked));
    assertThat(opens(later)).isTrue();
    revoked.put("user/oidc:cy", 2L);
    client.request(SiteAccessContract.APPLY_IDENTITIES, new IdentitySet(users, List.of(), revoked));
    assertThat(opens(later)).isFalse();
    assertThat(exportSet().revocations()).isEmpty();
  }

  @Test
  void siteSendsRevocationsAndQuotasOfThoseWhoCanUseTheOtherSite() {
    recordQuotas();
    createUser("ann");
    createUser("boss", ADMIN);
    var app = issue(S3_KEY, "admin", null).credential().id();
    for (var user : List.of("oidc:cy", "ann", "boss", "admin")) {
      client.request(LoginContract.REVOKE_TEMPORARY_KEYS, new RevokeTemporaryKeys(user, null));
    }
    setQuota("oidc:cy", 5L, 1L);

    var set = exportSet();
    assertThat(set.revocations()).containsOnlyKeys("user/oidc:cy", "user/ann", "key/" + app);
    assertThat(set.externalUsers()).containsExactly(new SharedUser("oidc:cy", 5L, 1L));
  }

  @ParameterizedTest
  @ValueSource(strings = {"oidc:cy", "ann"})
  void replicaFollowsAQuotaButNeverLiftsItsOwnLimit(String user) throws SQLException {
    recordQuotas();
    becomeReplica();
    assertThat(receiveQuota(user, 5L, 1L)).containsExactly(5L, 1L);
    assertThat(receiveQuota(user, 50L, 500L)).containsExactly(50L, 500L);
    assertThat(receiveQuota(user, null, 100L)).containsExactly(null, 100L);

    setQuota(user, 10L, null);
    assertThat(receiveQuota(user, 50L, 2L)).containsExactly(10L, 2L);
    assertThat(receiveQuota(user, 5L, 2L)).containsExactly(5L, 2L);
    assertThat(receiveQuota(user, null, 100L)).containsExactly(10L, 100L);

    // As the primary, this site sets the limit for both.
    setQuota(user, 20L, null);
    exportSet();
    assertThat(receiveQuota(user, 50L, 100L)).containsExactly(50L, 100L);
  }

  @Test
  void replicaFollowsAQuotaThatThePrimaryHasChangedDuringItsUpgrade() throws SQLException {
    recordQuotas();
    becomeReplica();
    receiveQuota("ann", 5L, 1L);
    // 1.0.0-rc.3 has stored no agreements.
    query(database, "DELETE FROM access.shared_identity");

    assertThat(receiveQuota("ann", 50L, 2L)).containsExactly(50L, 2L);
    setQuota("ann", 10L, null);
    assertThat(receiveQuota("ann", 60L, 3L)).containsExactly(10L, 3L);
  }

  @Test
  void replicaKeepsTheQuotaThatAPersonHadBeforeTheJoin() throws SQLException {
    recordQuotas();
    setQuota("oidc:cy", 5L, 500L);
    becomeReplica();
    assertThat(receiveQuota("oidc:cy", 5L, 100L)).containsExactly(5L, 500L);
    assertThat(receiveQuota("oidc:cy", null, 100L)).containsExactly(5L, 500L);

    var ofLocalUser = new IdentitySet(List.of(), List.of(new SharedUser("own", 5L, 1L)), Map.of());
    assertFails(
        FailureCode.INVALID_REQUEST,
        () -> client.request(SiteAccessContract.APPLY_IDENTITIES, ofLocalUser));
  }

  private void setQuota(String user, Long maxBytes, @Nullable Long maxBuckets) {
    client.request(CatalogContract.SET_USER_QUOTA, new SetUserQuota(user, maxBytes, maxBuckets));
  }

  /// Returns the limits that apply afterwards.
  private List<Long> receiveQuota(String user, @Nullable Long maxBytes, long maxBuckets) {
    var quota = new SharedUser(user, maxBytes, maxBuckets);
    var account = new SharedIdentity("user/" + user, false, List.of(), null, quota, null);
    boolean isDefault = maxBytes == null && maxBuckets == UserQuota.DEFAULT_MAX_BUCKETS;
    client.request(
        SiteAccessContract.APPLY_IDENTITIES,
        Principal.isExternal(user)
            ? new IdentitySet(List.of(), isDefault ? List.of() : List.of(quota), Map.of())
            : new IdentitySet(List.of(account)));
    var all = client.request(CatalogContract.LIST_USER_QUOTAS, new ListUserQuotas(null));
    var applied = all.users().getOrDefault(user, UserQuota.DEFAULT);
    return Arrays.asList(applied.maxBytes(), applied.maxBuckets());
  }

  private IdentitySet exportSet() {
    return client.request(SiteAccessContract.EXPORT_IDENTITIES, new ExportIdentities(List.of()));
  }

  private void becomeReplica() throws SQLException {
    query(
        database,
        """
        INSERT INTO site (id, role) VALUES ('b', 'replica');
        INSERT INTO site_bucket (name) VALUES ('backups');
        INSERT INTO bucket (name, k, m, class, strategy) VALUES ('own', 2, 1, 'standard', '')
        """);
  }

  private List<SetUserQuota> recordQuotas() {
    return client.create(() -> {
      var changes = new CopyOnWriteArrayList<SetUserQuota>();
      var stored = new HashMap<String, UserQuota>();
      var bus = client.env().bus();
      bus.handle(CatalogAttributeContract.CLEAR_USER_NAMES, this::clearNames);
      bus.handle(
          CatalogContract.LIST_USER_QUOTAS, _ -> Future.succeededFuture(new UserQuotaList(stored)));
      bus.handle(
          CatalogContract.SET_USER_QUOTA,
          change -> {
            var old = stored.getOrDefault(change.user(), UserQuota.DEFAULT);
            var bytes = changeLimit(old.maxBytes(), change.maxBytes());
            var buckets = changeLimit(old.maxBuckets(), change.maxBuckets());
            stored.put(change.user(), new UserQuota(bytes, buckets, 0, 0));
            changes.add(change);
            return Future.succeededFuture(new EmptyResponse());
          });
      return changes;
    });
  }

  private static @Nullable Long changeLimit(@Nullable Long old, @Nullable Long change) {
    if (change == null) {
      return old;
    }
    return change == QuotaChange.NO_LIMIT ? null : change;
  }

  private List<String> reachOf(String accessKey) {
    var caller = findKey(accessKey).principal();
    return Stream.of("backups", "own", "new").filter(name -> caller.reaches(name, false)).toList();
  }

  private List<SharedIdentity> exportIdentities(String bucket) {
    var request = new ExportIdentities(List.of(bucket));
    return client.request(SiteAccessContract.EXPORT_IDENTITIES, request).identities();
  }

  private List<String> applyIdentities(List<SharedIdentity> identities) {
    return client.request(SiteAccessContract.APPLY_IDENTITIES, new IdentitySet(identities)).notes();
  }

  private static SharedIdentity sharedUser(String name, String... uses) {
    var user = new SharedUser(name, 5L, null);
    return new SharedIdentity("user/" + name, false, List.of(uses), null, user, null);
  }

  private static SharedIdentity sharedKey(String id, String user, Map<String, GrantLevel> grants) {
    var key = new SharedKey("shared-secret", "", grants, FAR_EXPIRY);
    return new SharedIdentity("key/" + id, false, List.of("user/" + user), null, null, key);
  }

  private CredentialStatus statusOf(String id) {
    var ids = new AccessContract.CredentialIds(List.of(id));
    return requireNonNull(client.request(AccessContract.GET_STATUSES, ids).byId().get(id));
  }

  private static AuditEntry auditEntry(int number, String user, @Nullable String outcome) {
    var time = Instant.ofEpochSecond(number);
    return new AuditEntry("e" + number, time, "n", user, "t", "rest", "::1", "a", "/x", outcome);
  }

  private AuditPage listAudit(ListAuditEntries request) {
    return client.request(AccessContract.LIST_AUDIT_ENTRIES, request);
  }

  private void writeClusterKey() throws IOException {
    Files.writeString(data.resolve("key"), ClusterKey.generate(new SecureRandom()).revealHex());
  }

  private void deploy() {
    verticle = new AccessVerticle().configure(TestVerticles.PROCESS, settings(CONFIGURED_TOKEN));
    deployment = vertx.deployVerticle(verticle).await();
  }

  private void restart() {
    vertx.undeploy(deployment).await();
    deploy();
  }

  private void configureToken(@Nullable String token) {
    verticle.reload(settings(token)).await();
  }

  private AccessVerticle.Settings settings(@Nullable String token) {
    var secret = token == null ? null : new Secret(token);
    return new AccessVerticle.Settings(
        database,
        data,
        data.resolve("key"),
        true,
        configuredKey,
        null,
        null,
        secret,
        null,
        null,
        null);
  }

  private InitialCredentials createInitial() {
    configureToken(null);
    var initial =
        client.request(
            AccessContract.CREATE_INITIAL_CREDENTIALS.at("node-1"), new CreateInitialCredentials());
    configureToken(CONFIGURED_TOKEN);
    return initial;
  }

  private void createUser(String name, Permission... permissions) {
    client.request(AccessContract.CREATE_USER, new CreateUser(name, List.of(permissions)));
  }

  private IssuedCredential issue(
      CredentialKind kind, String user, @Nullable List<Permission> permissions) {
    return client.request(
        AccessContract.CREATE_CREDENTIAL,
        new CreateCredential(kind, user, "test", permissions, GRANTS, null, null, null));
  }

  private void remove(CredentialKind kind, String id) {
    client.request(AccessContract.REMOVE_CREDENTIAL, new RemoveCredential(kind, id));
  }

  private Principal findToken(String token) {
    return client.request(AccessContract.FIND_TOKEN, new FindToken(Digests.sha256Hex(token)));
  }

  private S3Key findKey(String accessKey) {
    return client.request(AccessContract.FIND_S3_KEY, new FindS3Key(accessKey));
  }

  private static void assertFails(FailureCode code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(KintsugiException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  /// Returns the first value of the result, or an empty string if there is no result.
  private static String query(PgConnectionConfig address, String sql) throws SQLException {
    try (var connection = address.connect();
        var statement = connection.createStatement()) {
      if (!statement.execute(sql)) {
        return "";
      }
      try (var rows = statement.getResultSet()) {
        rows.next();
        return rows.getString(1);
      }
    }
  }
}
