package io.kintsugi.journal.recovery;

import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.SegmentManifest;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.journal.recovery.ShardNameLister.Copy;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.Optional;

/// Verifies every block of an unjournaled shard and then reads the manifest from its footer.
final class RecoveryFooterReader {
  record Sound(Copy copy, SegmentManifest manifest, int footerBytes, String footerSha256) {}

  private final RuntimeEnvironment env;
  private final KeyRing keys;

  RecoveryFooterReader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  /// Returns empty if the shard is incomplete, damaged, unreadable or from another cluster.
  Future<Optional<Sound>> read(Copy copy) {
    return env.bus()
        .request(
            OriginContract.VERIFY_SHARD.at(copy.originId()),
            new VerifyShard(copy.name().path(), copy.incarnation(), Depth.DEEP, copy.packed()))
        .compose(finding ->
            finding.evidence() == ShardStatus.HEALTHY
                ? tail(copy).map(tail -> sound(copy, tail))
                : Future.succeededFuture(Optional.<Sound>empty()))
        .otherwise(_ -> Optional.empty());
  }

  private Future<Buffer> tail(Copy copy) {
    long length = Math.min(copy.sizeBytes(), ShardFooter.MAX_BYTES);
    var source = env.streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    Promise<Buffer> promise = Promise.promise();
    var all = Buffer.buffer();
    source.exceptionHandler(promise::tryFail);
    source.endHandler(_ -> promise.tryComplete(all));
    source.handler(all::appendBuffer);
    env.bus()
        .request(
            OriginContract.READ_SHARD.at(copy.originId()),
            new ReadShard(
                copy.name().path(),
                copy.incarnation(),
                copy.sizeBytes() - length,
                length,
                source.ticket(),
                copy.packed(),
                false,
                false))
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          promise.tryFail(cause);
        });
    return promise.future();
  }

  private Optional<Sound> sound(Copy copy, Buffer tail) {
    var bytes = tail.getBytes();
    if (bytes.length < ShardFooter.TRAILER_BYTES) {
      return Optional.empty();
    }
    int length =
        ShardFooter.lengthByTrailer(
            Arrays.copyOfRange(bytes, bytes.length - ShardFooter.TRAILER_BYTES, bytes.length));
    if (length < 0 || length > bytes.length) {
      return Optional.empty();
    }
    var footer = Arrays.copyOfRange(bytes, bytes.length - length, bytes.length);
    return ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest)
        ? Optional.of(new Sound(copy, manifest, length, ShardDigest.ofFooter(footer)))
        : Optional.empty();
  }
}
