package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.metadata.access.ldap.ExternalOpenLdap;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/// The node, or the primary and its replica, that the operations of one seed share.
final class AccessSites implements AutoCloseable {
  static final String DECLARED_USER = "declared";
  static final List<String> DECLARED_KEYS = List.of("declared-kept", "declared-dropped");
  private static final String HEARTBEAT_BUCKET = "heartbeat";

  record Site(RunningSite running, AccessServer server, Path configFile) {}

  private final Path directory;
  private final ExternalOpenLdap ldap;
  private String ldapConfig = "";

  /// The primary comes first.
  private final List<Site> sites = new ArrayList<>();

  private AccessSites(Path directory) throws Exception {
    this.directory = Files.createDirectories(directory);
    ldap = new ExternalOpenLdap(directory.resolve("ldap"));
  }

  /// Starts a node whose configuration declares a user, or two sites that replicate all buckets and
  /// identities.
  static AccessSites start(Path directory, boolean withReplica) throws Exception {
    var started = new AccessSites(directory);
    try {
      started.ldapConfig = withReplica ? "" : LdapAccessSteps.configure(started.ldap, directory);
      started.add("a", withReplica ? List.of() : DECLARED_KEYS);
      if (withReplica) {
        started.primary().server().s3AsAdmin("PUT", "/" + HEARTBEAT_BUCKET, "");
        started.add("b", List.of());
        started.join(false);
      }
      return started;
    } catch (Exception | AssertionError e) {
      started.close();
      throw e;
    }
  }

  private void add(String name, List<String> declaredKeys) throws Exception {
    var config = directory.resolve(name + ".toml");
    writeConfig(config, declaredKeys, "7d");
    var site =
        new RunningSite(directory.resolve(name), "--origins=2", "--watch", "--config=" + config);
    sites.add(new Site(site, AccessServer.of(site), config));
  }

  void writeConfig(Path file, List<String> declaredKeys, String softDelete) throws IOException {
    var toml = new StringBuilder("[s3]\ndefault_soft_delete = \"" + softDelete + "\"\n");
    if (!declaredKeys.isEmpty()) {
      toml.append("[[users]]\nname = \"" + DECLARED_USER + "\"\n");
    }
    for (var key : declaredKeys) {
      toml.append(
          "[[users.keys]]\naccess_key = \"%s\"\nsecret_key = \"%s\"\n"
              .formatted(key, RunningMinio.secretOf(key)));
    }
    var staged = Files.writeString(file.resolveSibling("staged.toml"), toml + ldapConfig);
    Files.move(staged, file, StandardCopyOption.ATOMIC_MOVE);
  }

  Path directory() {
    return directory;
  }

  ExternalOpenLdap ldap() {
    return ldap;
  }

  Site primary() {
    return sites.getFirst();
  }

  Site replica() {
    return sites.get(1);
  }

  void join(boolean rejoin) throws Exception {
    var invite = JsonObject.of("endpoint", primary().running().endpoint(), "identities", true);
    var invitation = primary().server().rest("POST", "replication/invite", invite);
    var join =
        JsonObject.of(
            "invitation", invitation.getString("invitation"), "identities", true, "rejoin", rejoin);
    replica().server().rest("POST", "replication/join", join);
  }

  /// Notes that a promotion has exchanged the roles.
  void exchangeRoles() {
    sites.add(sites.removeFirst());
  }

  /// Waits until the replica has everything that the primary has acknowledged.
  void awaitReplica() throws Exception {
    var now = Instant.now();
    // An idle link reports its progress only every 20 seconds.
    primary().server().s3AsAdmin("PUT", "/" + HEARTBEAT_BUCKET + "/" + UUID.randomUUID(), "");
    await("the replica")
        .atMost(RunningSite.TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() -> {
          var status = replica().server().rest("GET", "replication");
          var complete = status.getString("complete_up_to");
          assertThat(complete != null && !Instant.parse(complete).isBefore(now))
              .as(status.encode())
              .isTrue();
        });
  }

  /// Runs MinIO's client against the primary, which has the alias `s`.
  CommandRunner.Result mc(String arguments) throws Exception {
    var server = primary().server();
    var login = "//%s:%s@".formatted(server.admin().name(), server.admin().secret());
    return new CommandRunner(directory)
        .withEnv("HOME", Files.createTempDirectory(directory, "mc").toString())
        .withEnv("MC_HOST_s", server.s3Url().replace("//", login))
        .run(("mc --insecure " + arguments).split(" ", -1));
  }

  @Override
  public void close() {
    ldap.close();
    for (var site : sites) {
      site.server().close();
      site.running().close();
    }
  }
}
