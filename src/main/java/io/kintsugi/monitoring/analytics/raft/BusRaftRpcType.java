package io.kintsugi.monitoring.analytics.raft;

import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftMessage;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;

/// Makes Ratis use [BusRaftTransport]. Ratis instantiates this class by name.
public final class BusRaftRpcType implements RpcType {
  static final String SENDER_PARAMETER = "kintsugi.sender";

  /// Delivers a request to a member. It is called from the threads of Ratis.
  public interface Sender {
    CompletableFuture<RaftMessage> send(String member, RaftMessage request);
  }

  @Override
  public String name() {
    return BusRaftRpcType.class.getName();
  }

  @Override
  public ServerFactory newFactory(Parameters parameters) {
    var sender = parameters.getNonNull(SENDER_PARAMETER, Sender.class);
    return new ServerFactory() {
      @Override
      public RpcType getRpcType() {
        return BusRaftRpcType.this;
      }

      @Override
      public RaftServerRpc newRaftServerRpc(RaftServer server) {
        return new BusRaftTransport(server, sender);
      }
    };
  }
}
