package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.DiscardFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.Standing;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.federation.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.Collection;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A file that is being written on one origin, and that nobody sees until it is published.
///
/// @param id names it to the origin
/// @param sink takes its bytes
record StagedReplica(
    RuntimeEnvironment env, Source source, String path, String id, ByteStreamSink sink) {
  private static final Logger LOG = LoggerFactory.getLogger(StagedReplica.class);

  /// @param modified the time that it is to bear; null: that of its writing
  static Future<StagedReplica> begin(
      RuntimeEnvironment env,
      Source source,
      String key,
      long sizeBytes,
      @Nullable Instant modified) {
    var path = TreePathMapper.of(source, key);
    return env.bus()
        .request(
            OriginFileWriteContract.BEGIN_FILE.at(source.originId()),
            new BeginFile(path, sizeBytes, modified, source.path()))
        .map(begun ->
            new StagedReplica(
                env, source, path, begun.draft(), env.streams().connect(begun.into())));
  }

  /// On how many origins these are.
  static int origins(Collection<StagedReplica> drafts) {
    return (int) drafts.stream().map(StagedReplica::originId).distinct().count();
  }

  String originId() {
    return source.originId();
  }

  /// Done when every byte written survives a loss of power.
  Future<Long> seal() {
    return env.bus()
        .request(OriginFileWriteContract.SEAL_FILE.at(originId()), new SealFile(id))
        .map(OriginFileWriteContract.SealedFile::sizeBytes);
  }

  /// @param onlyOver null: whatever bears the name is replaced
  Future<FileStamp> publish(@Nullable Standing onlyOver) {
    return env.bus()
        .request(OriginFileWriteContract.PUBLISH_FILE.at(originId()), new PublishFile(id, onlyOver))
        .map(FoundFile::stamp);
  }

  /// Nothing of it stays, at the latest when the origin has not heard of it for a while.
  void discard(KintsugiException why) {
    sink.abort(why);
    env.bus()
        .request(OriginFileWriteContract.DISCARD_FILE.at(originId()), new DiscardFile(id))
        .onFailure(cause ->
            LOG.debug(
                "draft not discarded origin={} path={} reason={}",
                originId(),
                path,
                KintsugiException.from(cause).text()));
  }
}
