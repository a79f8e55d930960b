package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import java.time.Instant;
import java.util.function.Predicate;

/// The state of the feed before some backlog entries were taken. Their work must use this cursor: a
/// later one could hide that the primary has diverged, while the entries still have their old rule.
///
/// @param upTo the time of the cursor
/// @param aheadMillis how far the primary's clock is ahead of this site's
/// @param isCrowded whether a bucket has so many entries that it must get no further keys
record FeedState(FeedCursor cursor, Instant upTo, long aheadMillis, Predicate<String> isCrowded) {}
