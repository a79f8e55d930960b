package io.kintsugi.common;

import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.util.concurrent.atomic.AtomicLong;

/// Counts the changes to bucket documents that were made on this node.
///
/// An event can reach a gateway instance after the client's next request. This counter is shared by
/// all verticles of the node and advances before the response, so no instance misses the change.
public final class BucketDocumentEpoch implements Shareable {
  private final AtomicLong changes = new AtomicLong();

  public static BucketDocumentEpoch of(Vertx vertx) {
    return vertx
        .sharedData()
        .<String, BucketDocumentEpoch>getLocalMap("kintsugi.bucket-documents")
        .computeIfAbsent("epoch", _ -> new BucketDocumentEpoch());
  }

  public long current() {
    return changes.get();
  }

  public void advance() {
    changes.incrementAndGet();
  }
}
