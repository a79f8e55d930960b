package io.kintsugi.monitoring.analytics.raft;

import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftCall;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftMessage;
import io.kintsugi.core.bus.InlineBytes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/// Sends the messages between Ratis servers over the event bus. Raft therefore opens no port, is
/// protected by the cluster's mutual TLS and finds its peers by name wherever they run.
final class BusRaftTransport implements RaftServerRpc {
  private final RaftServer server;
  private final BusRaftRpcType.Sender sender;

  BusRaftTransport(RaftServer server, BusRaftRpcType.Sender sender) {
    this.server = server;
    this.sender = sender;
  }

  /// Passes a peer's request to the local server and blocks until it has replied.
  static RaftMessage dispatch(RaftServer server, RaftMessage message) throws IOException {
    var bytes = message.protobuf().view();
    MessageLite reply =
        switch (message.call()) {
          case REQUEST_VOTE -> server.requestVote(RequestVoteRequestProto.parseFrom(bytes));
          case APPEND_ENTRIES -> server.appendEntries(AppendEntriesRequestProto.parseFrom(bytes));
          case INSTALL_SNAPSHOT ->
              server.installSnapshot(InstallSnapshotRequestProto.parseFrom(bytes));
          case START_ELECTION ->
              server.startLeaderElection(StartLeaderElectionRequestProto.parseFrom(bytes));
        };
    return new RaftMessage(message.call(), InlineBytes.of(reply.toByteArray()));
  }

  private ByteBuffer call(RaftCall call, RaftRpcRequestProto header, MessageLite request)
      throws IOException {
    var peer = header.getReplyId().toStringUtf8();
    try {
      return sender
          .send(peer, new RaftMessage(call, InlineBytes.of(request.toByteArray())))
          .get(
              2 * AnalyticsWorkerContract.EXCHANGE_RAFT_MESSAGE.timeoutMillis(),
              TimeUnit.MILLISECONDS)
          .protobuf()
          .view();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("Interrupted while waiting for " + peer);
    } catch (ExecutionException | TimeoutException e) {
      throw new IOException(call + " to " + peer + " failed: " + e.getMessage(), e);
    }
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    return RequestVoteReplyProto.parseFrom(
        call(RaftCall.REQUEST_VOTE, request.getServerRequest(), request));
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    return AppendEntriesReplyProto.parseFrom(
        call(RaftCall.APPEND_ENTRIES, request.getServerRequest(), request));
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return InstallSnapshotReplyProto.parseFrom(
        call(RaftCall.INSTALL_SNAPSHOT, request.getServerRequest(), request));
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    return StartLeaderElectionReplyProto.parseFrom(
        call(RaftCall.START_ELECTION, request.getServerRequest(), request));
  }

  @Override
  public RpcType getRpcType() {
    return new BusRaftRpcType();
  }

  /// Ratis requires an address, but only displays it.
  @Override
  public InetSocketAddress getInetSocketAddress() {
    return InetSocketAddress.createUnresolved(server.getId().toString(), 0);
  }

  // The bus manages the connections, so the remaining methods have nothing to do.

  @Override
  public void start() {}

  @Override
  public void addRaftPeers(Collection<RaftPeer> peers) {}

  @Override
  public void handleException(RaftPeerId peer, Exception e, boolean reconnect) {}

  @Override
  public void close() {}
}
