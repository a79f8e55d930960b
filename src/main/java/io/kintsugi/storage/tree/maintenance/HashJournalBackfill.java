package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.JournalFileRecords;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;

/// Copies the hashes that an upgraded catalog already had into the journal, one batch at a time.
public final class HashJournalBackfill {
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(10);

  private HashJournalBackfill() {}

  public static void start(RuntimeEnvironment env) {
    env.bus()
        .request(CatalogTreeVerificationContract.JOURNAL_FILE_RECORDS, new JournalFileRecords())
        .onComplete(batch -> {
          if (batch.failed() || batch.result().count() > 0) {
            env.after(batch.failed() ? RETRY_DELAY : PAUSE, () -> start(env));
          }
        });
  }
}
