package io.kintsugi.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.KeyRing;
import io.kintsugi.origin.config.CredentialCipher;
import io.kintsugi.origin.config.DriverFactory;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.config.OriginDefinitionMerger;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds the origins of this node and deploys a host verticle for each enabled one. Definitions
/// come from the configuration file and from the catalog, which takes precedence.
public final class OriginRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(OriginRegistry.class);

  /// Creates the host verticle of one origin.
  public interface Hosting {
    HostedOrigin host(OriginConfig.Member member, StorageDriver driver, Consumer<OriginState> ear);
  }

  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private final JsonObject config;
  private final DriverFactory kinds;
  private final CredentialCipher wrapping;
  private final Hosting hosting;
  private final Runnable news;
  private final Map<String, OriginRegistryEntry> entries = new LinkedHashMap<>();
  private final Set<String> busy = new HashSet<>();
  private @Nullable Duration interval;
  private final Set<String> configured = new HashSet<>();

  public OriginRegistry(
      RuntimeEnvironment env,
      Vertx vertx,
      JsonObject config,
      DriverFactory kinds,
      KeyRing keys,
      Hosting hosting,
      Runnable news) {
    this.env = env;
    this.vertx = vertx;
    this.config = config;
    this.kinds = kinds;
    this.wrapping = new CredentialCipher(keys);
    this.hosting = hosting;
    this.news = news;
  }

  Collection<OriginRegistryEntry> entries() {
    return entries.values();
  }

  public Map<String, OriginDefinition> definitions() {
    return entries.values().stream()
        .filter(entry -> !entry.definition().holdsFiles())
        .collect(Collectors.toMap(e -> e.definition().id(), OriginRegistryEntry::definition));
  }

  /// Excludes file origins, which take no part in placement, scans or garbage collection.
  public List<OriginState> states() {
    return states(false);
  }

  public List<OriginState> fileStates() {
    return states(true);
  }

  private List<OriginState> states(boolean files) {
    return entries.values().stream()
        .filter(entry -> entry.definition().holdsFiles() == files)
        .map(OriginRegistryEntry::told)
        .toList();
  }

  OriginRegistryEntry require(String id) {
    var entry = entries.get(id);
    if (entry == null) {
      throw KintsugiException.of(
          FailureCode.NOT_FOUND, "Origin " + id + " does not exist", "what", "origin");
    }
    return entry;
  }

  public boolean has(String id) {
    return entries.containsKey(id);
  }

  /// Returns whether the configuration file defines the origin, so that a restart would restore it.
  boolean isConfigured(String id) {
    return configured.contains(id);
  }

  Future<StorageDriver> open(OriginDefinition definition, OriginCredentials secrets) {
    return vertx
        .executeBlocking(() -> Optional.of(kinds.open(definition, secrets)), false)
        .map(opened -> Objects.requireNonNull(opened).orElseThrow());
  }

  /// Loads and deploys all origins. A runtime definition never fails startup, because it can only
  /// be corrected on a running node.
  public Future<Void> start(List<OriginDefinition> ofFile) {
    return known()
        .compose(known -> {
          for (var definition : ofFile) {
            configured.add(definition.id());
            if (known.removed().contains(definition.id())) {
              LOG.warn(
                  "Ignoring a removed origin in the configuration file origin={}",
                  definition.id());
            } else {
              entries.put(definition.id(), new OriginRegistryEntry(definition, 0));
            }
          }
          known.rows().forEach(this::learn);
          known.drains().forEach(this::learn);
          entries.values().forEach(entry -> requireApart(entry, known));
          return Future.all(entries.values().stream().map(this::begin).toList()).mapEmpty();
        });
  }

  /// Rejects a configuration file that exposes shards as user files or nests origins. An overlap
  /// between origins already in use only causes a warning.
  private void requireApart(OriginRegistryEntry entry, Known known) {
    var definition = entry.definition();
    if (entry.version() > 0) {
      return;
    }
    var id = definition.id();
    boolean enrolled = known.enrolled().contains(id);
    if (definition.holdsFiles() && enrolled) {
      throw conflict("Origin " + id + " holds shards and cannot become a file origin. Drain and remove it first.");
    }
    for (var other : neighbours(definition)) {
      var message = "%s overlaps %s".formatted(said(definition), said(other));
      if (definition.holdsFiles() ? !other.holdsFiles() : !enrolled) {
        throw conflict("Cannot start: " + message + ". Give each origin a separate location.");
      }
      LOG.warn("Overlapping origins will fail together detail=\"{}\"", message);
    }
  }

  private static KintsugiException conflict(String message) {
    return KintsugiException.of(FailureCode.CONFLICT, message, "what", "origin");
  }

  /// A misconfigured local disk from the configuration file fails startup, before data is written
  /// elsewhere. Other origins, which may only lack a credential, do not.
  private Future<?> begin(OriginRegistryEntry entry) {
    boolean required = entry.version() == 0 && entry.definition().kind().equals("local");
    return required ? serve(entry) : serve(entry).otherwise(cause -> null);
  }

  /// @param initialized the ids of shard origins that have a catalog row and were not removed
  private record Known(
      Set<String> enrolled, Set<String> removed, List<DefinitionRow> rows, List<Drain> drains) {}

  private Future<Known> known() {
    var bus = env.bus();
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    var drains = bus.request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false));
    return Future.all(rows, definitions, drains)
        .map(_ ->
            new Known(
                ids(rows.result(), false),
                ids(rows.result(), true),
                definitions.result().rows().stream().map(this::found).toList(),
                drains.result().drains()));
  }

  private DefinitionRow found(DefinitionRow row) {
    var definition = OriginDefinitionMerger.found(row.definition(), config.getString("dataFolder"));
    return new DefinitionRow(definition, row.wrappedSecrets(), row.version());
  }

  /// Stores a runtime definition by compare-and-set and returns its new version.
  Future<Long> save(OriginDefinition definition, OriginCredentials secrets, long replaces) {
    var kept = OriginDefinitionMerger.kept(definition, config.getString("dataFolder"));
    var wrapped = wrapping.close(definition.id(), secrets);
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_DEFINITION, new SaveDefinition(kept, wrapped, replaces))
        .map(row -> row.version());
  }

  private static Set<String> ids(OriginRows rows, boolean removed) {
    return rows.rows().stream()
        .filter(row -> row.state().equals(OriginMarkerPolicy.REMOVED) == removed)
        .map(row -> row.originId())
        .collect(Collectors.toSet());
  }

  /// Applies a runtime definition, which overrides the configuration file.
  private Future<Void> learn(DefinitionRow row) {
    var definition = row.definition();
    var old = entries.get(definition.id());
    if (old == null) {
      old = new OriginRegistryEntry(definition, row.version());
      entries.put(definition.id(), old);
    } else if (old.version() == 0) {
      var differing = OriginDefinitionMerger.differences(old.definition(), definition);
      if (!differing.isEmpty()) {
        LOG.warn(
            "Runtime definition overrides the configuration file origin={} fields={}",
            definition.id(),
            differing);
      }
    }
    var secrets = wrapping.open(definition.id(), row.wrappedSecrets());
    return old.define(definition, secrets, row.version());
  }

  private void learn(Drain drain) {
    var entry = entries.get(drain.originId());
    if (entry != null) {
      entry.drain(true);
    }
  }

  /// Applies the changes that other nodes or a rebuild made in the catalog.
  public Future<Void> reload() {
    return known()
        .compose(known -> {
          var changed = new HashMap<String, Boolean>();
          var work = new ArrayList<Future<Void>>();
          for (var row : known.rows()) {
            var id = row.definition().id();
            var old = entries.get(id);
            if (!busy.contains(id) && (old == null || old.version() != row.version())) {
              boolean moves =
                  old == null
                      || OriginDefinitionMerger.movesPlace(old.definition(), row.definition());
              work.add(learn(row));
              changed.put(id, moves);
            }
          }
          var leaving = known.drains().stream().map(Drain::originId).collect(Collectors.toSet());
          entries.values().stream()
              .filter(entry -> !busy.contains(entry.definition().id()))
              .forEach(entry -> entry.drain(leaving.contains(entry.definition().id())));
          var gone =
              entries.values().stream()
                  .filter(entry -> isGone(entry, known))
                  .map(entry -> entry.definition().id())
                  .filter(id -> !busy.contains(id))
                  .toList();
          gone.stream().map(this::forget).forEach(work::add);
          changed.forEach((id, moves) -> {
            if (moves) {
              work.add(serveAnew(require(id)).otherwise(cause -> null));
            }
          });
          return Future.all(work).<Void>mapEmpty();
        })
        .onSuccess(_ -> news.run());
  }

  /// A removed file origin leaves no tombstone row, because it has no marker that could reappear.
  private static boolean isGone(OriginRegistryEntry entry, Known known) {
    var definition = entry.definition();
    return known.removed().contains(definition.id())
        || (definition.holdsFiles()
            && entry.version() > 0
            && known.rows().stream()
                .noneMatch(row -> row.definition().id().equals(definition.id())));
  }

  /// Opens a driver and deploys the host, unless the origin is disabled.
  Future<Void> serve(OriginRegistryEntry entry) {
    var definition = entry.definition();
    if (!definition.enabled()) {
      return Future.succeededFuture();
    }
    return open(definition, entry.secrets())
        .compose(driver -> serve(entry, driver))
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.error("Failed to start origin origin={} error={}", definition.id(), failure.text());
          entry.refused(failure.text());
        });
  }

  Future<Void> serve(OriginRegistryEntry entry, StorageDriver driver) {
    var definition = entry.definition();
    var member = new OriginConfig.Member(definition);
    int life = entry.begin();
    var host =
        hosting.host(
            member,
            driver,
            state -> {
              entry.heard(life, state);
              news.run();
            });
    return vertx
        .deployVerticle(host, new DeploymentOptions().setConfig(config))
        .onSuccess(deployed -> {
          entry.served(host, deployed);
          if (interval != null) {
            entry.probeEvery(interval);
          }
        })
        .mapEmpty();
  }

  /// Applies to current and future origins.
  public void probeEvery(Duration said) {
    interval = said;
    entries.values().forEach(entry -> entry.probeEvery(said));
  }

  private Future<Void> serveAnew(OriginRegistryEntry entry) {
    return release(entry).compose(_ -> serve(entry));
  }

  /// Stops the host, which releases its threads, timers, watches and files.
  Future<Void> release(OriginRegistryEntry entry) {
    var deployed = entry.deployment();
    if (deployed == null) {
      return Future.succeededFuture();
    }
    entry.unserved();
    return vertx.undeploy(deployed);
  }

  void add(OriginRegistryEntry entry) {
    entries.put(entry.definition().id(), entry);
  }

  Future<Void> forget(String id) {
    var entry = entries.remove(id);
    news.run();
    return entry == null ? Future.succeededFuture() : release(entry);
  }

  /// Runs a change to an origin, or fails with CONFLICT if another is in progress.
  <T> Future<T> alone(String id, Supplier<Future<T>> work) {
    if (!busy.add(id)) {
      return Future.failedFuture(
          conflict("Origin " + id + " is being changed by another request; retry later"));
    }
    Future<T> done;
    try {
      done = work.get();
    } catch (RuntimeException e) {
      done = Future.failedFuture(e);
    }
    return done.onComplete(_ -> busy.remove(id));
  }

  static String said(OriginDefinition definition) {
    return "origin " + definition.id() + " at " + DriverFactory.place(definition);
  }

  /// Returns the other origins whose location equals, contains or is inside this one's.
  List<OriginDefinition> neighbours(OriginDefinition definition) {
    return entries.values().stream()
        .map(OriginRegistryEntry::definition)
        .filter(other ->
            !other.id().equals(definition.id()) && DriverFactory.collide(other, definition))
        .toList();
  }
}
