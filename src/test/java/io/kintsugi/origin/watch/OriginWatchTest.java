package io.kintsugi.origin.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.ForwardingDriver;
import io.kintsugi.origin.House;
import io.kintsugi.origin.ShardFiles;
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
  private final BlockingQueue<FilesChanged> told = new LinkedBlockingQueue<>();
  private Vertx vertx;
  private House house;
  private int next;

  @BeforeEach
  void build(Vertx given) throws Exception {
    vertx = given;
    house = new House(given, directory);
    house.listen(OriginContract.FILES_CHANGED, told::add);
  }

  private String start(String watch) throws Exception {
    return house.origin(ID, "settings", new JsonObject().put("watch", watch)).start();
  }

  private Path written() throws Exception {
    var shards = ShardFiles.of(ShardFiles.writeId(++next));
    house.write(ID, shards, 0);
    return house.path(shards, 0, ID);
  }

  private static String path(int number) {
    return new ShardName(ShardFiles.writeId(number), 0, ShardFiles.writeId(1)).path();
  }

  private static String name(Path root, Path file) {
    return root.relativize(file).toString();
  }

  private FilesChanged news() throws InterruptedException {
    return Objects.requireNonNull(told.poll(30, TimeUnit.SECONDS), "No event was published");
  }

  private Deque<Path> written(int count) throws Exception {
    var files = new ArrayDeque<Path>();
    for (int i = 0; i < count; i++) {
      files.add(written());
    }
    return files;
  }

  /// Deletes shards until one is reported, because the watch starts after the origin.
  private void awaitWatch() throws Exception {
    var removed = new ArrayList<String>();
    var heard = new HashSet<String>();
    for (var files = written(SHARDS); heard.isEmpty() && !files.isEmpty(); ) {
      var file = files.remove();
      Files.delete(file);
      removed.add(name(house.root(ID), file));
      var news = told.poll(500, TimeUnit.MILLISECONDS);
      if (news != null) {
        heard.addAll(news.vanished());
      }
    }
    assertThat(heard).as("events after %d deletions", removed.size()).isNotEmpty();
    // Consume the events of the remaining deletions.
    while (!heard.contains(removed.getLast())) {
      heard.addAll(news().vanished());
    }
    assertThat(removed).containsAll(heard);
  }

  @Test
  @DisplayName("B8: external changes are published and the node's own are not")
  void othersDoingsAreTold() throws Exception {
    start("true");
    awaitWatch();
    var files = written(3);
    var gone = files.remove();
    var changed = files.remove();
    var kept = files.remove();
    Files.delete(gone);
    var bytes = Files.readAllBytes(changed);
    bytes[bytes.length - 1] ^= 1;
    // Wait until the self-write filter no longer covers the file.
    pass(SelfWriteFilter.LINGER.plusMillis(200));
    Files.write(changed, bytes);
    var all = new ArrayList<FilesChanged>();
    while (all.stream().allMatch(news -> news.changed().isEmpty())
        || all.stream().allMatch(news -> news.vanished().isEmpty())) {
      all.add(news());
    }
    var root = house.root(ID);
    assertThat(all).allMatch(news -> news.originId().equals(ID));
    assertThat(all).allMatch(news -> news.incarnation().equals(house.incarnation(ID)));
    assertThat(all.stream().flatMap(news -> news.changed().stream()).toList())
        .containsExactly(name(root, changed));
    assertThat(all.stream().flatMap(news -> news.vanished().stream()).toList())
        .containsExactly(name(root, gone))
        .doesNotContain(name(root, kept));
    assertThat(all).allMatch(news -> news.unsure().isEmpty());
  }

  private void pass(Duration time) {
    vertx.timer(time.toMillis(), TimeUnit.MILLISECONDS).await();
  }

  @Test
  @DisplayName("B8: a backend without notifications is polled")
  void aPlaceThatTellsNothingIsPolled() throws Exception {
    house
        .origin(ID, "settings", new JsonObject().put("watch", "1s"))
        .start(path ->
            new ForwardingDriver(new io.kintsugi.driver.local.LocalDriver(path)) {
              @Override
              public @Nullable Watching watch(
                  String directory, java.util.function.Consumer<Change> listener) {
                return null;
              }
            });
    awaitWatch();
  }

  @Test
  @DisplayName("B8: an interrupted watch restarts and reports an overflow")
  void aWatchThatEndedIsBegunAnew() throws Exception {
    start("true");
    awaitWatch();
    sweep(house.root(ID).resolve(StoragePaths.OBJECTS));
    var unsure = new HashSet<String>();
    for (int i = 0; i < 300 && unsure.isEmpty(); i++) {
      house.check(ID);
      for (var news = told.poll(200, TimeUnit.MILLISECONDS); news != null; news = told.poll()) {
        unsure.addAll(news.unsure());
      }
    }
    assertThat(unsure).containsExactly(StoragePaths.OBJECTS);
    awaitWatch();
  }

  private static void sweep(Path top) throws IOException {
    try (var all = Files.walk(top)) {
      for (var path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  /// A stopped origin leaks no watch thread, descriptor or timer (B8).
  @Test
  @DisplayName("test_watch_cleanup_on_unregister")
  void nothingStays() throws Exception {
    // An earlier test's watch may still be closing.
    await().until(() -> threads().isEmpty());
    int before = inotifies();
    var deployment = start("true");
    awaitWatch();
    assertThat(inotifies()).isEqualTo(before + 1);
    assertThat(threads()).isNotEmpty();
    // Stop the origin with an event in flight.
    Files.delete(written());
    house.stop(deployment);
    await().untilAsserted(() -> assertThat(threads()).isEmpty());
    await().untilAsserted(() -> assertThat(inotifies()).isEqualTo(before));
    // Let events that were published before the stop arrive.
    house.on(() -> io.vertx.core.Future.succeededFuture(true));
    told.clear();
    Files.write(house.root(ID).resolve(StoragePaths.OBJECTS).resolve("x"), new byte[1]);
    pass(WatchEventDebouncer.LONGEST.plus(WatchEventDebouncer.QUIET));
    assertThat(told).as("events after the stop").isEmpty();
  }

  private static List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("watch-"))
        .toList();
  }

  private static int inotifies() throws IOException {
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
  void changesAreToldOnceTheyHaveCome() throws Exception {
    var name = path(1);
    var other = path(2);
    var own = path(3);
    var news = new LinkedBlockingQueue<WatchEventDebouncer.News>();
    var context = vertx.getOrCreateContext();
    var last = new LinkedBlockingQueue<Long>();
    context.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      var names = new SelfWriteFilter(env);
      names.writing(own, () -> io.vertx.core.Future.succeededFuture());
      var settled = new WatchEventDebouncer(env, names, news::add);
      for (int i = 0; i < 100; i++) {
        settled.note(new Change.Appeared(name, false));
        settled.note(new Change.Appeared(other, false));
        settled.note(new Change.Appeared(own, false));
        settled.note(new Change.Appeared("objects/0a1", true));
        settled.note(new Change.Appeared("objects/0a1/stranger", false));
      }
      settled.note(new Change.Vanished(other));
      last.add(System.nanoTime());
    });
    var first = Objects.requireNonNull(news.poll(30, TimeUnit.SECONDS));
    var quiet = Duration.ofNanos(System.nanoTime() - last.take());
    assertThat(quiet).isGreaterThanOrEqualTo(WatchEventDebouncer.QUIET.minusMillis(5));
    assertThat(first.changed()).containsExactly(name);
    assertThat(first.vanished()).containsExactly(other);
    assertThat(news.poll(500, TimeUnit.MILLISECONDS)).isNull();
  }

  @Test
  void moreThanCanBeGatheredIsSaidToBeUnsure() throws Exception {
    var news = new LinkedBlockingQueue<WatchEventDebouncer.News>();
    vertx
        .getOrCreateContext()
        .runOnContext(_ -> {
          var env = VertxEnvironment.of(vertx, new JsonObject());
          var settled = new WatchEventDebouncer(env, new SelfWriteFilter(env), news::add);
          for (int i = 0; i < WatchEventDebouncer.NAMES_MAX + 10; i++) {
            var name = path(i + 1);
            settled.note(new Change.Vanished(name));
          }
        });
    int names = 0;
    Set<String> unsure = new HashSet<>();
    while (unsure.isEmpty()) {
      var some = Objects.requireNonNull(news.poll(30, TimeUnit.SECONDS));
      names += some.vanished().size();
      unsure.addAll(some.unsure());
    }
    assertThat(names).isEqualTo(WatchEventDebouncer.NAMES_MAX);
    assertThat(unsure).containsExactly(StoragePaths.OBJECTS);
  }
}
