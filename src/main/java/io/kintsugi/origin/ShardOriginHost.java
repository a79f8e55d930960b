package io.kintsugi.origin;

import static io.kintsugi.contract.origin.OriginContract.LIST_LEAVES;
import static io.kintsugi.contract.origin.OriginContract.LIST_PACKED;
import static io.kintsugi.contract.origin.OriginContract.LIST_PACKS;
import static io.kintsugi.contract.origin.OriginContract.READ_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.READ_SHARD;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_EXTENT;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_SHARD;
import static io.kintsugi.contract.origin.OriginContract.WRITE_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.WRITE_SHARD;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract.Leaves;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.contract.origin.OriginContract.VerifyExtent;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.pack.PackBatchReader;
import io.kintsugi.origin.pack.PackRecordCopier;
import io.kintsugi.origin.pack.PackRecordLister;
import io.kintsugi.origin.pack.PackStore;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.JournalFileStore;
import io.kintsugi.origin.runtime.OriginContext;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.runtime.TempFileSweeper;
import io.kintsugi.origin.shard.ShardHandle;
import io.kintsugi.origin.shard.ShardReader;
import io.kintsugi.origin.shard.ShardRemover;
import io.kintsugi.origin.shard.ShardWriter;
import io.kintsugi.origin.verify.PackVerifier;
import io.kintsugi.origin.verify.PartitionVerifier;
import io.kintsugi.origin.verify.ShardVerifier;
import io.kintsugi.origin.watch.OriginWatcher;
import io.kintsugi.origin.watch.SelfWriteFilter;
import io.kintsugi.origin.watch.WatchConfig;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The verticle for one shard origin. Handles shard, pack, garbage collection and journal requests
/// addressed to its id.
final class ShardOriginHost extends AbstractOriginHost<ShardOrigin> {
  private final KeyRing keys;
  private final Consumer<OriginState> listener;
  private @Nullable PackStore packs;
  private @Nullable OriginWatcher watch;

  ShardOriginHost(
      OriginConfig settings,
      OriginConfig.Member member,
      KeyRing keys,
      StorageDriver driver,
      Consumer<OriginState> listener) {
    super(settings, member, driver);
    this.keys = keys;
    this.listener = listener;
  }

  @Override
  ShardOrigin make(OriginContext means) {
    return new ShardOrigin(means, keys, this::note);
  }

  @Override
  Future<?> serve(OriginContext means, ShardOrigin origin) {
    var env = means.env();
    return origin
        .start()
        .compose(state -> {
          var names = new SelfWriteFilter(env);
          var terms = WatchConfig.of(member().settings());
          var watching = new OriginWatcher(context, origin, means.threads(), terms, names);
          watch = watching;
          watching.note(state);
          var opened = new PackStore(origin);
          packs = opened;
          answer(env, origin, opened, names);
          TempFileSweeper.ofShards(env, origin, means.threads()).start();
          return env.bus().registered();
        });
  }

  private void note(OriginState state) {
    if (watch != null) {
      watch.note(state);
    }
    listener.accept(state);
  }

  @Override
  public Future<?> stop() {
    if (watch != null) {
      watch.close();
    }
    Future<Void> ended = packs == null ? Future.succeededFuture() : packs.close();
    return ended.eventually(() -> super.stop().mapEmpty());
  }

  private void answer(
      RuntimeEnvironment env, ShardOrigin origin, PackStore packs, SelfWriteFilter own) {
    var bus = env.bus();
    var id = member().id();
    bus.handle(
        WRITE_SHARD.at(id),
        request -> {
          origin.requireWritable(request.incarnation());
          return own.writing(
              request.name(),
              () ->
                  tally()
                      .written(
                          request.sizeBytes(),
                          origin.guarded(
                              IoOperationType.WRITE, () -> ShardWriter.start(origin, request))));
        });
    bus.handle(
        WRITE_RECORDS.at(id),
        request -> {
          origin.requireWritable(request.incarnation());
          return tally()
              .written(
                  PackStore.bytes(request),
                  origin.guarded(IoOperationType.WRITE, () -> packs.write(request)));
        });
    bus.handle(
        READ_SHARD.at(id),
        request -> {
          origin.requireReadable(request.incarnation());
          Supplier<Future<ShardOpened>> reading =
              () -> ShardReader.start(origin, packs.handles(), request);
          return tally()
              .read(
                  request.lengthBytes(),
                  request.lastResort()
                      ? reading.get()
                      : origin.guarded(IoOperationType.READ, reading));
        });
    bus.handle(
        READ_RECORDS.at(id),
        request -> {
          origin.requireReadable(request.incarnation());
          return origin.guarded(IoOperationType.READ, () -> PackBatchReader.of(origin, request));
        });
    bus.handle(VERIFY_SHARD.at(id), request -> verify(origin, request));
    bus.handle(VERIFY_EXTENT.at(id), request -> verify(origin, request));
    bus.handle(LIST_LEAVES.at(id), request -> leaves(origin, request.incarnation()));
    bus.handle(LIST_PACKS.at(id), request -> listed(origin, () -> packs.list(request)));
    bus.handle(LIST_PACKED.at(id), request -> PackRecordLister.at(origin, request));
    bus.handle(VERIFY_RECORDS.at(id), request -> PackVerifier.at(origin, request));
    var clearing = new ShardRemover(origin, packs::isOpen, packs.handles()::close);
    bus.handle(
        OriginGcContract.REMOVE_NAMES.at(id),
        request -> own.clearing(request.names(), () -> clearing.remove(request)));
    bus.handle(
        OriginGcContract.QUARANTINE_NAMES.at(id),
        request -> own.clearing(request.names(), () -> clearing.quarantine(request)));
    bus.handle(
        OriginGcContract.RESTORE_NAMES.at(id),
        request -> own.clearing(request.names(), () -> clearing.restore(request)));
    bus.handle(OriginGcContract.LIST_QUARANTINE.at(id), clearing::list);
    bus.handle(
        OriginGcContract.COPY_RECORDS.at(id),
        request -> PackRecordCopier.at(origin, packs, request));
    bus.handle(
        OriginGcContract.BRAKE_ORIGIN.at(id),
        request -> Future.succeededFuture(origin.brake(request.reason())));
    var journal = new JournalFileStore(origin);
    bus.handle(OriginJournalContract.LIST_JOURNAL.at(id), _ -> journal.list());
    bus.handle(OriginJournalContract.READ_JOURNAL.at(id), journal::read);
    bus.handle(OriginJournalContract.APPEND_JOURNAL.at(id), journal::append);
    bus.handle(OriginJournalContract.REMOVE_JOURNAL.at(id), journal::remove);
  }

  private static Future<ShardFinding> verify(ShardOrigin origin, VerifyShard request) {
    var packed = request.packed();
    if (packed != null) {
      ShardHandle.requirePlace(packed);
    }
    origin.requireOurs(request.incarnation());
    if (request.bytesPerSecond() < 0) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Rate limit must not be negative: " + request.bytesPerSecond());
    }
    var pace = new ByteRateLimiter(request.bytesPerSecond(), origin.env().nanos());
    return ShardVerifier.at(
        origin, ShardVerifier.parse(request.name()), packed, request.depth(), pace);
  }

  private static Future<EmptyResponse> verify(ShardOrigin origin, VerifyExtent request) {
    origin.requireOurs(request.incarnation());
    if (!StoragePaths.isLeaf(request.leaf()) || request.bytesPerSecond() < 0) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Invalid partition " + request.leaf() + " or rate limit " + request.bytesPerSecond());
    }
    new PartitionVerifier(origin, request, origin.env().streams().connect(request.into())).start();
    return Future.succeededFuture(new EmptyResponse());
  }

  private static Future<Leaves> leaves(ShardOrigin origin, String incarnation) {
    origin.requireOurs(incarnation);
    return listed(
        origin,
        () ->
            origin
                .open(() -> leaves(origin.driver()), _ -> {})
                .recover(cause -> Future.failedFuture(origin.fail(IoOperationType.LIST, cause)))
                .map(Leaves::new));
  }

  /// A listing cannot fail over to another origin, so it is retried here. Callers do not retry.
  private static <T> Future<T> listed(ShardOrigin origin, Supplier<Future<T>> listing) {
    return RetryPolicy.run(
        origin.env(), RetryPolicy.DELAYS, () -> origin.guarded(IoOperationType.LIST, listing));
  }

  private static List<String> leaves(StorageDriver driver) throws DriverException {
    try {
      return driver.list(StoragePaths.OBJECTS).stream()
          .filter(StoragePaths::isLeaf)
          .sorted()
          .toList();
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return List.of();
      }
      throw e;
    }
  }
}
