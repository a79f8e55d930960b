package io.kintsugi.storage.origin.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.origin.ForwardingDriver;
import io.kintsugi.storage.origin.OriginFixture;
import io.kintsugi.storage.origin.ShardFiles;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests detection of external changes to shard files (B8).
@ExtendWith(VertxExtension.class)
class OriginWatchTest {
  private static final String ID = "disk-1";
  private static final int SHARDS = 40;

  @TempDir Path directory;
  private final BlockingQueue<FilesChanged> events = new LinkedBlockingQueue<>();
  private Vertx vertx;
  private OriginFixture fixture;
  private int next;

  @BeforeEach
  void setUp(Vertx injected) throws Exception {
    vertx = injected;
    fixture = new OriginFixture(injected, directory);
    fixture.subscribe(OriginContract.FILES_CHANGED, events::add);
  }

  private String start(String watch) throws Exception {
    return fixture.origin(ID, "settings", new JsonObject().put("watch", watch)).start();
  }

  private Path writeShard() throws Exception {
    var shards = ShardFiles.of(ShardFiles.writeId(++next));
    fixture.write(ID, shards, 0);
    return fixture.path(shards, 0, ID);
  }

  private static String path(int number) {
    return new ShardName(ShardFiles.writeId(number), 0, ShardFiles.writeId(1)).path();
  }

  private static String name(Path root, Path file) {
    return root.relativize(file).toString();
  }

  private FilesChanged nextEvent() throws InterruptedException {
    return Objects.requireNonNull(events.poll(30, TimeUnit.SECONDS), "No event was published");
  }

  private Deque<Path> writeShards(int count) throws Exception {
    var files = new ArrayDeque<Path>();
    for (int i = 0; i < count; i++) {
      files.add(writeShard());
    }
    return files;
  }

  /// Deletes shards until one is reported, because the watch starts after the origin.
  private void awaitWatch() throws Exception {
    var removed = new ArrayList<String>();
    var reported = new HashSet<String>();
    for (var files = writeShards(SHARDS); reported.isEmpty() && !files.isEmpty(); ) {
      var file = files.remove();
      Files.delete(file);
      removed.add(name(fixture.root(ID), file));
      var event = events.poll(500, TimeUnit.MILLISECONDS);
      if (event != null) {
        reported.addAll(event.deleted());
      }
    }
    assertThat(reported).as("events after %d deletions", removed.size()).isNotEmpty();
    // Consume the events of the remaining deletions.
    while (!reported.contains(removed.getLast())) {
      reported.addAll(nextEvent().deleted());
    }
    assertThat(removed).containsAll(reported);
  }

  @Test
  @DisplayName("B8: external changes are published and the node's own are not")
  void publishesOnlyExternalChanges() throws Exception {
    start("true");
    awaitWatch();
    var files = writeShards(3);
    var deleted = files.remove();
    var changed = files.remove();
    var kept = files.remove();
    Files.delete(deleted);
    var bytes = Files.readAllBytes(changed);
    bytes[bytes.length - 1] ^= 1;
    // Wait until the self-write filter no longer covers the file.
    sleep(SelfWriteFilter.RETENTION.plusMillis(200));
    Files.write(changed, bytes);
    var all = new ArrayList<FilesChanged>();
    while (all.stream().allMatch(event -> event.changed().isEmpty())
        || all.stream().allMatch(event -> event.deleted().isEmpty())) {
      all.add(nextEvent());
    }
    var root = fixture.root(ID);
    assertThat(all).allMatch(event -> event.originId().equals(ID));
    assertThat(all).allMatch(event -> event.incarnation().equals(fixture.incarnation(ID)));
    assertThat(all.stream().flatMap(event -> event.changed().stream()).toList())
        .containsExactly(name(root, changed));
    assertThat(all.stream().flatMap(event -> event.deleted().stream()).toList())
        .containsExactly(name(root, deleted))
        .doesNotContain(name(root, kept));
    assertThat(all).allMatch(event -> event.overflowed().isEmpty());
  }

  private void sleep(Duration time) {
    vertx.timer(time.toMillis(), TimeUnit.MILLISECONDS).await();
  }

  @Test
  @DisplayName("B8: a backend without notifications is polled")
  void backendWithoutNotificationsIsPolled() throws Exception {
    fixture
        .origin(ID, "settings", new JsonObject().put("watch", "1s"))
        .start(path ->
            new ForwardingDriver(new io.kintsugi.storage.driver.local.LocalDriver(path)) {
              @Override
              public @Nullable WatchHandle watch(
                  String directory, java.util.function.Consumer<Change> listener) {
                return null;
              }
            });
    awaitWatch();
  }

  @Test
  @DisplayName("B8: an interrupted watch restarts and reports an overflow")
  void interruptedWatchRestartsWithOverflow() throws Exception {
    start("true");
    awaitWatch();
    deleteRecursively(fixture.root(ID).resolve(StoragePaths.OBJECTS));
    var overflowed = new HashSet<String>();
    for (int i = 0; i < 300 && overflowed.isEmpty(); i++) {
      fixture.check(ID);
      for (var event = events.poll(200, TimeUnit.MILLISECONDS);
          event != null;
          event = events.poll()) {
        overflowed.addAll(event.overflowed());
      }
    }
    assertThat(overflowed).containsExactly(StoragePaths.OBJECTS);
    awaitWatch();
  }

  private static void deleteRecursively(Path top) throws IOException {
    try (var all = Files.walk(top)) {
      for (var path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  /// A stopped origin leaks no watch thread, descriptor or timer (B8).
  @Test
  @DisplayName("test_watch_cleanup_on_unregister")
  void stopReleasesWatchResources() throws Exception {
    // An earlier test's watch may still be closing.
    await().until(() -> threads().isEmpty());
    int before = countInotifyDescriptors();
    var deployment = start("true");
    awaitWatch();
    assertThat(countInotifyDescriptors()).isEqualTo(before + 1);
    assertThat(threads()).isNotEmpty();
    // Stop the origin with an event in flight.
    Files.delete(writeShard());
    fixture.stop(deployment);
    await().untilAsserted(() -> assertThat(threads()).isEmpty());
    await().untilAsserted(() -> assertThat(countInotifyDescriptors()).isEqualTo(before));
    // Let events that were published before the stop arrive.
    fixture.onContext(() -> io.vertx.core.Future.succeededFuture(true));
    events.clear();
    Files.write(fixture.root(ID).resolve(StoragePaths.OBJECTS).resolve("x"), new byte[1]);
    sleep(WatchEventDebouncer.MAX_DELAY.plus(WatchEventDebouncer.QUIET_PERIOD));
    assertThat(events).as("events after the stop").isEmpty();
  }

  private static List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("watch-"))
        .toList();
  }

  private static int countInotifyDescriptors() throws IOException {
    int count = 0;
    try (var links = Files.list(Path.of("/proc/self/fd"))) {
      for (var link : (Iterable<Path>) links::iterator) {
        count += isInotify(link) ? 1 : 0;
      }
    }
    return count;
  }

  /// Descriptors can be closed during the listing.
  private static boolean isInotify(Path link) {
    try {
      return Files.readSymbolicLink(link).toString().contains("inotify");
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  @DisplayName("B8: changes are debounced for 200 ms and deduplicated")
  void changesAreDebouncedAndDeduplicated() throws Exception {
    var name = path(1);
    var other = path(2);
    var own = path(3);
    var batches = new LinkedBlockingQueue<WatchEventDebouncer.ChangeBatch>();
    var context = vertx.getOrCreateContext();
    var last = new LinkedBlockingQueue<Long>();
    context.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      var names = new SelfWriteFilter(env);
      names.trackWrite(own, () -> io.vertx.core.Future.succeededFuture());
      var debouncer = new WatchEventDebouncer(env, names, batches::add);
      for (int i = 0; i < 100; i++) {
        debouncer.add(new Change.Updated(name, false));
        debouncer.add(new Change.Updated(other, false));
        debouncer.add(new Change.Updated(own, false));
        debouncer.add(new Change.Updated("objects/0a1", true));
        debouncer.add(new Change.Updated("objects/0a1/stranger", false));
      }
      debouncer.add(new Change.Deleted(other));
      last.add(System.nanoTime());
    });
    var first = Objects.requireNonNull(batches.poll(30, TimeUnit.SECONDS));
    var quiet = Duration.ofNanos(System.nanoTime() - last.take());
    assertThat(quiet).isGreaterThanOrEqualTo(WatchEventDebouncer.QUIET_PERIOD.minusMillis(5));
    assertThat(first.changed()).containsExactly(name);
    assertThat(first.deleted()).containsExactly(other);
    assertThat(batches.poll(500, TimeUnit.MILLISECONDS)).isNull();
  }

  @Test
  void tooManyChangesAreReportedAsOverflow() throws Exception {
    var batches = new LinkedBlockingQueue<WatchEventDebouncer.ChangeBatch>();
    vertx
        .getOrCreateContext()
        .runOnContext(_ -> {
          var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
          var debouncer = new WatchEventDebouncer(env, new SelfWriteFilter(env), batches::add);
          for (int i = 0; i < WatchEventDebouncer.MAX_NAMES + 10; i++) {
            var name = path(i + 1);
            debouncer.add(new Change.Deleted(name));
          }
        });
    int names = 0;
    Set<String> overflowed = new HashSet<>();
    while (overflowed.isEmpty()) {
      var batch = Objects.requireNonNull(batches.poll(30, TimeUnit.SECONDS));
      names += batch.deleted().size();
      overflowed.addAll(batch.overflowed());
    }
    assertThat(names).isEqualTo(WatchEventDebouncer.MAX_NAMES);
    assertThat(overflowed).containsExactly(StoragePaths.OBJECTS);
  }
}
