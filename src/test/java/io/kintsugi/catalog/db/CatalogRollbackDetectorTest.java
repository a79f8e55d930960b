package io.kintsugi.catalog.db;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

@DisplayName("G1: database rollbacks are detected without false positives")
class CatalogRollbackDetectorTest {
  private final CatalogRollbackDetector progress = new CatalogRollbackDetector();

  @BeforeEach
  void begin() {
    progress.begin();
    progress.met(10, progress.known());
  }

  @Test
  void whatEndsBeforeWhatWasMadeIsOlder() {
    progress.made(12, progress.known());
    progress.met(11, progress.known());
    assertThat(progress.older()).contains("last change is 11, but change 12");
  }

  @Test
  void aLookThatIsOvertakenByACommitIsNotOlder() {
    var asked = progress.known();
    progress.made(12, asked);
    progress.met(10, asked);
    assertThat(progress.older()).isNull();
    assertThat(progress.known().seq()).isEqualTo(12);
  }

  @Test
  void whatIsBeingRebuiltMayGoBack() {
    progress.end();
    progress.met(10, progress.known());
    progress.met(0, progress.known());
    assertThat(progress.older()).isNull();
  }

  @Test
  void anAnswerFromBeforeTheLastComparisonTellsNothing() {
    var asked = progress.known();
    progress.end();
    progress.begin();
    progress.met(3, progress.known());
    progress.made(12, asked);
    progress.met(2, asked);
    progress.met(3, progress.known());
    assertThat(progress.older()).isNull();
  }
}
