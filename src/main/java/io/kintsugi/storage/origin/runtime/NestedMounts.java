package io.kintsugi.storage.origin.runtime;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordMountPoints;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.SizedIdentity;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Remembers the file systems that were mounted below the root of a file origin, so that the empty
/// directory that one leaves behind, or another disk in its place, is not taken for the deletion of
/// its files.
///
/// This machine's mount table is read for every request. Asking a file server costs a round trip,
/// so its mount points are checked after each probe, before a change, and when something on them
/// appears to be empty or missing. [UncoveredMountPoints] finds the lost disks that were never
/// recognized as such.
///
/// The mount points are read from the catalog only while it is not fenced, because a lost or
/// outdated one could lack some.
public final class NestedMounts {
  /// Limits the load that the search for mount points puts on a server.
  private static final Duration SEARCH_PAUSE = Duration.ofMillis(500);

  private final AbstractOrigin origin;
  private final RuntimeEnvironment env;
  private final String originId;
  private final StorageDriver driver;
  private final OriginKind kind;
  private final ServerMounts server;
  private final UncoveredMountPoints uncovered;

  /// The server's mount points that were missing at their last check.
  private final Set<String> missingOnServer = ConcurrentHashMap.newKeySet();

  /// The identity of each file system by its mount point; empty if unknown.
  private volatile Map<String, String> recorded = Map.of();

  private boolean loaded;
  private boolean searching;
  private boolean checkingAll;

  NestedMounts(AbstractOrigin origin, Context context) {
    this.origin = origin;
    env = origin.env();
    originId = origin.id();
    driver = origin.driver();
    kind = origin.kind();
    server = new ServerMounts(driver);
    uncovered = new UncoveredMountPoints(origin, context);
  }

  /// Completes once the recorded mount points are known.
  public Future<?> load() {
    return loaded ? Future.succeededFuture() : findMissing();
  }

  /// Records this machine's new mount points, and returns the recorded ones whose file system is
  /// not there. A server is asked only whether the missing ones are back.
  public Future<List<String>> findMissing() {
    if (kind == OriginKind.S3) {
      return Future.succeededFuture(List.of());
    }
    return (loaded ? Future.<Void>succeededFuture() : record(Map.of(), false))
        .compose(_ -> listMounted())
        .compose(mounted ->
            recordChanged(mounted)
                .compose(_ -> checkAsync(List.copyOf(missingOnServer), this::checkOnServer))
                .compose(_ -> checkAsync(List.copyOf(uncovered.paths()), uncovered::check))
                .map(_ -> listMissing(mounted)));
  }

  private List<String> listMissing(Map<String, String> mounted) {
    var missing =
        recorded.keySet().stream()
            .filter(path ->
                isOnServer(path) ? missingOnServer.contains(path) : isMissing(path, mounted));
    return Stream.concat(missing, uncovered.paths().stream()).distinct().sorted().toList();
  }

  /// Notices a new or missing disk even if no client asks for its files.
  void checkAll() {
    uncovered.expireRootTime();
    if (!checkingAll) {
      checkingAll = true;
      findMissing()
          .compose(_ ->
              checkAsync(
                  recorded.keySet().stream().filter(this::isOnServer).toList(),
                  this::checkOnServer))
          .compose(_ -> {
            var changed = server.takeChangedIdentities();
            return changed.isEmpty() ? Future.<Void>succeededFuture() : record(changed, false);
          })
          .onComplete(_ -> checkingAll = false);
    }
  }

  private interface MountCheck {
    boolean run(String mountPoint) throws DriverException;
  }

  /// A mount point that cannot be checked keeps its state. Requests for it fail by themselves.
  private Future<?> checkAsync(List<String> mountPoints, MountCheck check) {
    Future<?> checked = Future.succeededFuture();
    for (var mountPoint : mountPoints) {
      checked = checked.transform(_ -> origin.runChecked(() -> check.run(mountPoint)));
    }
    return checked.otherwiseEmpty();
  }

  private boolean isOnServer(String mountPoint) {
    return ServerMounts.isServerIdentity(recorded.getOrDefault(mountPoint, ""));
  }

  /// Returns whether the recorded file system is there. Blocks.
  private boolean checkOnServer(String mountPoint) throws DriverException {
    var identity = recorded.get(mountPoint);
    if (identity == null || server.isMounted(mountPoint, identity)) {
      missingOnServer.remove(mountPoint);
      return true;
    }
    missingOnServer.add(mountPoint);
    return false;
  }

  /// Notes a directory that a request has come across, which may be a server's mount point.
  void onDirectorySeen(String path, StorageDriver.Entry entry) {
    if (kind == OriginKind.LOCAL) {
      return;
    }
    uncovered.onDirectorySeen(path, entry.modified());
    if (!recorded.containsKey(path)) {
      server.offer(path, entry.modified());
    }
  }

  /// Completes once the directories that a request has come across are known to the catalog, and
  /// starts a search among them.
  public Future<?> rememberDirectories() {
    var saved = uncovered.saveUnknown();
    searchServer();
    return saved;
  }

  /// Saves the directories that were seen and looks for mount points among them, in the background.
  void searchServer() {
    uncovered.saveSeen();
    if (searching || !server.hasQueued()) {
      return;
    }
    searching = true;
    load()
        .compose(_ -> origin.runChecked(server::examineQueued))
        .compose(found -> found.isEmpty() ? Future.<Void>succeededFuture() : record(found, false))
        .onComplete(result ->
            (server.hasQueued() ? env.timer(SEARCH_PAUSE) : Future.<Void>succeededFuture())
                .onComplete(_ -> {
                  searching = false;
                  if (result.succeeded()) {
                    searchServer();
                  }
                }));
  }

  /// Reads a page of a directory. Checks the server's mount points whose loss would explain the
  /// result, so that [#findMissing] reports them afterwards. Blocks.
  public StorageDriver.Page readPage(
      String directory, String after, IoTask<StorageDriver.Page> reader) throws DriverException {
    var prefix = directory.isEmpty() ? "" : directory + "/";
    var directories = uncovered.describe(directory);
    StorageDriver.Page page;
    try {
      page = reader.call();
    } catch (DriverException e) {
      if (e.isNotFound()) {
        onNotFound(directory);
      }
      throw e;
    }
    if (!uncovered.check(directory, page) && !page.entries().isEmpty()) {
      uncovered.onEntrySeen(directories, prefix + page.entries().getFirst().name());
    }
    for (var entry : page.entries()) {
      if (entry.kind() == StorageDriver.Kind.DIRECTORY) {
        onDirectorySeen(prefix + entry.name(), entry);
      }
    }
    checkMatching(path ->
        holds(path, directory)
            ? page.entries().isEmpty()
            : path.startsWith(prefix) && lacks(page, after, path.substring(prefix.length())));
    return page;
  }

  /// Returns the entry of a path whose parents are directories. Fails with UNAVAILABLE if it is
  /// below an uncovered mount point. Blocks.
  public StorageDriver.Entry stat(String path) throws DriverException {
    var directories = uncovered.describe(PathValidator.parent(path));
    try {
      var entry = driver.stat(path);
      uncovered.onEntrySeen(directories, path);
      requireCovered(path);
      return entry;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        uncovered.checkAbove(path);
        requireMounted(path);
      }
      throw e;
    }
  }

  /// Checks the server's mount points above and below a missing directory. Blocks.
  void onNotFound(String directory) throws DriverException {
    uncovered.checkAbove(directory);
    checkMatching(path -> holds(path, directory) || holds(directory, path));
  }

  /// Returns whether the page should list the first directory of a path, and does not.
  private static boolean lacks(StorageDriver.Page page, String after, String path) {
    var key = (path + "/").substring(0, (path + "/").indexOf('/') + 1);
    var next = page.next();
    return Utf8Order.isBefore(after, key)
        && (next == null || !Utf8Order.isBefore(next, key))
        && page.entries().stream().noneMatch(entry -> entry.key().equals(key));
  }

  private void checkMatching(Predicate<String> filter) throws DriverException {
    for (var mountPoint : recorded.keySet()) {
      if (isOnServer(mountPoint) && filter.test(mountPoint)) {
        checkOnServer(mountPoint);
      }
    }
  }

  private static boolean holds(String mountPoint, String path) {
    return (path + "/").startsWith(mountPoint + "/");
  }

  private Future<Map<String, String>> listMounted() {
    return kind == OriginKind.LOCAL || kind == OriginKind.NFS
        ? env.compute(() -> driver.listMountPoints(_ -> true))
        : Future.succeededFuture(Map.of());
  }

  private Future<Void> recordChanged(Map<String, String> mounted) {
    var changed = new HashMap<>(mounted);
    changed.entrySet().removeIf(this::isRecorded);
    return changed.isEmpty() ? Future.succeededFuture() : record(changed, false);
  }

  private boolean isRecorded(Map.Entry<String, String> mount) {
    var known = recorded.get(mount.getKey());
    var found = mount.getValue();
    return known != null
        && (!known.isEmpty() || found.isEmpty())
        && !found.endsWith("\n" + known)
        && !hasDrifted(SizedIdentity.parse(known), SizedIdentity.parse(found));
  }

  private static boolean hasDrifted(SizedIdentity known, SizedIdentity found) {
    return !found.equals(known)
        && found.key().equals(known.key())
        && known.acceptsCapacityOf(found);
  }

  private boolean isMissing(String mountPoint, Map<String, String> mounted) {
    var known = recorded.getOrDefault(mountPoint, "");
    var found = mounted.get(mountPoint);
    return found == null || (!known.isEmpty() && !found.isEmpty() && !isSame(known, found));
  }

  /// Compares the first recorded line, which is the one that lasts if there are two.
  private static boolean isSame(String known, String found) {
    var sized = SizedIdentity.parse(known);
    return sized.acceptsCapacityOf(SizedIdentity.parse(found))
        && found.lines().anyMatch(sized.key().split("\n", -1)[0]::equals);
  }

  public boolean isEmpty() {
    return recorded.isEmpty() && uncovered.paths().isEmpty();
  }

  /// Accepts that the missing file systems are gone for good.
  Future<Void> forgetMissing() {
    if (kind == OriginKind.S3) {
      return Future.succeededFuture();
    }
    return findMissing()
        .compose(_ -> uncovered.acceptAll())
        .compose(_ -> listMounted())
        .compose(mounted -> origin.run(() -> withServerMounts(mounted)))
        .compose(mounted -> record(mounted, true))
        .onSuccess(_ -> missingOnServer.clear());
  }

  private Map<String, String> withServerMounts(Map<String, String> local) throws DriverException {
    var mounted = new HashMap<>(local);
    for (var known : recorded.entrySet()) {
      var path = known.getKey();
      if (isOnServer(path)) {
        var identity =
            server.isMounted(path, known.getValue()) ? known.getValue() : server.identify(path);
        if (identity != null) {
          mounted.putIfAbsent(path, identity);
        }
      }
    }
    return mounted;
  }

  /// Gives a rebuilt catalog what only this process still knows.
  void recordAgain() {
    uncovered.saveAgain();
    if (!recorded.isEmpty()) {
      record(recorded, false);
    }
  }

  private Future<Void> record(Map<String, String> identities, boolean forgetOthers) {
    return env.bus()
        .request(
            CatalogTreeContract.RECORD_MOUNT_POINTS,
            new RecordMountPoints(originId, identities, forgetOthers))
        .map(all -> {
          recorded = all.identities();
          loaded = true;
          return null;
        });
  }

  /// Fails with UNAVAILABLE if the path belongs to a file system that is no longer mounted. A
  /// server is asked only about one that was missing at its last check. Blocks.
  void requireMounted(String path) throws DriverException {
    requireMounted(path, missingOnServer::contains);
  }

  /// Like [#requireMounted(String)], but always asks the server. For a path that is about to be
  /// changed or was not found.
  public void confirmMounted(String path) throws DriverException {
    requireMounted(path, _ -> true);
  }

  private void requireCovered(String path) throws DriverException {
    for (var mountPoint : uncovered.paths()) {
      if (holds(mountPoint, path) && uncovered.check(mountPoint)) {
        throw toFailure(mountPoint);
      }
    }
  }

  private void requireMounted(String path, Predicate<String> askServer) throws DriverException {
    requireCovered(path);
    for (var mountPoint : recorded.keySet()) {
      if (holds(mountPoint, path)
          && (isOnServer(mountPoint)
              ? askServer.test(mountPoint) && !checkOnServer(mountPoint)
              : isMissing(mountPoint, driver.listMountPoints(mountPoint::equals)))) {
        throw toFailure(mountPoint);
      }
    }
  }

  public KintsugiException toFailure(String mountPoint) {
    return KintsugiException.unavailable(
        ("The disk at %s on origin %s is no longer mounted, or another is in its place. Mount it, or replace the origin"
                + " if it is gone for good ('kintsugi origins replace %s')")
            .formatted(mountPoint, originId, originId),
        FailureReason.DIRECTORY_MISSING);
  }
}
