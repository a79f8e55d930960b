package io.kintsugi.storage.object.write;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetUploadBacklog;
import io.kintsugi.contract.catalog.CatalogHealContract.UploadBacklog;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.PartialManifest;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Plans the remote shards of the writes of one verticle instance, within the limit on the backlog.
///
/// It adds what it defers to the catalog's last count. The backlog can therefore exceed the limit
/// only by the writes that were in progress during that count, and by a second of other instances'.
public final class RemoteShardPlanner {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteShardPlanner.class);

  /// Bounds the heal queue, however small the objects are.
  private static final long MAX_BACKLOG_SHARDS = 500_000;

  private static final long REFRESH_NANOS = 1_000_000_000;

  /// A write waits for the next count if the last one is older.
  private static final long EXPIRY_NANOS = 5_000_000_000L;

  private static final long TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;

  /// Null until the catalog has responded, in which case nothing is deferred.
  private @Nullable UploadBacklog backlog;

  private @Nullable Future<?> refresh;
  private long refreshedNanos;

  public RemoteShardPlanner(RuntimeEnvironment env) {
    this.env = env;
    refreshedNanos = env.nanos() - EXPIRY_NANOS;
  }

  /// Never fails.
  ///
  /// @param minShards a part of the quorum that no policy lowers, or 0
  public Future<RemoteShardPlan> plan(
      RemoteWritePolicy policy,
      PartialManifest draft,
      List<OriginRef> origins,
      int quorum,
      int minShards) {
    var undeferred = RemoteShardPlan.undeferred(draft.geometry(), origins, quorum);
    var plan = undeferred.defer(draft.geometry(), policy.mode(), minShards);
    int shards = plan.deferred().size();
    if (shards == 0) {
      return Future.succeededFuture(plan);
    }
    long bytes = shards * draft.layout().shardFileBytes(draft.footerBytes());
    return refreshIfDue().map(_ -> tryAdd(shards, bytes, policy) ? plan : undeferred.awaitRemote());
  }

  private boolean tryAdd(int shards, long bytes, RemoteWritePolicy policy) {
    if (backlog == null
        || backlog.shards() + shards > MAX_BACKLOG_SHARDS
        || backlog.bytes() + bytes > policy.maxBacklogBytes()) {
      return false;
    }
    backlog = new UploadBacklog(backlog.shards() + shards, backlog.bytes() + bytes);
    return true;
  }

  private Future<?> refreshIfDue() {
    long ageNanos = env.nanos() - refreshedNanos;
    if (ageNanos >= REFRESH_NANOS && (refresh == null || refresh.isComplete())) {
      refresh =
          env.bus()
              .request(
                  CatalogHealContract.GET_UPLOAD_BACKLOG, new GetUploadBacklog(), TIMEOUT_MILLIS)
              .transform(response -> {
                refreshedNanos = env.nanos();
                if (response.succeeded()) {
                  backlog = response.result();
                } else {
                  LOG.debug(
                      "Failed to count the upload backlog error={}",
                      KintsugiException.from(response.cause()).text());
                }
                return Future.succeededFuture();
              });
    }
    return refresh != null && ageNanos >= EXPIRY_NANOS ? refresh : Future.succeededFuture();
  }
}
