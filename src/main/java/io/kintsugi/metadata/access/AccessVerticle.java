package io.kintsugi.metadata.access;

import io.kintsugi.common.authorization.HostTokenFiles;
import io.kintsugi.common.config.CommandText;
import io.kintsugi.common.encryption.SealedRecords;
import io.kintsugi.common.job.ClockGuard;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.IamImportContract;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.LdapContract;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.LoginMethods;
import io.kintsugi.contract.access.OidcSettings;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.contract.access.ProvenanceContract.Provenance;
import io.kintsugi.contract.access.ShareLinkContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Secret;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.kintsugi.metadata.access.oidc.OidcClient;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Migrates the `access` schema and registers the [AccessContract] handlers.
public final class AccessVerticle extends FeatureVerticle<AccessVerticle.Settings> {
  /// The settings of access control.
  ///
  /// @param keyFile holds the cluster key, which encrypts S3 secrets
  /// @param serving false in development mode, which issues no initial credentials
  /// @param s3AccessKey that of the configured S3 key, or empty if there is none
  /// @param s3Secret that of the configured S3 key, unless it is in `s3SecretFile`
  /// @param adminToken a token of the built-in user, which is never stored
  /// @param adminLogin another such token, whose form `USER:PASSWORD` also signs in as a password
  public record Settings(
      PgConnectionConfig database,
      Path dataDir,
      Path keyFile,
      boolean serving,
      String s3AccessKey,
      @Nullable Secret s3Secret,
      @Nullable Path s3SecretFile,
      @Nullable Secret adminToken,
      @Nullable Secret adminLogin,
      @Nullable OidcSettings oidc,
      @Nullable LdapSettings ldap) {}

  private static final int POOL_SIZE = 3;
  private static final Duration PURGE_INTERVAL = Duration.ofHours(1);

  /// Covers a revocation on another node whose event was lost.
  private static final Duration REVOCATION_CHECK_INTERVAL = Duration.ofSeconds(10);

  /// An expired credential stays listed for a while, to explain why a client stopped working.
  private static final Duration EXPIRED_CREDENTIAL_RETENTION = Duration.ofDays(30);

  /// Counted from the session's expiry, which a node with a slow clock may not have reached.
  private static final Duration ENDED_SESSION_RETENTION = Duration.ofDays(1);

  private @Nullable FeatureDatabase database;

  @Override
  public Future<?> start() {
    return loadKeys(settings().keyFile())
        .compose(keys ->
            FeatureDatabase.open(vertx, settings().database(), "access", POOL_SIZE)
                .compose(db -> registerHandlers(db, keys)));
  }

  @Override
  public Future<?> stop() {
    return database == null ? Future.succeededFuture() : database.close();
  }

  private Future<Void> registerHandlers(FeatureDatabase db, KeyRing keys) {
    database = db;
    var env = createEnvironment();
    var bus = env.bus();
    var users = new UserRepository(db);
    var credentials = new CredentialRepository(db);
    var identities = new IdentityRepository(db, new SiteReachResolver(env, db));
    var audit = new AuditRepository(db);
    var issuer = new CredentialIssuer(keys, env.clock());
    issuer.setConfiguredKey(settings().s3AccessKey());
    var journal = new JournaledWriter(bus);
    var fencedAccess = new FencedAccess(env::nanos, issuer::newToken);
    var initial = new InitialCredentialIssuer(credentials, issuer, fencedAccess, journal);
    boolean serving = settings().serving();
    boolean needsS3Key = serving && settings().s3AccessKey().isEmpty();
    var index = new CredentialIndex(env, credentials);
    var hostTokens =
        new HostTokenResolver(vertx, env.clock(), new HostTokenFiles(settings().dataDir()));
    var revocations = new TemporaryKeyRevocations(env, db);
    var tagTests = new SessionTagTests(db, journal);
    var resolver =
        new CredentialResolver(
            credentials, identities, index, issuer, fencedAccess, hostTokens, revocations);
    resolver.setConfiguredTokens(settings().adminToken(), settings().adminLogin());

    var sessionCodec = new BrowserSessionCodec(keys, env.clock());
    var passwords = new PasswordRepository(db, keys, issuer);
    var provenance =
        new CredentialProvenance(db, passwords, sessionCodec, new S3SecretMatcher(vertx, keys));
    provenance.configure(settings());
    var lineage = new CredentialLineage(db, passwords, sessionCodec, revocations, provenance);
    var keyWriter = new KeyWriter(db, issuer, passwords, lineage);
    var handler =
        new AccessRequestHandler(
            bus, users, identities, credentials, issuer, keyWriter, resolver, revocations);
    var sealed = new SealedRecords(keys);
    var oidc =
        settings().oidc() == null ? null : new OidcClient(vertx, env, settings().oidc(), sealed);
    var ldap = createLdapClient(env);
    var ldapUsers = new LdapUserRepository(env, db, journal);
    var ldapFollower = new LdapFollower(env, ldapUsers, ldap);
    var logins =
        new LoginResolver(
            passwords,
            identities,
            fencedAccess,
            revocations,
            ldapFollower,
            oidc == null ? null : oidc.settings().issuer());
    var sessions = new BrowserSessionHandler(bus, db, sessionCodec, resolver, logins);
    var failedLogins =
        new FailedLoginMonitor(env, ProcessMeters.registry(vertx), audit::recordFailedLogins);
    var rateLimiter = new TokenRateLimiter(env.clock(), env::nanos);
    return followFence(bus, fencedAccess)
        .compose(_ -> resolver.copyInitialToken())
        .compose(_ -> index.refresh())
        .compose(_ -> sessions.copyEnded())
        .compose(_ -> handleProvenance(env, provenance, fencedAccess))
        .compose(_ -> {
          bus.handle(AccessContract.FIND_TOKEN, resolver::findToken);
          bus.handle(AccessContract.COUNT_TOKEN_REQUEST, rateLimiter::count);
          bus.handle(AccessContract.OPEN_BROWSER_SESSION, sessions::open);
          bus.handle(AccessContract.FIND_BROWSER_SESSION, sessions::find);
          bus.handle(AccessContract.END_BROWSER_SESSION, sessions::end);
          var shareLinks = new ShareLinkHandler(sealed, sessionCodec, resolver, logins);
          bus.handle(ShareLinkContract.ISSUE_SHARE_LINK, shareLinks::issue);
          bus.handle(ShareLinkContract.OPEN_SHARE_LINK, shareLinks::open);
          bus.handle(AccessContract.FIND_S3_KEY, resolver::findS3Key);
          bus.handle(LoginContract.FIND_EXTERNAL_PRINCIPAL, logins::findForS3);
          var admission = new ExternalAdmission(db, logins, sessionCodec);
          bus.handle(
              LdapContract.TEST_LDAP, new LdapTestHandler(env.node(), ldap, identities)::test);
          ldapFollower.start();
          handleLogins(
              bus,
              new PasswordHandler(
                  vertx, env, passwords, lineage, users, logins, sessionCodec, resolver),
              new ExternalLoginHandler(oidc, admission),
              new LdapLoginHandler(env, ldap, ldapUsers, revocations, admission),
              new TemporaryKeyCodec(
                  sealed, issuer, revocations, tagTests, identities, fencedAccess));
          bus.handle(
              LoginContract.REVOKE_TEMPORARY_KEYS, journal.journaled(handler::revokeTemporaryKeys));
          bus.handle(AccessContract.CREATE_USER, journal.journaled(users::create));
          bus.handle(AccessContract.LIST_USERS, request -> users.list(request.names()));
          bus.handle(AccessContract.REMOVE_USER, journal.journaled(handler::removeUser));
          bus.handle(
              AccessContract.CREATE_CREDENTIAL,
              request ->
                  journal
                      .write(() -> handler.createCredential(request))
                      .compose(issued -> index.announce(issued).map(issued)));
          bus.handle(
              AccessContract.REFRESH_CREDENTIAL_INDEX,
              issued -> index.add(issued).map(new EmptyResponse()));
          bus.handle(AccessContract.LIST_CREDENTIALS, credentials::list);
          var statuses = new CredentialStatusTracker(env, db, issuer, fencedAccess);
          var uses = new DelayedBatchWriter<>(env, statuses::storeUses);
          bus.subscribe(AccessContract.CREDENTIAL_USED, use -> uses.storeLater(() -> use));
          bus.handle(AccessContract.GET_STATUSES, statuses::describe);
          bus.handle(AccessContract.LIST_OBTAINED, lineage::list);
          bus.handle(AccessContract.SET_GRANTS, journal.journaled(handler::setGrants));
          bus.handle(
              AccessContract.REMOVE_CREDENTIAL,
              journal.journaled(handler.announced(keyWriter::remove)));
          bus.handle(
              AccessContract.CREATE_INITIAL_CREDENTIALS.at(env.node()),
              _ ->
                  initial
                      .issue(serving && !resolver.hasConfiguredToken(), needsS3Key)
                      .eventually(resolver::copyInitialToken)
                      .eventually(index::refreshAllNodes));
          var importer =
              new IamImporter(vertx, db, issuer, passwords, lineage, ldap, env.clock(), env.node());
          bus.handle(
              IamImportContract.IMPORT_IAM,
              request ->
                  request.dryRun()
                      ? importer.run(request)
                      : journal
                          .write(() -> importer.run(request))
                          .eventually(index::refreshAllNodes));
          bus.handle(
              IamImportContract.FOLLOW_IAM, new IamFollower(vertx, env, db, issuer, lineage)::run);
          var putUser = journal.journaled(handler.announced(keyWriter::putUser));
          bus.handle(
              IdentityContract.PUT_KEY_USER,
              request -> putUser.apply(request).eventually(index::refreshAllNodes));
          bus.handle(
              IdentityContract.REPLACE_KEY,
              journal.journaled(handler.announced(keyWriter::replace)));
          var declared = new DeclaredUserWriter(db, keys, issuer, lineage, env.node());
          bus.handle(
              IdentityContract.FIND_DECLARATIONS.at(env.node()),
              _ -> declared.hasDeclarations().map(IdentityContract.Declarations::new));
          bus.handle(
              IdentityContract.DECLARE_USERS.at(env.node()),
              request -> declare(request, declared, journal, index, env));
          handleIdentities(
              bus, journal, handler, identities, keyWriter, new PromotionRecorder(provenance));
          var shared = new SharedIdentityRepository(env, issuer, lineage);
          new SiteAccessHandler(env, db, issuer, shared, revocations, new KeyedSerialExecutor())
              .register(journal, handler, index);
          var limiter = new AuditLimiter(env, audit::replace);
          bus.handle(AccessContract.ADMIT_AUDIT_ENTRY, limiter::admit);
          bus.handle(AccessContract.RECORD_AUDIT_ENTRY, entry -> limiter.record(entry, audit));
          bus.handle(AccessContract.RECORD_FAILED_LOGIN, failedLogins::record);
          bus.handle(AccessContract.LIST_AUDIT_ENTRIES, audit::list);
          bus.handle(
              RetentionContract.EXPIRE_AUDIT,
              request ->
                  audit.expire(
                      env.clock().instant().minusMillis(request.ageMillis()), request.dryRun()));
          var refresh =
              new PeriodicJob(
                      env,
                      TaskKind.CREDENTIAL_REFRESH,
                      () -> Future.join(resolver.copyInitialToken(), sessions.copyEnded()))
                  .every(REVOCATION_CHECK_INTERVAL)
                  .whenIdle(IdlePacer.IDLE_INTERVAL)
                  .start();
          bus.subscribe(AccessContract.CREDENTIALS_CHANGED, _ -> refresh.runNow());
          bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> index.refresh());
          bus.subscribe(
              ReplicationContract.SITE_ROLE_CHANGED,
              _ -> bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged()));
          bus.subscribe(BackupContract.BACKUP_RESTORED, _ -> index.refresh());
          onReload(next -> {
            resolver.setConfiguredTokens(next.adminToken(), next.adminLogin());
            issuer.setConfiguredKey(next.s3AccessKey());
            provenance.configure(next);
            return Future.succeededFuture();
          });
          new PeriodicJob(
                  env,
                  TaskKind.CREDENTIAL_PURGE,
                  () ->
                      ClockGuard.run(
                          env,
                          now ->
                              purge(credentials, sessions, revocations, tagTests, ldapUsers, now)))
              .every(PURGE_INTERVAL)
              .withBackoff()
              .start();
          return bus.registered();
        });
  }

  private @Nullable LdapClient createLdapClient(RuntimeEnvironment env) {
    var ldap = settings().ldap();
    return ldap == null ? null : new LdapClient(vertx, ldap, env.clock(), env::nanos);
  }

  private Future<?> handleProvenance(
      RuntimeEnvironment env, CredentialProvenance provenance, FencedAccess fencedAccess) {
    var command = "kintsugi tokens host " + CommandText.quote(settings().dataDir().toString());
    env.bus()
        .handle(
            ProvenanceContract.GET_PROVENANCE,
            caller ->
                provenance
                    .isIndependent(caller)
                    .map(independent -> new Provenance(independent, env.node(), command)));
    env.bus()
        .subscribe(
            CatalogJournalContract.FENCE_CHANGED, _ -> markEarlier(provenance, fencedAccess));
    return markEarlier(provenance, fencedAccess);
  }

  /// After a failure they are still judged by the configuration, and the next start marks them.
  private static Future<?> markEarlier(CredentialProvenance provenance, FencedAccess fencedAccess) {
    return fencedAccess.isFenced()
        ? Future.succeededFuture()
        : provenance.markEarlierCredentials().otherwiseEmpty();
  }

  /// A start that changes nothing does not wait for the journal.
  private static Future<IdentityContract.DeclaredUsers> declare(
      DeclareUsers request,
      DeclaredUserWriter writer,
      JournaledWriter journal,
      CredentialIndex index,
      RuntimeEnvironment env) {
    return journal
        .requireUnfenced()
        .compose(_ -> writer.apply(request))
        .compose(result -> {
          var response = new IdentityContract.DeclaredUsers(result.removedUsers());
          if (result.changes().isEmpty()) {
            return index.refresh().map(response);
          }
          env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
          for (var change : result.changes()) {
            var entry =
                AuditEntry.local(
                    env.clock().instant(), env.node(), change.action(), change.target());
            env.bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry);
          }
          return index.refreshAllNodes().compose(_ -> journal.awaitJournal()).map(response);
        });
  }

  private void handleIdentities(
      MessageBus bus,
      JournaledWriter journal,
      AccessRequestHandler handler,
      IdentityRepository identities,
      KeyWriter keyWriter,
      PromotionRecorder promotions) {
    bus.handle(IdentityContract.GET_ACCESS_POLICY, identities::getPolicy);
    bus.handle(IdentityContract.LIST_ACCESS_POLICIES, _ -> identities.listPolicies());
    bus.handle(IdentityContract.LIST_GROUPS, _ -> identities.listGroups());
    bus.handle(IdentityContract.REMOVE_ACCESS_POLICY, journal.journaled(identities::removePolicy));
    bus.handle(
        IdentityContract.CHANGE_USER,
        journal.journaled(request -> handler.changeUser(request, promotions)));
    bus.handle(
        IdentityContract.PUT_ACCESS_POLICY,
        journal.journaled(handler.announced(identities::putPolicy)));
    bus.handle(
        IdentityContract.CREATE_GROUP,
        journal.journaled(
            handler.announced(request -> identities.createGroup(request, promotions))));
    bus.handle(
        IdentityContract.CHANGE_GROUP,
        journal.journaled(
            handler.announced(request -> identities.changeGroup(request, promotions))));
    var oidc = settings().oidc();
    var ldap = settings().ldap();
    var mappedGroups = new ArrayList<String>(oidc == null ? List.of() : oidc.groups().values());
    mappedGroups.addAll(ldap == null ? List.of() : ldap.groups().values());
    bus.handle(
        IdentityContract.REMOVE_GROUP,
        journal.journaled(
            handler.announced(request -> identities.removeGroup(request, mappedGroups))));
    bus.handle(
        IdentityContract.SET_KEY_DISABLED,
        journal.journaled(handler.announced(keyWriter::setDisabled)));
  }

  /// Gateways drop their cached credentials at each change, since a fence restricts them and a
  /// rebuild replaces them.
  private static Future<?> followFence(MessageBus bus, FencedAccess fencedAccess) {
    var known = Promise.<Void>promise();
    bus.subscribe(
        CatalogJournalContract.FENCE_CHANGED,
        fence -> {
          fencedAccess.onFenceChanged(fence.code());
          known.tryComplete();
          bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
        });
    return bus.request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .onSuccess(state -> {
          if (known.tryComplete()) {
            fencedAccess.onFenceChanged(state.fence().code());
          }
        });
  }

  private void handleLogins(
      MessageBus bus,
      PasswordHandler passwords,
      ExternalLoginHandler external,
      LdapLoginHandler ldap,
      TemporaryKeyCodec temporaryKeys) {
    var oidc = settings().oidc();
    var methods = new LoginMethods(oidc == null ? null : oidc.name(), settings().ldap() != null);
    var router = new PasswordLoginRouter(passwords, methods.ldap() ? ldap : null);
    bus.handle(LoginContract.SIGN_IN_WITH_PASSWORD, router::signIn);
    bus.handle(LdapContract.VERIFY_LDAP_LOGIN, ldap::verify);
    bus.handle(LoginContract.CHANGE_PASSWORD, passwords::change);
    bus.handle(LoginContract.SET_PASSWORD, passwords::set);
    bus.handle(LoginContract.GET_PASSWORD_STATUS, passwords::status);
    bus.handle(LoginContract.GET_LOGIN_METHODS, _ -> Future.succeededFuture(methods));
    bus.handle(LoginContract.START_OIDC_LOGIN, external::start);
    bus.handle(LoginContract.FINISH_OIDC_LOGIN, external::finish);
    bus.handle(LoginContract.VERIFY_IDENTITY_TOKEN, external::verify);
    bus.handle(LoginContract.ISSUE_TEMPORARY_KEY, temporaryKeys::issue);
    bus.handle(LoginContract.OPEN_TEMPORARY_KEY, temporaryKeys::open);
  }

  private static Future<?> purge(
      CredentialRepository credentials,
      BrowserSessionHandler sessions,
      TemporaryKeyRevocations revocations,
      SessionTagTests tagTests,
      LdapUserRepository ldapUsers,
      Instant now) {
    return Future.join(
        ldapUsers.removeExpiredBefore(now),
        tagTests.removeExpiredBefore(now),
        credentials.removeExpiredBefore(now.minus(EXPIRED_CREDENTIAL_RETENTION)),
        sessions.removeExpiredBefore(now.minus(ENDED_SESSION_RETENTION)),
        revocations.removeObsolete(now));
  }
}
