package io.kintsugi.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.core.Pure;
import io.kintsugi.format.OriginMarker;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Decides from an origin's marker file and catalog row whether this cluster owns it, and which
/// initialization step comes next.
///
/// The steps are: create the root, store the row as `new`, write and flush the marker, store the
/// row as `ready`. After a crash between any two, the next process resumes from what it finds.
@Pure
public final class OriginMarkerPolicy {
  static final String NEW = "new";
  static final String READY = "ready";
  static final String REMOVED = "removed";

  /// The result of an origin's ownership check.
  public enum Mark {
    OURS,
    /// Initialization is in progress.
    NEW,
    /// The expected marker is missing. An operator must replace the origin.
    BLANK,
    /// The root belongs to another origin or cluster, or contains unknown data.
    FOREIGN,
    /// Ownership cannot be determined at the moment.
    UNREADABLE,
    /// The cluster key does not verify the marker.
    KEY_MISMATCH;

    public String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /// The catalog's view of the origin.
  ///
  /// @param row null if the origin is not in the catalog
  /// @param catalogEmpty whether the catalog has never stored data
  record Known(String originId, @Nullable OriginRow row, boolean catalogEmpty, boolean held) {
    Known(String originId, @Nullable OriginRow row, boolean catalogEmpty) {
      this(originId, row, catalogEmpty, false);
    }
  }

  /// The contents of a root without a marker.
  public enum Content {
    EMPTY,
    /// Only directories that Kintsugi creates.
    FAMILIAR,
    STRANGE
  }

  /// What a probe found at the root.
  public sealed interface Seen {
    record NoRoot() implements Seen {}

    record NoMarker(Content content) implements Seen {}

    /// A partial write of the expected marker.
    record Torn() implements Seen {}

    record Marked(OriginMarker.Decoded marker) implements Seen {}

    /// The probe failed.
    ///
    /// @param misconfigured whether the backend rejects the configured settings or credentials
    record Failed(String reason, boolean misconfigured) implements Seen {}

    /// The process ran out of file descriptors. The backend may be healthy.
    record Starved(String reason) implements Seen {}
  }

  /// An action for [OriginInitializer].
  sealed interface Step {
    record CreateRoot() implements Step {}

    /// Stores the row as `new` with a random incarnation.
    record SaveNew(@Nullable String replaces) implements Step {}

    record WriteMarker() implements Step {}

    record MendMarker() implements Step {}

    /// Flushes the marker, whose writer may have crashed, and stores the row as `ready`.
    record SaveReady() implements Step {}

    /// Ends initialization with the given state.
    record Stand(Mark mark, @Nullable String reason) implements Step {}

    /// Rejects a replacement request.
    record Refuse(String reason, String hint) implements Step {}
  }

  private OriginMarkerPolicy() {}

  /// Returns the next step. Nothing is changed while the catalog is fenced, because its rows may be
  /// stale.
  static Step next(Known known, Seen seen) {
    var step = step(known, seen);
    return known.held() && !(step instanceof Step.Stand)
        ? new Step.Stand(Mark.NEW, "waiting for the catalog to become available")
        : step;
  }

  private static Step step(Known known, Seen seen) {
    var row = known.row();
    if (row != null && row.state().equals(REMOVED)) {
      return foreign("an origin with this id was removed, and ids cannot be reused");
    }
    return switch (seen) {
      case Seen.Failed(var reason, _) -> new Step.Stand(Mark.UNREADABLE, reason);
      case Seen.Starved(var reason) -> new Step.Stand(Mark.UNREADABLE, reason);
      case Seen.NoRoot() ->
          row == null
              ? new Step.CreateRoot()
              : new Step.Stand(Mark.UNREADABLE, "the root directory does not exist; check that it is mounted");
      case Seen.NoMarker(var content) -> unmarked(known, row, content);
      case Seen.Torn() -> new Step.MendMarker();
      case Seen.Marked(var marker) -> marked(known, row, marker);
    };
  }

  private static Step unmarked(Known known, @Nullable OriginRow row, Content content) {
    if (row != null && row.state().equals(READY)) {
      return new Step.Stand(
          Mark.BLANK, "the marker is missing; if this is a new disk, replace the origin");
    }
    if (content != Content.EMPTY) {
      return foreign(
          known.catalogEmpty()
              ? "origin holds data that this catalog does not know"
              : "the root directory is not empty and has no marker");
    }
    return row == null ? new Step.SaveNew(null) : new Step.WriteMarker();
  }

  private static Step marked(Known known, @Nullable OriginRow row, OriginMarker.Decoded decoded) {
    return switch (decoded) {
      case OriginMarker.Decoded.Foreign(var marker) ->
          foreign("the marker belongs to another cluster, " + marker.clusterId());
      case OriginMarker.Decoded.WrongKey _ ->
          new Step.Stand(
              Mark.KEY_MISMATCH, "the cluster key does not verify the marker of this cluster");
      case OriginMarker.Decoded.Unreadable(var reason) ->
          new Step.Stand(Mark.UNREADABLE, "the marker cannot be read: " + reason);
      case OriginMarker.Decoded.Ours(var marker) -> ours(known, row, marker);
    };
  }

  private static Step ours(Known known, @Nullable OriginRow row, OriginMarker marker) {
    if (row == null) {
      return foreign("origin holds data that this catalog does not know");
    }
    if (!marker.originId().equals(known.originId())) {
      return foreign("the marker belongs to origin " + marker.originId());
    }
    if (!marker.incarnation().equals(row.incarnation())) {
      return foreign("the marker has another incarnation, " + marker.incarnation());
    }
    return row.state().equals(NEW) ? new Step.SaveReady() : new Step.Stand(Mark.OURS, null);
  }

  /// Returns the first step of an operator's replacement. Once the new marker is written,
  /// [#nextStep] completes it.
  static Step replace(Known known, Seen seen) {
    if (known.held()) {
      return new Step.Refuse("the catalog is fenced", "Recover the catalog first.");
    }
    var row = known.row();
    if (seen instanceof Seen.NoMarker(var content)) {
      if (content == Content.STRANGE || (content == Content.FAMILIAR && row == null)) {
        return new Step.Refuse(
            "the root directory is not empty", "Provide an empty directory, then replace the origin.");
      }
      if (row == null || row.state().equals(REMOVED)) {
        return next(known, seen);
      }
      // An interrupted replacement keeps the incarnation that it already stored.
      return row.state().equals(NEW) ? new Step.WriteMarker() : new Step.SaveNew(row.incarnation());
    }
    var step = next(known, seen);
    if (step instanceof Step.Stand(var mark, var reason) && mark != Mark.OURS) {
      return new Step.Refuse(
          reason == null ? mark.word() : reason,
          mark == Mark.UNREADABLE
              ? "Mount or repair the root directory first."
              : "Only a blank origin can be replaced. Provide an empty directory.");
    }
    return step;
  }

  private static Step foreign(String reason) {
    return new Step.Stand(Mark.FOREIGN, reason);
  }
}
