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

/// The origins that this node serves: those of its configuration and those that were defined at run
/// time, which goes before it. Serves what is new and lets go of what is gone.
public final class OriginRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(OriginRegistry.class);

  /// Makes the host of one origin; the listener hears of each change of it.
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

  /// @param news called whenever the state of an origin may have changed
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

  /// Of origins that hold shards.
  public Map<String, OriginDefinition> definitions() {
    return entries.values().stream()
        .filter(entry -> !entry.definition().holdsFiles())
        .collect(Collectors.toMap(e -> e.definition().id(), OriginRegistryEntry::definition));
  }

  /// Of origins that hold shards: nobody who places, scans or collects hears of others.
  public List<OriginState> states() {
    return states(false);
  }

  /// Of origins that hold plain files.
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
          FailureCode.NOT_FOUND, "there is no origin " + id, "what", "origin");
    }
    return entry;
  }

  public boolean has(String id) {
    return entries.containsKey(id);
  }

  /// Whether it stands in the configuration, which would bring it back at the next start.
  boolean isConfigured(String id) {
    return configured.contains(id);
  }

  Future<StorageDriver> open(OriginDefinition definition, OriginCredentials secrets) {
    return vertx
        .executeBlocking(() -> Optional.of(kinds.open(definition, secrets)), false)
        .map(opened -> Objects.requireNonNull(opened).orElseThrow());
  }

  /// Serves all that are known. A local origin of the configuration that cannot be served stops the
  /// start; one of run time, which nobody could mend then, does not.
  public Future<Void> start(List<OriginDefinition> ofFile) {
    return known()
        .compose(known -> {
          for (var definition : ofFile) {
            configured.add(definition.id());
            if (known.removed().contains(definition.id())) {
              LOG.warn(
                  "origin={} stands in the configuration, but was removed; it is not used",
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

  /// The configuration is not to show shards as files, nor to put an origin into another. What is
  /// in use already is not taken away by a start.
  private void requireApart(OriginRegistryEntry entry, Known known) {
    var definition = entry.definition();
    if (entry.version() > 0) {
      return;
    }
    var id = definition.id();
    boolean enrolled = known.enrolled().contains(id);
    if (definition.holdsFiles() && enrolled) {
      throw conflict("origin " + id + " holds shards; drain and remove it first");
    }
    for (var other : neighbours(definition)) {
      var message = "%s lies in one place with %s".formatted(said(definition), said(other));
      if (definition.holdsFiles() ? !other.holdsFiles() : !enrolled) {
        throw conflict(message + "; give each origin a place of its own");
      }
      LOG.warn("{}: what happens to one happens to the other", message);
    }
  }

  private static KintsugiException conflict(String message) {
    return KintsugiException.of(FailureCode.CONFLICT, message, "what", "origin");
  }

  /// A disk of this machine that is said wrongly is mended before anything is written elsewhere in
  /// its place. Others, which may lack no more than a credential, hold up nobody.
  private Future<?> begin(OriginRegistryEntry entry) {
    boolean required = entry.version() == 0 && entry.definition().kind().equals("local");
    return required ? serve(entry) : serve(entry).otherwise(cause -> null);
  }

  /// @param enrolled those that bear a marker of ours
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

  /// Writes down what was said at run time; answers its version.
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

  /// What was said at run time goes before what the configuration says.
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
            "origin={} was changed at run time, the configuration says otherwise of {}",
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

  /// Takes note of what others, or a rebuild, have made of the catalog meanwhile.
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

  /// One of plain files bears no marker by which its id could be met again, so it leaves no row.
  private static boolean isGone(OriginRegistryEntry entry, Known known) {
    var definition = entry.definition();
    return known.removed().contains(definition.id())
        || (definition.holdsFiles()
            && entry.version() > 0
            && known.rows().stream()
                .noneMatch(row -> row.definition().id().equals(definition.id())));
  }

  /// Serves an origin, if it is switched on.
  Future<Void> serve(OriginRegistryEntry entry) {
    var definition = entry.definition();
    if (!definition.enabled()) {
      return Future.succeededFuture();
    }
    return open(definition, entry.secrets())
        .compose(driver -> serve(entry, driver))
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.error("origin={} cannot be served: {}", definition.id(), failure.text());
          entry.refused(failure.text());
        });
  }

  /// Serves an origin by a driver that was opened for it.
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

  /// From now on all origins are probed so often, those that come later too.
  public void probeEvery(Duration said) {
    interval = said;
    entries.values().forEach(entry -> entry.probeEvery(said));
  }

  private Future<Void> serveAnew(OriginRegistryEntry entry) {
    return release(entry).compose(_ -> serve(entry));
  }

  /// Lets go of an origin: its threads, timers, watches and open files.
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

  /// One change of an origin at a time.
  <T> Future<T> alone(String id, Supplier<Future<T>> work) {
    if (!busy.add(id)) {
      return Future.failedFuture(
          conflict("origin " + id + " is being changed by somebody else just now"));
    }
    Future<T> done;
    try {
      done = work.get();
    } catch (RuntimeException e) {
      done = Future.failedFuture(e);
    }
    return done.onComplete(_ -> busy.remove(id));
  }

  /// An origin and where it is, for a person.
  static String said(OriginDefinition definition) {
    return "origin " + definition.id() + " at " + DriverFactory.place(definition);
  }

  /// The origins that are in the same place as this one would be, or in whose way it would be.
  List<OriginDefinition> neighbours(OriginDefinition definition) {
    return entries.values().stream()
        .map(OriginRegistryEntry::definition)
        .filter(other ->
            !other.id().equals(definition.id()) && DriverFactory.collide(other, definition))
        .toList();
  }
}
