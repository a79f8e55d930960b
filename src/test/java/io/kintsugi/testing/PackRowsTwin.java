package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.NotePacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.PackNames;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSum;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSums;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.catalog.CatalogPackContract.SumPacks;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/// The pack queries of the in-memory catalog.
public final class PackRowsTwin {
  private static final int PAGE_ROWS = 3;

  public final List<NotePacksVerified> coverage = new CopyOnWriteArrayList<>();
  private final Map<String, SegmentRow> rows;

  PackRowsTwin(Map<String, SegmentRow> rows) {
    this.rows = rows;
  }

  static boolean isPacked(SegmentRow row) {
    return row.segment().locations().stream().allMatch(at -> at.packed() != null);
  }

  void answer(MessageBus bus) {
    bus.handle(CatalogPackContract.LIST_PACKS, q -> Future.succeededFuture(list(q)));
    bus.handle(CatalogPackContract.SUM_PACKS, q -> Future.succeededFuture(sum(q)));
    bus.handle(CatalogPackContract.LIST_RECORDS, q -> Future.succeededFuture(records(q)));
    bus.handle(CatalogPackContract.FIND_SHARDS, q -> Future.succeededFuture(find(q)));
    bus.handle(
        CatalogPackContract.NOTE_PACKS_VERIFIED,
        q -> {
          coverage.add(q);
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private record Packed(SegmentRow row, ShardLocation at) {
    String pack() {
      return Objects.requireNonNull(at.packed()).pack();
    }

    long offset() {
      return Objects.requireNonNull(at.packed()).offset();
    }

    long sizeBytes() {
      return Objects.requireNonNull(at.packed()).sizeBytes();
    }

    boolean isObject() {
      return at.index() == 0 && row.versionId() != null && row.segment().ordinal() == 0;
    }

    long segmentBytes() {
      return at.index() == 0 ? row.segment().sizeBytes() : 0;
    }
  }

  private List<Packed> packed(String originId, String pack, Scope scope) {
    return rows.values().stream()
        .filter(row -> scope.has(row.bucket()))
        .flatMap(row -> row.segment().locations().stream().map(at -> new Packed(row, at)))
        .filter(one -> one.at().packed() != null)
        .filter(one -> one.at().originId().equals(originId) && one.pack().equals(pack))
        .sorted(Comparator.comparingLong(Packed::offset))
        .toList();
  }

  private boolean isAll(Scope scope) {
    return scope.buckets().isEmpty()
        && rows.values().stream().allMatch(row -> scope.has(row.bucket()));
  }

  private PackNames list(ListPacks request) {
    var order = Comparator.comparing(PackRef::originId).thenComparing(PackRef::pack);
    var after = request.after();
    var packs =
        rows.values().stream()
            .flatMap(row -> row.segment().locations().stream())
            .filter(at -> at.packed() != null)
            .map(at -> new PackRef(at.originId(), Objects.requireNonNull(at.packed()).pack()))
            .filter(ref -> request.originId() == null || ref.originId().equals(request.originId()))
            .filter(ref -> after == null || order.compare(ref, after) > 0)
            .distinct()
            .sorted(order)
            .toList();
    int max = Math.min(PAGE_ROWS, request.max());
    return packs.size() > max
        ? new PackNames(packs.subList(0, max), packs.get(max - 1))
        : new PackNames(packs, null);
  }

  private PackSums sum(SumPacks request) {
    var sums = new ArrayList<PackSum>();
    for (var pack : request.packs()) {
      var all = packed(request.originId(), pack, request.scope());
      if (!all.isEmpty()) {
        var lives = all.stream().map(one -> one.at().incarnation()).distinct().toList();
        sums.add(
            new PackSum(
                pack,
                lives.size() == 1 ? lives.getFirst() : null,
                all.getLast().offset() + all.getLast().sizeBytes(),
                all.size(),
                all.stream().filter(Packed::isObject).count(),
                all.stream().mapToLong(Packed::segmentBytes).sum()));
      }
    }
    return new PackSums(sums, isAll(request.scope()));
  }

  private RecordRows records(ListRecords request) {
    var found =
        packed(request.originId(), request.pack(), request.scope()).stream()
            .filter(one -> one.offset() > request.after())
            .map(one ->
                new RecordRow(
                    one.row().segment().writeId(),
                    one.at().index(),
                    one.at().attemptId(),
                    one.at().incarnation(),
                    one.offset(),
                    one.sizeBytes(),
                    one.row().segment().footerSha256(),
                    one.isObject(),
                    one.segmentBytes()))
            .toList();
    int max = Math.min(PAGE_ROWS, request.max());
    boolean whole = isAll(request.scope());
    return found.size() > max
        ? new RecordRows(found.subList(0, max), found.get(max - 1).offset(), whole)
        : new RecordRows(found, null, whole);
  }

  private ShardRows find(FindShards request) {
    return new ShardRows(
        request.writeIds().stream().map(rows::get).filter(Objects::nonNull).toList(), null);
  }
}
