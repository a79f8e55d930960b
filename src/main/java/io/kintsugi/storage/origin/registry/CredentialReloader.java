package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reopens an unhealthy origin when its credential or certificate files change, so that key
/// rotation needs no restart. Also retries origins that failed to open.
public final class CredentialReloader {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialReloader.class);
  private static final String FILE_SUFFIX = "_file";

  /// An origin that failed to open is retried after this time even if no file changed.
  private static final Duration RETRY_INTERVAL = Duration.ofMinutes(5);

  /// The fingerprints of an origin's files when it was last opened.
  ///
  /// @param assumed whether they were taken later, so that they may already be those of new files
  private record OpenAttempt(Map<String, String> fingerprints, long atNanos, boolean assumed) {}

  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private final OriginRegistry registry;
  private final Map<String, OpenAttempt> lastAttempts = new HashMap<>();

  /// The origins whose files are being examined, so that a hung mount holds only one thread.
  private final Set<String> checking = new HashSet<>();

  public CredentialReloader(RuntimeEnvironment env, Vertx vertx, OriginRegistry registry) {
    this.env = env;
    this.vertx = vertx;
    this.registry = registry;
  }

  public void checkAll() {
    checkAll(false);
  }

  /// Does what a restart would: reopens every origin whose files changed or that failed to open.
  public void reopenOutdated() {
    checkAll(true);
  }

  private void checkAll(boolean requested) {
    for (var entry : registry.entries()) {
      var definition = entry.definition();
      if (definition.enabled() && entry.isHostedHere() && checking.add(definition.id())) {
        vertx
            .executeBlocking(() -> fingerprintFiles(definition), false)
            .andThen(_ -> checking.remove(definition.id()))
            .onSuccess(fingerprints -> reopenIfNeeded(entry, fingerprints, requested));
      }
    }
  }

  /// Returns modification time and size for each `*_file` setting, keyed by path. Blocks.
  private static Map<String, String> fingerprintFiles(OriginDefinition definition) {
    var fingerprints = new TreeMap<String, String>();
    definition
        .settings()
        .forEach((name, value) -> {
          if (name.endsWith(FILE_SUFFIX)) {
            fingerprints.put(value, fingerprint(Path.of(value)));
          }
        });
    return fingerprints;
  }

  private static String fingerprint(Path file) {
    try {
      return Files.getLastModifiedTime(file) + " " + Files.size(file);
    } catch (IOException e) {
      return "";
    }
  }

  private void reopenIfNeeded(
      OriginRegistryEntry entry, Map<String, String> fingerprints, boolean requested) {
    var id = entry.definition().id();
    long now = env.nanos();
    var previous = lastAttempts.get(id);
    if (previous == null || !previous.fingerprints().keySet().equals(fingerprints.keySet())) {
      // A new definition, which was opened with these files.
      previous = new OpenAttempt(fingerprints, now, !fingerprints.isEmpty());
      lastAttempts.put(id, previous);
    }
    var state = entry.effectiveState();
    boolean refused = state.flags().contains(OriginState.CREDENTIAL_REFUSED);
    boolean down = state.health() == HealthStatus.UNHEALTHY;
    boolean changed =
        !fingerprints.equals(previous.fingerprints()) || (previous.assumed() && refused && down);
    boolean openFailed = !entry.isDeployed() && state.flags().contains(OriginState.MISCONFIGURED);
    boolean retryDue =
        openFailed && (requested || now - previous.atNanos() > RETRY_INTERVAL.toNanos());
    boolean failing = openFailed || refused || down;
    if (!retryDue && !(changed && (requested || failing))) {
      return;
    }
    lastAttempts.put(id, new OpenAttempt(fingerprints, now, false));
    LOG.info(
        "Reopening origin origin={} reason={}",
        id,
        changed ? "credential files changed" : "previous attempt failed");
    registry
        .runExclusive(id, () -> registry.undeploy(entry).compose(_ -> registry.deploy(entry)))
        .onFailure(cause ->
            LOG.debug(
                "Failed to reopen origin origin={} error={}",
                id,
                KintsugiException.from(cause).text()));
  }
}
