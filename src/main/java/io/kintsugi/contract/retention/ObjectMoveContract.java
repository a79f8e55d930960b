package io.kintsugi.contract.retention;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// RPCs that rename or move objects within a bucket.
///
/// A move advances in pages. The catalog reads a page, the REST gateway decides what the caller may
/// do with its objects now, and the catalog commits it. Each step can be repeated.
public final class ObjectMoveContract {
  /// Fails with NOT_FOUND if nothing is selected, and with FORBIDDEN if the bucket is read-only.
  public static final RpcMethod<NewMove, Move> START_MOVE =
      new RpcMethod<>("retention.call.start-move.v1", NewMove.class, Move.class).singleton();

  public static final RpcMethod<NewMove, Move> CREATE_MOVE =
      new RpcMethod<>("catalog.call.create-move.v1", NewMove.class, Move.class);
  public static final RpcMethod<MoveId, MovePage> READ_MOVE_PAGE =
      new RpcMethod<>("catalog.call.read-move-page.v1", MoveId.class, MovePage.class);

  /// Fails with AUTH_ERROR or FORBIDDEN if the caller may no longer move anything.
  public static final RpcMethod<MovePage, MoveRefusals> AUTHORIZE_MOVE_PAGE =
      new RpcMethod<>("rest.call.authorize-move-page.v1", MovePage.class, MoveRefusals.class);

  /// Does nothing unless the move is running and stands at the start of the page.
  public static final RpcMethod<AuthorizedPage, Move> COMMIT_MOVE_PAGE =
      new RpcMethod<>("catalog.call.commit-move-page.v1", AuthorizedPage.class, Move.class);

  public static final RpcMethod<MoveId, Move> GET_MOVE =
      new RpcMethod<>("catalog.call.get-move.v1", MoveId.class, Move.class);
  public static final RpcMethod<EndMove, Move> END_MOVE =
      new RpcMethod<>("catalog.call.end-move.v1", EndMove.class, Move.class);
  public static final RpcMethod<ListRunningMoves, RunningMoves> LIST_RUNNING_MOVES =
      new RpcMethod<>(
          "catalog.call.list-running-moves.v1", ListRunningMoves.class, RunningMoves.class);

  public enum MoveState implements LabeledEnum {
    RUNNING,
    DONE,
    /// It has come to its end, and has left objects where they were.
    INCOMPLETE,
    FAILED,
    CANCELLED
  }

  /// Why an object was not moved.
  public enum LeftReason implements LabeledEnum {
    EXISTS("An object with the new name exists."),
    CHANGED("It was written, changed or deleted during the move."),
    DENIED("You are not allowed to move it."),
    LOCKED("A retention period or a legal hold protects it."),
    CUSTOMER_KEY("It is encrypted with a customer's key (SSE-C). Move it with an S3 client."),
    IMPORTING("Its current version is still at the source of an import. Finish that first."),
    UNREADABLE("Too few of its shards are intact. Bring its disks back, or delete it."),
    INVALID_NAME("Its new name would be empty or longer than 1,024 bytes."),
    OVERLAP("Its new name lies in what is being moved. Move it again.");

    private final String message;

    LeftReason(String message) {
      this.message = message;
    }

    public String message() {
      return message;
    }
  }

  /// Who has started a move.
  ///
  /// @param delegation finds the credential's current rights
  /// @param connection the values of the request's connection, by the keys of policy conditions
  public record MoveCaller(
      String user, String credentialId, String delegation, Map<String, String> connection) {
    @Override
    public String toString() {
      return "MoveCaller[user=" + user + "]";
    }
  }

  public record NewMove(String bucket, MoveScope scope, MoveCaller caller) {}

  public record MoveId(String bucket, String id) {}

  /// A position in [MoveScope#entries], and the last key of that entry that has been handled.
  public record MoveCursor(int entry, @Nullable String after) {}

  /// The current version of a selected key, with what policies can ask about it.
  ///
  /// @param versionId the internal id, or null if an object that was selected by name is missing
  public record MoveCandidate(
      String key,
      @Nullable String versionId,
      Map<String, String> attributes,
      @Nullable EncryptionMode encryption,
      @Nullable String storageClass) {}

  /// The next objects of a move, from `start` up to `next`.
  public record MovePage(
      MoveId id,
      MoveScope scope,
      MoveCaller caller,
      MoveCursor start,
      MoveCursor next,
      List<MoveCandidate> candidates) {
    public MovePage {
      candidates = List.copyOf(candidates);
    }
  }

  /// The reasons why the caller may not move objects of a page, by their keys.
  public record MoveRefusals(Map<String, String> byKey) {}

  public record AuthorizedPage(MovePage page, MoveRefusals refusals) {}

  public record LeftObject(String key, LeftReason reason, String message) {}

  /// A move and its progress.
  ///
  /// @param leftCounts by the label of the [LeftReason]
  /// @param leftObjects the first of those
  /// @param versioned whether older versions and delete markers stay under the old names
  public record Move(
      MoveId id,
      MoveScope scope,
      String credentialId,
      MoveState state,
      long moved,
      Map<String, Long> leftCounts,
      List<LeftObject> leftObjects,
      boolean versioned,
      Instant started,
      @Nullable Instant finished,
      @Nullable String error) {
    public Move {
      leftObjects = List.copyOf(leftObjects);
    }

    public long countLeft() {
      return leftCounts.values().stream().mapToLong(Long::longValue).sum();
    }
  }

  /// Fails a running move, or cancels it if there is no error.
  public record EndMove(MoveId id, @Nullable String error) {}

  public record ListRunningMoves() {}

  public record RunningMove(MoveId id, long moved) {}

  public record RunningMoves(List<RunningMove> moves) {
    public RunningMoves {
      moves = List.copyOf(moves);
    }
  }

  private ObjectMoveContract() {}
}
