package io.kintsugi.monitoring.analytics.raft;

import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftCall;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract.RaftMessage;
import io.kintsugi.monitoring.analytics.store.SampleDatabase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/// The replicas of one worker: a Ratis server with one group per partition, and their database.
/// Methods that do not return a future may block.
public final class ReplicaSet implements AutoCloseable {
  public static final int MAX_ENTRY_BYTES = 2_000_000;
  private static final long GROUP_ID_PREFIX = 0x6b696e7473756769L;
  private static final long TRANSFER_TIMEOUT_MILLIS = 3_000;

  /// The storage of a worker.
  ///
  /// @param snapshotEntries the number of log entries between snapshots
  /// @param reserveBytes the free space below which a leader refuses writes
  public record Settings(
      Path raftDirectory,
      Path databaseFile,
      long memoryBytes,
      long snapshotEntries,
      long reserveBytes) {
    /// Returns whether half of the reserve remains after writing the bytes. The other half is for
    /// replicating what a leader has accepted.
    boolean hasRoomFor(long bytes) {
      return raftDirectory.toFile().getUsableSpace() - bytes >= reserveBytes / 2;
    }

    /// A snapshot is a copy of one partition, so the database's size bounds it.
    boolean hasRoomForSnapshot() {
      return hasRoomFor(databaseFile.toFile().length());
    }
  }

  private final RaftPeerId self;
  private final Settings settings;
  private final SampleDatabase database;
  private final RaftServer server;
  private final ClientId clientId = ClientId.randomId();
  private final AtomicLong callIds = new AtomicLong();

  /// Opens the storage and restarts the groups that it holds.
  public ReplicaSet(
      String member,
      Settings settings,
      Instant now,
      BusRaftRpcType.Sender sender,
      Runnable onLeaderChanged)
      throws IOException, SQLException {
    // Ratis would otherwise exit the process after some storage errors.
    ExitUtils.disableSystemExit();
    self = RaftPeerId.valueOf(member);
    this.settings = settings;
    Files.createDirectories(settings.raftDirectory());
    var parameters = new Parameters();
    parameters.put(BusRaftRpcType.SENDER_PARAMETER, sender, BusRaftRpcType.Sender.class);
    var opened = new SampleDatabase(settings.databaseFile(), settings.memoryBytes(), now);
    database = opened;
    RaftServer built = null;
    try {
      built =
          RaftServer.newBuilder()
              .setServerId(self)
              .setProperties(properties(settings))
              .setParameters(parameters)
              .setOption(RaftStorage.StartupOption.RECOVER)
              .setStateMachineRegistry(group ->
                  new PartitionStateMachine(
                      opened.partition(partitionOf(group)),
                      settings::hasRoomForSnapshot,
                      onLeaderChanged))
              .build();
      built.start();
      requireLogsCoverTables(built, opened);
    } catch (IOException | RuntimeException e) {
      try (opened;
          var _ = built) {
        throw e;
      }
    }
    server = built;
  }

  /// Tables that are ahead of a shortened log would skip new entries as already applied.
  private static void requireLogsCoverTables(RaftServer server, SampleDatabase database)
      throws IOException {
    for (var group : server.getGroupIds()) {
      long applied = database.partition(partitionOf(group)).appliedIndex();
      var division = server.getDivision(group);
      var snapshot = division.getStateMachine().getLatestSnapshot();
      if (applied >= division.getRaftLog().getNextIndex()
          && (snapshot == null || applied > snapshot.getIndex())) {
        throw new IOException("The log of partition " + partitionOf(group) + " has lost entries");
      }
    }
  }

  private static RaftProperties properties(Settings settings) {
    var properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new BusRaftRpcType());
    RaftServerConfigKeys.setStorageDir(properties, List.of(settings.raftDirectory().toFile()));
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(1_500));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(3_000));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(100));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(500));
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, millis(1_000));
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(properties, true);
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    RaftServerConfigKeys.Write.setByteLimit(properties, SizeInBytes.valueOf("16MB"));
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, SizeInBytes.valueOf("2MB"));
    RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(properties, SizeInBytes.ONE_MB);
    RaftServerConfigKeys.Log.Appender.setRetryPolicy(properties, "10ms,5, 250ms,2000000000");
    // Cuts off an entry that a power cut has torn, instead of refusing the log.
    RaftServerConfigKeys.Log.setCorruptionPolicy(
        properties, RaftServerConfigKeys.Log.CorruptionPolicy.WARN_AND_RETURN);
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf("2049KB"));
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf("4MB"));
    RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.ONE_MB);
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 1);
    RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
    RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(properties, true);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(properties, settings.snapshotEntries());
    RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(properties, false);
    RaftServerConfigKeys.Snapshot.setTriggerWhenRemoveEnabled(properties, false);
    RaftServerConfigKeys.Snapshot.setRetentionFileNum(properties, 2);
    return properties;
  }

  private static TimeDuration millis(long millis) {
    return TimeDuration.valueOf(millis, TimeUnit.MILLISECONDS);
  }

  private static RaftGroupId groupOf(int partition) {
    return RaftGroupId.valueOf(new UUID(GROUP_ID_PREFIX, partition));
  }

  private static int partitionOf(RaftGroupId group) {
    return (int) group.getUuid().getLeastSignificantBits();
  }

  public SampleDatabase database() {
    return database;
  }

  /// Handles a request from a peer. A follower stops replicating before it fills its disk, which it
  /// may share with the catalog, and catches up once there is space.
  public RaftMessage receive(RaftMessage request) throws IOException {
    boolean stores =
        request.call() == RaftCall.APPEND_ENTRIES || request.call() == RaftCall.INSTALL_SNAPSHOT;
    if (stores && !settings.hasRoomFor(0)) {
      throw new IOException("the disk is full");
    }
    return BusRaftTransport.dispatch(server, request);
  }

  public boolean holds(int partition) {
    for (var group : server.getGroupIds()) {
      if (partitionOf(group) == partition) {
        return true;
      }
    }
    return false;
  }

  /// Creates an empty replica. With no members it waits to be contacted by a leader.
  public void create(int partition, List<String> members) throws IOException, SQLException {
    database.partition(partition).clear();
    var group = RaftGroup.valueOf(groupOf(partition), peers(members));
    requireSuccess(
        server.groupManagement(
            GroupManagementRequest.newAdd(clientId, self, callIds.incrementAndGet(), group)));
  }

  public void delete(int partition) throws IOException, SQLException {
    requireSuccess(
        server.groupManagement(
            GroupManagementRequest.newRemove(
                clientId, self, callIds.incrementAndGet(), groupOf(partition), true, false)));
    database.partition(partition).clear();
  }

  private static List<RaftPeer> peers(List<String> members) {
    return members.stream().map(member -> RaftPeer.newBuilder().setId(member).build()).toList();
  }

  private static RaftClientReply requireSuccess(RaftClientReply reply) {
    if (!reply.isSuccess()) {
      throw new IllegalStateException(
          "Raft request failed: " + reply.getException(), reply.getException());
    }
    return reply;
  }

  /// Completes when the entry is committed and applied here.
  public CompletableFuture<?> append(int partition, ByteBuffer entry) throws IOException {
    var message = Message.valueOf(ByteString.copyFrom(entry));
    return submit(partition, RaftClientRequest.writeRequestType(), message);
  }

  /// Completes when a majority has confirmed this leader and its tables hold all committed entries.
  public CompletableFuture<?> confirmLeadership(int partition) throws IOException {
    return submit(partition, RaftClientRequest.readRequestType(), Message.EMPTY);
  }

  private CompletableFuture<?> submit(int partition, RaftClientRequest.Type type, Message message)
      throws IOException {
    var request =
        RaftClientRequest.newBuilder()
            .setClientId(clientId)
            .setServerId(self)
            .setGroupId(groupOf(partition))
            .setCallId(callIds.incrementAndGet())
            .setType(type)
            .setMessage(message)
            .build();
    return server.submitClientRequestAsync(request).thenApply(ReplicaSet::requireSuccess);
  }

  public CompletableFuture<?> setMembers(int partition, List<String> members) throws IOException {
    var request =
        new SetConfigurationRequest(
            clientId, self, groupOf(partition), callIds.incrementAndGet(), peers(members));
    return server.setConfigurationAsync(request).thenApply(ReplicaSet::requireSuccess);
  }

  public CompletableFuture<?> transferLeadership(int partition, String member) throws IOException {
    var request =
        new TransferLeadershipRequest(
            clientId,
            self,
            groupOf(partition),
            callIds.incrementAndGet(),
            RaftPeerId.valueOf(member),
            TRANSFER_TIMEOUT_MILLIS);
    return server.transferLeadershipAsync(request).thenApply(ReplicaSet::requireSuccess);
  }

  private List<RaftServer.Division> divisions() throws IOException {
    var divisions = new ArrayList<RaftServer.Division>();
    for (var group : server.getGroupIds()) {
      divisions.add(server.getDivision(group));
    }
    divisions.sort(Comparator.comparingInt(one -> partitionOf(one.getMemberId().getGroupId())));
    return divisions;
  }

  /// Returns why a replica has stopped, or null if all are running.
  public @Nullable String findFailure() throws IOException {
    if (server.getLifeCycleState() != LifeCycle.State.RUNNING) {
      return "the Raft server has stopped";
    }
    for (var division : divisions()) {
      var failure = ((PartitionStateMachine) division.getStateMachine()).failure();
      if (failure != null || !division.getInfo().isAlive()) {
        return failure == null ? "a replica has stopped" : failure.toString();
      }
    }
    return null;
  }

  public List<ReplicaStatus> status(Instant now) throws IOException {
    return divisions().stream().map(division -> status(division, now)).toList();
  }

  private static ReplicaStatus status(RaftServer.Division division, Instant now) {
    var info = division.getInfo();
    var configuration = division.getRaftConf();
    var log = division.getRaftLog();
    var snapshot = division.getStateMachine().getLatestSnapshot();
    var leader = info.getLeaderId();
    var role = info.getRoleInfoProto();
    Instant lastHeartbeat = null;
    if (info.isLeader()) {
      lastHeartbeat = now;
    } else if (leader != null && role.hasFollowerInfo()) {
      lastHeartbeat =
          now.minusMillis(role.getFollowerInfo().getLeaderInfo().getLastRpcElapsedTimeMs());
    }
    return new ReplicaStatus(
        partitionOf(division.getMemberId().getGroupId()),
        info.isLeader() ? "leader" : info.isCandidate() ? "candidate" : "follower",
        info.getCurrentTerm(),
        leader == null ? null : leader.toString(),
        log.getNextIndex() - 1,
        info.getLastAppliedIndex(),
        snapshot == null ? -1 : snapshot.getIndex(),
        lastHeartbeat,
        configuration.getAllPeers().stream()
            .map(peer -> peer.getId().toString())
            .distinct()
            .sorted()
            .toList(),
        configuration.getPreviousPeers().isEmpty()
            && configuration.getLogEntryIndex() <= log.getLastCommittedIndex());
  }

  @Override
  public void close() throws IOException, SQLException {
    try (database) {
      server.close();
    }
  }
}
