package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.PackPage;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummaries;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSummary;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.catalog.CatalogPackContract.SummarizePacks;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/// The pack queries of the in-memory catalog.
public final class FakeCatalogPacks {
  private static final int PAGE_ROWS = 3;

  public final List<RecordPacksVerified> coverage = new CopyOnWriteArrayList<>();
  private final Map<String, SegmentRow> rows;

  FakeCatalogPacks(Map<String, SegmentRow> rows) {
    this.rows = rows;
  }

  static boolean isPacked(SegmentRow row) {
    return row.segment().locations().stream().allMatch(location -> location.packed() != null);
  }

  void register(MessageBus bus) {
    bus.handle(CatalogPackContract.LIST_PACKS, request -> Future.succeededFuture(list(request)));
    bus.handle(
        CatalogPackContract.SUMMARIZE_PACKS, request -> Future.succeededFuture(summarize(request)));
    bus.handle(
        CatalogPackContract.LIST_RECORDS, request -> Future.succeededFuture(listRecords(request)));
    bus.handle(CatalogPackContract.FIND_SHARDS, request -> Future.succeededFuture(find(request)));
    bus.handle(
        CatalogPackContract.RECORD_PACKS_VERIFIED,
        request -> {
          coverage.add(request);
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private record PackedRecord(SegmentRow row, ShardLocation location) {
    String pack() {
      return Objects.requireNonNull(location.packed()).pack();
    }

    long offset() {
      return Objects.requireNonNull(location.packed()).offset();
    }

    long sizeBytes() {
      return Objects.requireNonNull(location.packed()).sizeBytes();
    }

    boolean isObject() {
      return location.index() == 0 && row.versionId() != null && row.segment().ordinal() == 0;
    }

    long segmentBytes() {
      return location.index() == 0 ? row.segment().sizeBytes() : 0;
    }
  }

  private List<PackedRecord> packed(String originId, String pack, BucketScope scope) {
    return rows.values().stream()
        .filter(row -> scope.includes(row.bucket()))
        .flatMap(row ->
            row.segment().locations().stream().map(location -> new PackedRecord(row, location)))
        .filter(record -> record.location().packed() != null)
        .filter(
            record -> record.location().originId().equals(originId) && record.pack().equals(pack))
        .sorted(Comparator.comparingLong(PackedRecord::offset))
        .toList();
  }

  private boolean coversAll(BucketScope scope) {
    return scope.buckets().isEmpty()
        && rows.values().stream().allMatch(row -> scope.includes(row.bucket()));
  }

  private PackPage list(ListPacks request) {
    var order = Comparator.comparing(PackRef::originId).thenComparing(PackRef::pack);
    var after = request.after();
    var packs =
        rows.values().stream()
            .flatMap(row -> row.segment().locations().stream())
            .filter(location -> location.packed() != null)
            .map(location ->
                new PackRef(location.originId(), Objects.requireNonNull(location.packed()).pack()))
            .filter(ref -> request.originId() == null || ref.originId().equals(request.originId()))
            .filter(ref -> after == null || order.compare(ref, after) > 0)
            .distinct()
            .sorted(order)
            .toList();
    int max = Math.min(PAGE_ROWS, request.max());
    return packs.size() > max
        ? new PackPage(packs.subList(0, max), packs.get(max - 1))
        : new PackPage(packs, null);
  }

  private PackSummaries summarize(SummarizePacks request) {
    var summaries = new ArrayList<PackSummary>();
    for (var pack : request.packs()) {
      var all = packed(request.originId(), pack, request.scope());
      if (!all.isEmpty()) {
        var incarnations =
            all.stream().map(record -> record.location().incarnation()).distinct().toList();
        summaries.add(
            new PackSummary(
                pack,
                incarnations.size() == 1 ? incarnations.getFirst() : null,
                all.getLast().offset() + all.getLast().sizeBytes(),
                all.size(),
                all.stream().filter(PackedRecord::isObject).count(),
                all.stream().mapToLong(PackedRecord::segmentBytes).sum()));
      }
    }
    return new PackSummaries(summaries, coversAll(request.scope()));
  }

  private RecordRows listRecords(ListRecords request) {
    var found =
        packed(request.originId(), request.pack(), request.scope()).stream()
            .filter(record -> record.offset() > request.after())
            .map(record ->
                new RecordRow(
                    record.row().segment().writeId(),
                    record.location().index(),
                    record.location().attemptId(),
                    record.location().incarnation(),
                    record.offset(),
                    record.sizeBytes(),
                    record.row().segment().footerSha256(),
                    record.isObject(),
                    record.segmentBytes()))
            .toList();
    int max = Math.min(PAGE_ROWS, request.max());
    boolean allInScope = coversAll(request.scope());
    return found.size() > max
        ? new RecordRows(found.subList(0, max), found.get(max - 1).offset(), allInScope)
        : new RecordRows(found, null, allInScope);
  }

  private ShardRows find(FindShards request) {
    return new ShardRows(
        request.writeIds().stream().map(rows::get).filter(Objects::nonNull).toList(), null);
  }
}
