package io.kintsugi.common.shard;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;

/// Derives shard headers from the catalog, so that an origin has no say in how it is verified.
public final class ShardHeaders {
  private ShardHeaders() {}

  public static ShardHeader of(Segment segment, int index) {
    var geometry = new ErasureGeometry(segment.layout().k(), segment.layout().m());
    return ShardHeader.of(
        WriteId.parse(segment.writeId()),
        index,
        new StripeLayout(geometry, segment.sizeBytes()),
        segment.footerBytes());
  }
}
