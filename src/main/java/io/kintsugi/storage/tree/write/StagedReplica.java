package io.kintsugi.storage.tree.write;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.DiscardFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.ExpectedFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A temporary file on one origin, invisible to readers until it is published.
///
/// @param id the origin's handle for the file
record StagedReplica(LeaseTerm env, Source source, String path, String id, ByteStreamSink sink) {
  private static final Logger LOG = LoggerFactory.getLogger(StagedReplica.class);

  /// @param modified the modification time to set, or null for the time of writing
  static Future<StagedReplica> begin(
      LeaseTerm env,
      Source source,
      String key,
      long sizeBytes,
      @Nullable Instant modified,
      PathAttributes counterpart) {
    var path = TreePathMapper.toPath(source, key);
    return env.bus()
        .request(
            OriginFileWriteContract.BEGIN_FILE.at(source.originId()),
            new BeginFile(path, sizeBytes, modified, source.path(), counterpart))
        .map(response ->
            new StagedReplica(
                env, source, path, response.stagingId(), env.streams().connect(response.ticket())));
  }

  static int countOrigins(Collection<StagedReplica> stagedReplicas) {
    return (int) stagedReplicas.stream().map(StagedReplica::originId).distinct().count();
  }

  static boolean includesOrigin(Collection<StagedReplica> stagedReplicas, String originId) {
    return stagedReplicas.stream().anyMatch(staged -> staged.originId().equals(originId));
  }

  String originId() {
    return source.originId();
  }

  /// Flushes the file to stable storage and returns its size in bytes.
  Future<Long> seal() {
    return env.bus()
        .request(OriginFileWriteContract.SEAL_FILE.at(originId()), new SealFile(id))
        .map(OriginFileWriteContract.SealedFile::sizeBytes);
  }

  /// @param precondition the expected state of the target path, or null to replace any file
  Future<Fingerprint> publish(@Nullable ExpectedFile precondition) {
    return env.bus()
        .request(
            OriginFileWriteContract.PUBLISH_FILE.at(originId()),
            new PublishFile(id, precondition, env.epoch()))
        .map(FoundFile::fingerprint);
  }

  /// Deletes the temporary file. If the request fails, the origin deletes it after an idle timeout.
  void discard(KintsugiException failure) {
    sink.abort(failure);
    env.bus()
        .request(OriginFileWriteContract.DISCARD_FILE.at(originId()), new DiscardFile(id))
        .onFailure(cause ->
            LOG.debug(
                "Failed to discard staged file: origin={} path={} error={}",
                originId(),
                path,
                KintsugiException.from(cause).text()));
  }
}
