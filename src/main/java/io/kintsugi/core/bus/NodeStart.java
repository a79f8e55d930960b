package io.kintsugi.core.bus;

/// A request that the local node answers once it has started, and its response.
public record NodeStart() {
  public static final RpcMethod<NodeStart, NodeStart> AWAIT =
      new RpcMethod<>("node.call.await-start.v1", NodeStart.class, NodeStart.class, 120_000)
          .local();
}
