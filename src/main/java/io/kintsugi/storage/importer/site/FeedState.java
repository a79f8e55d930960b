package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// The state of the feed before some backlog entries were taken. Their work must use this cursor: a
/// later one could hide that the primary has diverged, while the entries still have their old rule.
///
/// @param upTo the time of the cursor
/// @param isCrowded whether a bucket has so many entries that it must get no further keys
/// @param later reads the page after the cursor, without waiting and without storing it
record FeedState(
    FeedCursor cursor,
    Instant upTo,
    Predicate<String> isCrowded,
    Supplier<Future<SiteChanges>> later) {}
