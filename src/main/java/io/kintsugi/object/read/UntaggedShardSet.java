package io.kintsugi.object.read;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Tracks which shards of an untagged segment have been verified as a whole. Only those may supply
/// data for a new segment, whose tags and manifest would otherwise vouch for a forged block.
final class UntaggedShardSet {
  private final int k;
  private final ArrayDeque<ShardReplica> untried;
  private final Function<ShardReplica, Future<BlockDigests>> verifier;
  private final Map<Integer, BlockDigests> verified = new HashMap<>();
  private Future<Void> pending = Future.succeededFuture();

  /// The last failure that is no evidence of damage.
  private @Nullable Throwable outage;

  /// @param replicas in order of preference
  UntaggedShardSet(
      int k, List<ShardReplica> replicas, Function<ShardReplica, Future<BlockDigests>> verifier) {
    this.k = k;
    this.verifier = verifier;
    untried = new ArrayDeque<>(replicas);
  }

  /// Verifies one shard at a time until `count` have passed or none is left. Fails with
  /// `UNAVAILABLE` if fewer than k have passed and an origin could not be read.
  Future<Void> verify(int count) {
    pending = pending.compose(_ -> verifyNext(count));
    return pending;
  }

  private Future<Void> verifyNext(int count) {
    var replica = verified.size() < count ? untried.poll() : null;
    if (replica == null) {
      return verified.size() >= k || outage == null
          ? Future.succeededFuture()
          : Future.failedFuture(
              KintsugiException.of(
                      FailureCode.UNAVAILABLE,
                      "Cannot verify segment: %d shards required, %d intact"
                          .formatted(k, verified.size()),
                      FailureReason.NO_ORIGIN_AVAILABLE)
                  .withCause(outage));
    }
    return verifier
        .apply(replica)
        .transform(result -> {
          var status = replica.failureStatus();
          if (result.succeeded()) {
            verified.put(replica.location().index(), result.result());
          } else if (status == null || !status.isDamage()) {
            outage = result.cause();
          }
          return verifyNext(count);
        });
  }

  boolean isVerified(int index) {
    return verified.containsKey(index);
  }

  int verifiedCount() {
    return verified.size();
  }

  Map<Integer, BlockDigests> digestsByIndex() {
    return Map.copyOf(verified);
  }
}
