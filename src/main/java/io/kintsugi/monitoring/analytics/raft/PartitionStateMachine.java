package io.kintsugi.monitoring.analytics.raft;

import static java.util.Objects.requireNonNull;

import io.kintsugi.monitoring.analytics.store.PartitionTables;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.sql.SQLException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.apache.ratis.proto.RaftProtos;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/// Applies a partition's committed log entries to its tables, and takes and loads snapshots.
///
/// An entry that cannot be applied must not be skipped, so the failure is thrown, which stops the
/// replica. The worker then reopens its storage and the entry is replayed.
final class PartitionStateMachine extends BaseStateMachine {
  private final PartitionTables tables;
  private final BooleanSupplier hasRoomForSnapshot;
  private final Runnable onLeaderChanged;
  private final SimpleStateMachineStorage snapshots = new SimpleStateMachineStorage();
  private volatile @Nullable Throwable failure;

  PartitionStateMachine(
      PartitionTables tables, BooleanSupplier hasRoomForSnapshot, Runnable onLeaderChanged) {
    this.hasRoomForSnapshot = hasRoomForSnapshot;
    this.tables = tables;
    this.onLeaderChanged = onLeaderChanged;
  }

  @Nullable Throwable failure() {
    return failure;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage storage)
      throws IOException {
    getLifeCycle()
        .startAndTransition(
            () -> {
              super.initialize(server, group, storage);
              snapshots.init(storage);
              loadSnapshot();
            },
            IOException.class);
  }

  /// Ratis pauses the state machine while it installs a snapshot from the leader.
  @Override
  public void pause() {
    if (getLifeCycle().compareAndTransition(LifeCycle.State.RUNNING, LifeCycle.State.PAUSING)) {
      getLifeCycle().transition(LifeCycle.State.PAUSED);
    }
  }

  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().startAndTransition(this::loadSnapshot, IOException.class);
  }

  private void loadSnapshot() throws IOException {
    var snapshot = snapshots.loadLatestSnapshot();
    if (snapshot == null) {
      return;
    }
    try {
      if (snapshot.getIndex() > tables.appliedIndex()) {
        tables.importFrom(snapshot.getFile().getPath());
      }
    } catch (SQLException e) {
      failure = e;
      throw new IOException("Cannot load snapshot " + snapshot.getFile().getPath(), e);
    }
    setLastAppliedTermIndex(snapshot.getTermIndex());
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return snapshots;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    var entry = transaction.getLogEntry();
    if (failure != null) {
      throw new IllegalStateException("The replica has failed", failure);
    }
    try {
      tables.apply(entry.getIndex(), entry.getStateMachineLogEntry().getLogData().toByteArray());
    } catch (IOException | SQLException | RuntimeException e) {
      failure = e;
      throw new IllegalStateException("Cannot apply log entry " + entry.getIndex(), e);
    }
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  /// Reads only confirm leadership; the query itself goes to the database.
  @Override
  public CompletableFuture<Message> query(Message request) {
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  @Override
  public long takeSnapshot() throws IOException {
    var applied = getLastAppliedTermIndex();
    if (applied == null || failure != null || !hasRoomForSnapshot.getAsBoolean()) {
      return RaftLog.INVALID_LOG_INDEX;
    }
    var file = snapshots.getSnapshotFile(applied.getTerm(), applied.getIndex());
    var temporary = file.toPath().resolveSibling("export.tmp");
    try {
      Files.deleteIfExists(temporary);
      Files.deleteIfExists(temporary.resolveSibling("export.tmp.wal"));
      tables.exportTo(temporary, applied.getIndex());
      Files.move(temporary, file.toPath(), StandardCopyOption.ATOMIC_MOVE);
    } catch (SQLException e) {
      failure = e;
      throw new IOException("Cannot write snapshot " + file, e);
    } finally {
      Files.deleteIfExists(temporary);
    }
    var digest = MD5FileUtil.computeAndSaveMd5ForFile(file);
    // The log is purged next, so the snapshot's name must be durable.
    try (var directory = FileChannel.open(requireNonNull(temporary.getParent()))) {
      directory.force(true);
    }
    snapshots.updateLatestSnapshot(
        new SingleFileSnapshotInfo(new FileInfo(file.toPath(), digest), applied));
    return applied.getIndex();
  }

  @Override
  public void notifyLogFailed(Throwable cause, RaftProtos.LogEntryProto entry) {
    failure = cause;
  }

  @Override
  public void notifyLeaderChanged(RaftGroupMemberId member, RaftPeerId leader) {
    onLeaderChanged.run();
  }
}
