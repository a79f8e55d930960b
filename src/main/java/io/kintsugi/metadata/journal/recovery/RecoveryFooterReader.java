package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.metadata.journal.recovery.ShardNameLister.StoredShard;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.Optional;

/// Verifies every block of an unjournaled shard and then reads the manifest from its footer.
final class RecoveryFooterReader {
  record VerifiedShard(
      StoredShard stored, SegmentManifest manifest, int footerBytes, String footerSha256) {}

  private final RuntimeEnvironment env;
  private final KeyRing keys;

  RecoveryFooterReader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  /// Returns empty if the shard is incomplete, damaged or from another cluster. Fails if its origin
  /// does.
  Future<Optional<VerifiedShard>> read(StoredShard stored) {
    return env.bus()
        .request(
            OriginContract.VERIFY_SHARD.at(stored.originId()),
            new VerifyShard(
                stored.name().path(), stored.incarnation(), VerifyDepth.DEEP, stored.packed()))
        .compose(finding ->
            finding.status() == ShardStatus.UNREACHABLE
                ? Future.failedFuture(
                    KintsugiException.unavailable("cannot read " + stored.name().path()))
                : Future.succeededFuture(finding))
        .compose(finding ->
            finding.status() == ShardStatus.HEALTHY && finding.sizeBytes() == stored.sizeBytes()
                // The origin could answer the second read with the footer of another write.
                ? readTail(stored)
                    .map(tail ->
                        decodeFooter(stored, tail)
                            .filter(shard -> shard.footerSha256().equals(finding.footerSha256())))
                : Future.succeededFuture(Optional.<VerifiedShard>empty()));
  }

  private Future<Buffer> readTail(StoredShard stored) {
    long length = Math.min(stored.sizeBytes(), ShardFooter.MAX_BYTES);
    var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<Buffer> promise = Promise.promise();
    var received = Buffer.buffer();
    source.exceptionHandler(promise::tryFail);
    source.endHandler(_ -> promise.tryComplete(received));
    source.handler(received::appendBuffer);
    env.bus()
        .request(
            OriginContract.READ_SHARD.at(stored.originId()),
            new ReadShard(
                stored.name().path(),
                stored.incarnation(),
                stored.sizeBytes() - length,
                length,
                source.ticket(),
                stored.packed(),
                false,
                false,
                IoClass.CLIENT))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          promise.tryFail(cause);
        });
    return promise.future();
  }

  private Optional<VerifiedShard> decodeFooter(StoredShard stored, Buffer tail) {
    var bytes = tail.getBytes();
    if (bytes.length < ShardFooter.TRAILER_BYTES) {
      return Optional.empty();
    }
    int length =
        ShardFooter.lengthFromTrailer(
            Arrays.copyOfRange(bytes, bytes.length - ShardFooter.TRAILER_BYTES, bytes.length));
    if (length < 0 || length > bytes.length) {
      return Optional.empty();
    }
    var footer = Arrays.copyOfRange(bytes, bytes.length - length, bytes.length);
    return ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest)
        ? Optional.of(new VerifiedShard(stored, manifest, length, ShardDigest.ofFooter(footer)))
        : Optional.empty();
  }
}
