package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.SourceTotals;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.move.KeyAlignment;
import io.kintsugi.storage.importer.move.MovePlanner;
import io.kintsugi.storage.importer.pass.ImportPass.BucketWork;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Plans the rest of a move before its finish deletes the first current version at the source. A
/// finish that ran out of space halfway would leave the applications' objects on two servers.
///
/// It reads only the listings, and the locks in buckets that can have them.
final class FinishSpaceCheck {
  private final PassContext pass;
  private final MovePlans plans;
  private final QuotaForecast quotas;
  private final LongSummaryStatistics sizes = new LongSummaryStatistics();
  private final Set<String> withoutCopies = new HashSet<>();

  FinishSpaceCheck(PassContext pass, MovePlans plans) {
    this.pass = pass;
    this.plans = plans;
    quotas = new QuotaForecast(pass);
  }

  /// Returns whether the rest fits, and reports an error if it does not.
  Future<Boolean> run(List<String> names, BiFunction<String, BucketWork, Future<?>> opener) {
    return SequentialFutures.forEach(
            names,
            name ->
                opener.apply(
                    name, (bucket, preparation, _) -> addBucket(bucket, preparation.bucket())))
        .compose(_ -> {
          pass.tally().setTotals(new SourceTotals(sizes.getCount(), sizes.getSum()));
          return quotas.isExceeded() ? Future.succeededFuture(false) : awaitRoom();
        });
  }

  /// Returns false if none of the versions that the source still has in the bucket is copied.
  boolean mayHaveCopies(String bucket) {
    return !withoutCopies.contains(bucket);
  }

  private Future<?> addBucket(BucketContext bucket, @Nullable Bucket here) {
    long earlierVersions = sizes.getCount();
    var copies = new LongSummaryStatistics();
    return plans
        .plannerOf(here)
        .compose(sums ->
            new SourceKeyWalker(
                    pass, bucket, (source, local) -> addKey(sums, copies, bucket, source, local))
                .run("", _ -> Future.succeededFuture(true)))
        .compose(_ -> {
          if (copies.getCount() == sizes.getCount() - earlierVersions) {
            withoutCopies.add(bucket.name());
          }
          return quotas.add(bucket.name(), copies.getCount(), copies.getSum());
        });
  }

  private Future<?> addKey(
      MovePlanner sums,
      LongSummaryStatistics copies,
      BucketContext bucket,
      List<SourceVersion> source,
      List<LocalVersion> local) {
    var alignment = new KeyAlignment(source, local, PassContext.idOf(pass.row()));
    source.forEach(version -> sizes.accept(version.sizeBytes()));
    return findLocked(bucket, source)
        .onSuccess(locked -> {
          for (int i = 0; i < source.size(); i++) {
            var version = source.get(i);
            boolean copied = alignment.copyOf(i) != null;
            if (!copied && alignment.findConflict(i) != null) {
              return;
            }
            boolean current = i == source.size() - 1;
            boolean stays = current ? !locked.isEmpty() : locked.get(i);
            sums.add(bucket.name(), version, current, copied, stays);
            if (!copied) {
              copies.accept(version.sizeBytes());
            }
          }
        });
  }

  /// The finish itself reports the versions that cannot be read.
  private Future<BitSet> findLocked(BucketContext bucket, List<SourceVersion> source) {
    var locked = new BitSet();
    var now = pass.env().clock().instant();
    return SequentialFutures.forEach(
            IntStream.range(0, source.size())
                .filter(i -> bucket.locks() && !source.get(i).isMarker())
                .boxed()
                .toList(),
            i ->
                new VersionTransfer(bucket, source.get(i))
                    .describe()
                    .onSuccess(metadata -> locked.set(i, SourceReleaser.isLocked(metadata, now)))
                    .otherwiseEmpty())
        .map(locked);
  }

  /// What the last pass has moved may still be in MinIO's trash.
  private Future<Boolean> awaitRoom() {
    long startNanos = pass.env().nanos();
    long[] missingBytes = {0};
    return pass.waitWhile(
            SpaceReserve.TRASH_PATIENCE.multipliedBy(2),
            () ->
                plans
                    .measureShortage()
                    .map(shortage -> {
                      missingBytes[0] = shortage.missingBytes();
                      boolean mayImprove =
                          shortage.sharesDisks()
                              && pass.env().nanos() - startNanos
                                  < SpaceReserve.TRASH_PATIENCE.toNanos();
                      return missingBytes[0] > 0 && mayImprove
                          ? Optional.of(
                              "The finish waits until MinIO empties its trash, every five minutes. "
                                  + describeShortage(missingBytes[0]))
                          : Optional.empty();
                    }))
        .map(_ -> {
          if (missingBytes[0] > 0) {
            var message = describeShortage(missingBytes[0]);
            pass.tally().report(ImportIssueCode.NO_SPACE, "", null, null, message);
          }
          return missingBytes[0] == 0;
        });
  }

  private static String describeShortage(long missingBytes) {
    return "The rest of the move lacks %s, so this finish has deleted nothing at the source. Add space, or risk a stop halfway (`--accept-risk %s`)."
        .formatted(SizeFormat.format(missingBytes), Risk.WRITES_STOP.label());
  }
}
