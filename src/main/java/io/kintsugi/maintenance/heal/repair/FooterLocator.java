package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Finds an intact copy of the footer that all shards of a segment share. The footer must match the
/// hash in the catalog and carry a valid MAC of the cluster key.
public final class FooterLocator {
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final Segment segment;
  private final SegmentShardSet shards;
  private final Set<Integer> suspects = new HashSet<>();

  sealed interface Result {}

  record Found(Buffer footer) implements Result {}

  /// No footer was found; these shards should have had one but failed to return it.
  record Suspect(Set<Integer> indexes) implements Result {
    public Suspect {
      indexes = Set.copyOf(indexes);
    }
  }

  /// The footer matches the committed hash, but its manifest is unusable.
  record Rejected(String reason) implements Result {}

  FooterLocator(RuntimeEnvironment env, KeyRing keys, Segment segment, SegmentShardSet shards) {
    this.env = env;
    this.keys = keys;
    this.segment = segment;
    this.shards = shards;
  }

  /// Tries the shards one at a time, starting with the preferred indexes.
  Future<Result> find(List<Integer> preferred) {
    var order = new ArrayList<Integer>();
    preferred.stream().filter(index -> shards.get(index).hasFooter()).forEach(order::add);
    shards.observations().stream()
        .filter(shard -> shard.hasFooter() && !order.contains(shard.index()))
        .forEach(shard -> order.add(shard.index()));
    return readFrom(order, 0);
  }

  private Future<Result> readFrom(List<Integer> order, int position) {
    if (position == order.size()) {
      return Future.succeededFuture(new Suspect(suspects));
    }
    int index = order.get(position);
    var location = shards.get(index).location();
    var reader =
        SourceShardReader.open(
            env,
            shards,
            location,
            ShardHeaders.of(segment, index).layout().footerOffset(),
            segment.footerBytes(),
            StreamTransport.SHARD_WINDOW_BYTES);
    return reader
        .read(segment.footerBytes())
        .onComplete(_ -> reader.cancel())
        .transform(read -> {
          if (read.succeeded()) {
            var footer = read.result();
            if (ShardDigest.ofFooter(footer).equals(segment.footerSha256())) {
              return Future.succeededFuture(validate(footer));
            }
          }
          suspects.add(index);
          return readFrom(order, position + 1);
        });
  }

  /// Takes the footer from the end of a source's stream, which saves a seek. Fails unless it is
  /// intact and all sources have the committed size.
  Future<byte[]> readAfterBlocks(Collection<SourceShardReader> sources) {
    var sizes = sources.stream().map(SourceShardReader::fileBytes).toList();
    return Future.all(sizes)
        .compose(_ -> sources.iterator().next().read(segment.footerBytes()))
        .compose(footer ->
            sizes.stream().allMatch(size -> size.result() == segment.shardBytes())
                    && ShardDigest.ofFooter(footer).equals(segment.footerSha256())
                    && validate(footer) instanceof Found
                ? Future.succeededFuture(footer)
                : Future.failedFuture(
                    KintsugiException.of(FailureCode.CORRUPT, "A source shard is damaged")));
  }

  private Result validate(byte[] footer) {
    return switch (ShardFooter.decode(footer, keys)) {
      case ShardFooter.Decoded.Ok(var manifest) ->
          manifest.shardSha256().equals(segment.shardSha256())
                  && manifest.matches(ShardHeaders.of(segment, 0))
              ? new Found(Buffer.buffer(footer))
              : new Rejected("the manifest does not match the catalog");
      case ShardFooter.Decoded.UnknownKey _ ->
          new Rejected("the manifest was sealed with a key that this node does not have");
      case ShardFooter.Decoded.UnknownFormat() ->
          new Rejected("the manifest has a format that this node does not support");
      case ShardFooter.Decoded.BadChecksum() -> new Rejected("the committed manifest is damaged");
      case ShardFooter.Decoded.BadMac() ->
          new Rejected("the committed manifest has an invalid MAC");
      case ShardFooter.Decoded.Malformed(var reason) ->
          new Rejected("the committed manifest cannot be read: " + reason);
    };
  }
}
