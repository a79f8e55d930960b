package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaCensus;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.vertx.core.Future;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// Walks the merged listing of a tree once, and counts the copies of its files and their conflicts.
///
/// A corrupt copy counts, because it is tracked separately and may be healed long before the next
/// census.
final class ReplicaCounter {
  private static final int PAGE_SIZE = 1_000;

  private final FileLocator locator;
  private final Tree tree;
  private final BooleanSupplier cancelled;
  private final long[] filesByCopies;
  private long conflicts;

  ReplicaCounter(FileLocator locator, Tree tree, BooleanSupplier cancelled) {
    this.locator = locator;
    this.tree = tree;
    this.cancelled = cancelled;
    filesByCopies = new long[tree.sources().size()];
  }

  /// Fails if a source cannot be listed, because its copies would seem to be missing.
  Future<ReplicaCensus> count(InstantSource clock) {
    return PagingLoop.forEach(
            this::listPage,
            EntryPage::next,
            page -> {
              page.entries().forEach(this::add);
              return Future.succeededFuture();
            })
        .map(_ ->
            new ReplicaCensus(
                clock.instant(), Arrays.stream(filesByCopies).boxed().toList(), conflicts));
  }

  private Future<EntryPage> listPage(@Nullable String after) {
    if (cancelled.getAsBoolean()) {
      return Future.failedFuture(KintsugiException.cancelled("The verification has ended"));
    }
    var lister = locator.newLister(tree, new ListEntries(tree.name(), "", null, after, PAGE_SIZE));
    return lister
        .listPage()
        .map(page -> {
          if (lister.hasFailedSource()) {
            throw KintsugiException.unavailable(
                "Cannot list origin " + page.unreachable().getFirst().originId());
          }
          return page;
        });
  }

  private void add(Entry entry) {
    if (entry.conflictOf() != null || entry.key().endsWith("/")) {
      return;
    }
    var matching =
        entry.copies().stream().filter(copy -> copy.relation() != ReplicaRelation.DIFFERS).toList();
    long origins = matching.stream().map(Copy::originId).distinct().count();
    filesByCopies[Math.clamp(origins, 1, filesByCopies.length) - 1]++;
    conflicts += matching.size() < entry.copies().size() ? 1 : 0;
  }
}
