package io.kintsugi.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/// One server of [EverydayBenchmark], with its clients and what the rows have stored in it.
@NullMarked
final class EverydaySide implements AutoCloseable {
  private static final AtomicInteger NUMBERS = new AtomicInteger();

  private final ComparedStore store;
  private final InputChooser chooser;
  private final Path scratch;
  private final S3Session s3;
  private final Map<Object, Object> fixtures = new HashMap<>();
  private final Map<Object, Object> rowFixtures = new HashMap<>();
  private final List<String> rowBuckets = new ArrayList<>();
  private final CleanupStack cleanup = new CleanupStack();
  private @Nullable EverydaySide other;

  /// @param scratch a directory for the clients' files
  EverydaySide(ComparedStore store, InputChooser chooser, Path scratch) throws IOException {
    this.store = store;
    this.chooser = chooser;
    this.scratch = Files.createDirectories(scratch);
    var endpoint = store.endpoints().getFirst();
    s3 = new S3Session(endpoint, closeLater(new HttpConnectionPool(endpoint.base())));
  }

  /// Returns a name that no side has used.
  static String uniqueName() {
    return "everyday-" + NUMBERS.incrementAndGet();
  }

  ComparedStore store() {
    return store;
  }

  KintsugiStore kintsugi() {
    return (KintsugiStore) store;
  }

  InputChooser chooser() {
    return chooser;
  }

  Path scratch() {
    return scratch;
  }

  /// Returns the side with which this one is compared.
  EverydaySide other() {
    return Objects.requireNonNull(other);
  }

  void pairWith(EverydaySide side) {
    other = side;
    side.other = this;
  }

  S3Session s3() {
    return s3;
  }

  RestSession rest() throws Exception {
    var url = URI.create(kintsugi().node().httpUrl());
    return fixture("rest", () -> new RestSession(closeLater(new HttpConnectionPool(url))));
  }

  GrpcSession grpc() throws Exception {
    return fixture(
        "grpc",
        () -> {
          int port = rest().data("GET /admin/verticles").path("ports").path("grpc").asInt();
          return closeLater(new GrpcSession(port));
        });
  }

  ClientPrograms programs() throws Exception {
    return fixture("programs", () -> new ClientPrograms(this));
  }

  /// Creates an empty bucket, which belongs to the current row or fixture.
  String newBucket() throws Exception {
    var name = uniqueName();
    s3.call("PUT", name);
    adopt(name);
    return name;
  }

  void adopt(String bucket) {
    rowBuckets.add(bucket);
  }

  /// Returns what `create` made on the first call with this key. Its buckets stay as they are.
  <T> T fixture(Object key, Callable<T> create) throws Exception {
    int buckets = rowBuckets.size();
    var fixture = cached(fixtures, key, create);
    rowBuckets.subList(buckets, rowBuckets.size()).clear();
    return fixture;
  }

  /// Like [#fixture], but only for the turns of the current row.
  <T> T rowFixture(Object key, Callable<T> create) throws Exception {
    return cached(rowFixtures, key, create);
  }

  @SuppressWarnings("unchecked")
  private static <T> T cached(Map<Object, Object> cache, Object key, Callable<T> create)
      throws Exception {
    if (!cache.containsKey(key)) {
      cache.put(key, create.call());
    }
    return (T) Objects.requireNonNull(cache.get(key));
  }

  /// Returns a path that does not exist, and removes what a command wrote there before.
  Path output() throws Exception {
    var output = Files.createDirectories(rowDirectory()).resolve("output");
    BenchCommands.run("rm", "-rf", output.toString());
    return output;
  }

  /// Returns the directory for files that are removed after the row.
  Path rowDirectory() {
    return scratch.resolve("row");
  }

  /// Forgets what belongs to the row, and frees its space.
  ///
  /// @param emptiesBuckets false if the objects are so small that it is not worth the time
  void endRow(boolean emptiesBuckets) throws Exception {
    var buckets = List.copyOf(emptiesBuckets ? rowBuckets : List.<String>of());
    rowBuckets.clear();
    rowFixtures.clear();
    BenchCommands.run("rm", "-rf", rowDirectory().toString());
    for (var bucket : buckets) {
      s3.delete(bucket, s3.list(bucket, ""));
    }
    store.reclaimSpace();
  }

  <T extends AutoCloseable> T closeLater(T client) {
    cleanup.push(client::close);
    return client;
  }

  /// Closes the clients, but leaves the server running.
  @Override
  public void close() {
    cleanup.close();
  }
}
