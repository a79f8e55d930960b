package io.kintsugi.monitoring.analytics.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.RollUp;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Exports and restores user metrics while roll-ups change their resolution (F11).
@Tag("slow")
class UserMetricExportTest {
  @TempDir private Path directory;
  private SampleDatabase source;
  private SampleDatabase target;
  private long index;

  /// Three batches for the same minutes, which have arrived at the times 100, 200 and 300.
  @BeforeEach
  void fill() throws Exception {
    source = new SampleDatabase(directory.resolve("source"), 100_000_000, Instant.now());
    target = new SampleDatabase(directory.resolve("target"), 100_000_000, Instant.now());
    var samples =
        IntStream.range(0, 20)
            .mapToObj(
                i -> new Sample(i < 10 ? "user" : "kintsugi.own", i % 3, i * 20_000L, Map.of()))
            .toList();
    for (long received = 100; received <= 300; received += 100) {
      apply(source, PartitionCommand.encodeBatch("b" + received, received, samples));
    }
  }

  @AfterEach
  void close() throws Exception {
    source.close();
    target.close();
  }

  @Test
  void samplesAndRollUpsOfTheSameMinuteAreAllRestoredOnce() throws Exception {
    apply(source, new RollUp(150, 150, 0).encode());
    apply(source, new RollUp(250, 150, 0).encode());
    var pages = export(source);
    assertThat(pages).extracting(PartitionHistory::rows).containsExactly(10L, 10L, 10L);

    restore(target, pages);
    restore(target, pages.reversed());

    assertThat(export(target))
        .extracting(page -> page.content().toByteArray())
        .containsExactlyElementsOf(
            pages.stream().map(page -> page.content().toByteArray()).toList());
  }

  @Test
  void dataThatWasRolledUpAfterTheBackupIsNotAddedAgain() throws Exception {
    var raw = export(source);
    apply(source, new RollUp(400, 0, 0).encode());
    var minutes = export(source);
    restore(source, raw);
    assertThat(count(source)).isEqualTo(30);

    apply(source, new RollUp(400, 400, 0).encode());
    restore(source, raw);
    restore(source, minutes);
    assertThat(count(source)).isEqualTo(30);
  }

  @Test
  void rollUpsOfSamplesThatWereAlreadyRestoredAreSkipped() throws Exception {
    restore(target, export(source));
    apply(source, new RollUp(400, 0, 0).encode());
    restore(target, export(source));
    apply(source, new RollUp(400, 400, 0).encode());
    restore(target, export(source));
    assertThat(count(target)).isEqualTo(30);
  }

  @Test
  void exportContinuesAfterMoreEqualSamplesThanFitInOnePage() throws Exception {
    var equal = Collections.nCopies(50_000, new Sample("user", 1, 0, Map.of()));
    apply(target, PartitionCommand.encodeBatch("equal", 100, equal));
    apply(target, PartitionCommand.encodeBatch("later", 200, equal.subList(0, 1)));
    assertThat(count(target)).isEqualTo(50_001);
  }

  private void apply(SampleDatabase database, byte[] entry) throws Exception {
    database.partition(0).apply(index++, entry);
  }

  private void restore(SampleDatabase database, List<PartitionHistory> pages) throws Exception {
    for (var page : pages) {
      apply(database, page.content().toByteArray());
    }
  }

  private static long count(SampleDatabase database) throws Exception {
    return export(database).stream().mapToLong(PartitionHistory::rows).sum();
  }

  private static List<PartitionHistory> export(SampleDatabase database) throws Exception {
    var pages = new ArrayList<PartitionHistory>();
    for (var from = MetricCursor.START; from != null; ) {
      var page = database.exportUserMetrics(from);
      if (page.data().rows() > 0) {
        pages.add(page.data());
      }
      from = page.next();
    }
    return pages;
  }
}
