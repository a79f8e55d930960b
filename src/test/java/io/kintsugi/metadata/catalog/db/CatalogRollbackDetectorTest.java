package io.kintsugi.metadata.catalog.db;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

@DisplayName("G1: database rollbacks are detected without false positives")
class CatalogRollbackDetectorTest {
  private final CatalogRollbackDetector detector = new CatalogRollbackDetector();

  @BeforeEach
  void setUp() {
    detector.enable();
    detector.checkDatabaseSeq(10, false, detector.watermark());
  }

  @Test
  void detectsDatabaseBehindCommittedChange() {
    detector.recordCommit(12, detector.watermark());
    detector.checkDatabaseSeq(11, false, detector.watermark());
    assertThat(detector.rollbackReason()).contains("last change is 11, but change 12");
  }

  @Test
  void checkOvertakenByCommitIsNoRollback() {
    var watermark = detector.watermark();
    detector.recordCommit(12, watermark);
    detector.checkDatabaseSeq(10, false, watermark);
    assertThat(detector.rollbackReason()).isNull();
    assertThat(detector.watermark().seq()).isEqualTo(12);
  }

  @Test
  void ignoresRollbackWhileDisabled() {
    detector.disable();
    detector.checkDatabaseSeq(10, false, detector.watermark());
    detector.checkDatabaseSeq(0, false, detector.watermark());
    assertThat(detector.rollbackReason()).isNull();
  }

  @Test
  void ignoresResultsOfEarlierGeneration() {
    var watermark = detector.watermark();
    detector.disable();
    detector.enable();
    detector.checkDatabaseSeq(3, false, detector.watermark());
    detector.recordCommit(12, watermark);
    detector.checkDatabaseSeq(2, false, watermark);
    detector.checkDatabaseSeq(3, false, detector.watermark());
    assertThat(detector.rollbackReason()).isNull();
  }
}
