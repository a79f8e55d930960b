package io.kintsugi.metadata.catalog.scan;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;

/// Registers the methods for scans and the shards that they verify.
public final class CatalogScanHandlers {
  private CatalogScanHandlers() {}

  public static void register(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    var scans = new ScanRepository(databases.general());
    dispatcher.handle(CatalogScanContract.CREATE_SCAN, CHECK_FENCE, scans::create);
    dispatcher.handle(CatalogScanContract.SAVE_SCAN, CHECK_FENCE, scans::save);
    dispatcher.handle(CatalogScanContract.FIND_SCAN, IGNORE_FENCE, scans::find);
    dispatcher.handle(CatalogScanContract.LIST_SCANS, IGNORE_FENCE, scans::list);
    dispatcher.handle(CatalogScanContract.LIST_ISSUES, IGNORE_FENCE, scans::listIssues);
    var partitions = new PartitionScanRepository(databases.general());
    dispatcher.handle(CatalogScanContract.LIST_PARTITIONS, CHECK_FENCE, partitions::list);
    dispatcher.handle(CatalogScanContract.GET_HORIZON, CHECK_FENCE, partitions::getHorizon);
    dispatcher.handle(CatalogScanContract.LIST_SHARDS, CHECK_FENCE, partitions::listShards);
    dispatcher.handle(CatalogScanContract.RECORD_VERIFIED, CHECK_FENCE, partitions::recordVerified);
    dispatcher.handle(CatalogPackContract.FIND_SHARDS, CHECK_FENCE, partitions::findShards);
    dispatcher.handle(
        CatalogScanSelectionContract.GET_VERIFICATION_AGE,
        CHECK_FENCE,
        new UnitHistoryRepository(databases.counts())::getVerificationAge);
    dispatcher.handle(
        CatalogScanSelectionContract.LIST_OLDEST_SEGMENTS,
        CHECK_FENCE,
        new UnitHistoryRepository(databases.counts())::listOldestSegments);
    var ranges = new SegmentRangeRepository(databases.general());
    dispatcher.handle(CatalogScanSelectionContract.DESCRIBE_OBJECTS, CHECK_FENCE, ranges::describe);
    dispatcher.handle(CatalogScanSelectionContract.LIST_DATA_NAMES, CHECK_FENCE, ranges::listNames);
    dispatcher.handle(CatalogScanSelectionContract.SPLIT_SEGMENTS, CHECK_FENCE, ranges::split);
    dispatcher.handle(CatalogScanSelectionContract.LIST_SEGMENT_RANGE, CHECK_FENCE, ranges::list);
    dispatcher.handle(
        CatalogScanSelectionContract.RECORD_SEGMENTS_VERIFIED, CHECK_FENCE, ranges::recordVerified);
    dispatcher.handle(
        CatalogScanSelectionContract.GET_UNIT_HISTORY,
        CHECK_FENCE,
        new UnitHistoryRepository(databases.general())::getHistory);

    var packs = new PackScanRepository(databases.general());
    dispatcher.handle(CatalogPackContract.LIST_PACKS, CHECK_FENCE, packs::list);
    dispatcher.handle(CatalogPackContract.SUMMARIZE_PACKS, CHECK_FENCE, packs::summarize);
    dispatcher.handle(CatalogPackContract.LIST_RECORDS, CHECK_FENCE, packs::listRecords);
    dispatcher.handle(
        CatalogPackContract.RECORD_PACKS_VERIFIED, CHECK_FENCE, packs::recordVerified);
  }
}
