package io.kintsugi.storage.driver.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.ListingPageBuilder;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.Page;
import io.kintsugi.storage.driver.local.LocalDriver;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the limits that all remote drivers share.
class RemoteLimitsTest {
  @Test
  void operationEndsAlthoughServerKeepsMakingProgress() throws Exception {
    var nanos = new AtomicLong();
    var budget = new OperationBudget("d", OperationBudget.MAX_DURATION, nanos::get);
    nanos.set(OperationBudget.MAX_DURATION.toNanos());
    budget.recordResponse(true);
    nanos.incrementAndGet();
    assertThatThrownBy(() -> budget.recordResponse(true)).hasMessage("timed out: d");
  }

  @Test
  void onlyRetainedNamesCountTowardsMemoryLimit() throws Exception {
    var collector = new NameCollector(new OperationBudget("d"), name -> name.startsWith("k"));
    var kept = "k".repeat(10_000);
    var skipped = "s".repeat(10_000);
    long count = MemoryBudgets.PROCESS.maxListingBytes() / kept.length();
    for (long i = 0; i < count; i++) {
      collector.add(skipped);
    }
    assertThatThrownBy(
            () -> {
              for (long i = 0; i < count; i++) {
                collector.add(kept);
              }
            })
        .hasMessageContaining("too many entries");
  }

  @Test
  void pageOfLongNamesEndsEarlyWithoutGap() throws Exception {
    var builder = new ListingPageBuilder<String>("", 100, _ -> false);
    for (int i = 0; i < 10; i++) {
      var name = i + "x".repeat(1 << 20);
      builder.add(name, name);
    }
    builder.add("z", "z");
    var listing =
        builder.toListing(name -> new Entry(name, Kind.FILE, 0, Instant.EPOCH, null), null);
    var page = listing.page("", 100);
    assertThat(page.entries().stream().map(entry -> entry.name().substring(0, 1)))
        .containsExactly("0", "1", "2", "3", "4", "5", "6");
    assertThat(page.entries().getLast().name().equals(page.next())).isTrue();
    assertThat(listing.size()).isGreaterThan(100_000);
  }

  @Test
  void walkOfDirectoryCycleEnds(@TempDir Path root) throws Exception {
    var loop = new Entry("loop", Kind.DIRECTORY, 0, Instant.EPOCH, null);
    try (var driver = new LocalDriver(root)) {
      var batch =
          DirectoryWalker.skippingUnreadable(
                  driver,
                  (_, after, _) -> new Page(after.isEmpty() ? List.of(loop) : List.of(), null),
                  "",
                  "")
              .next(2000);
      assertThat(batch.end()).isTrue();
      assertThat(batch.unreadable())
          .singleElement()
          .matches(path -> path.error() instanceof DriverError.InvalidName);
    }
  }
}
