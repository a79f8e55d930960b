package io.kintsugi.metadata.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CopyBatcherTest {
  private static final ObjectInfo INFO =
      new ObjectInfo(1, "etag", null, Map.of(), Map.of(), Instant.EPOCH, Map.of());

  private final Promise<Void> database = Promise.promise();
  private final List<List<String>> transactions = new ArrayList<>();
  private final CopyBatcher batcher = new CopyBatcher(this::run);

  private Future<ShareResults> run(ShareVersions request) {
    var keys = request.versions().stream().map(SharedVersion::key).toList();
    transactions.add(keys);
    if (keys.contains("refused")) {
      return Future.failedFuture(KintsugiException.invalid("refused"));
    }
    var results = keys.stream().map(CopyBatcherTest::committed).toList();
    return database.future().map(new ShareResults(results));
  }

  private static ShareResult committed(String key) {
    return new ShareResult(ShareOutcome.COMMITTED, new CommitResult(key, 1, INFO, null));
  }

  private Future<ShareResults> copy(String from, String to) {
    var copy = new ClientCopy(to, INFO, WritePrecondition.NONE, from);
    var version = new SharedVersion(to, from, null, copy);
    return batcher.share(new ShareVersions("bucket", List.of(version), false));
  }

  @Test
  void waitingCopiesShareATransactionAndGetTheirOwnResults() {
    copy("a", "first");
    var second = copy("b", "second");
    var third = copy("c", "third");
    database.complete();

    assertThat(transactions).containsExactly(List.of("first"), List.of("second", "third"));
    assertThat(second.result().results()).containsExactly(committed("second"));
    assertThat(third.result().results()).containsExactly(committed("third"));
  }

  @Test
  void refusedCopyDoesNotFailTheOthers() {
    copy("a", "first");
    var refused = copy("b", "refused");
    var other = copy("c", "other");
    database.complete();

    assertThat(refused.cause()).hasMessageContaining("refused");
    assertThat(other.result().results()).containsExactly(committed("other"));
  }

  @Test
  void copyDoesNotShareATransactionWithOneThatReplacesItsSource() {
    copy("a", "first");
    copy("b", "c");
    copy("c", "d");
    database.complete();

    assertThat(transactions).containsExactly(List.of("first"), List.of("c"), List.of("d"));
  }
}
