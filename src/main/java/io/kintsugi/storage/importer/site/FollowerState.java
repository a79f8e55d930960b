package io.kintsugi.storage.importer.site;

/// The states of a [SiteFollower]. It moves through them in this order. A failure of the feed leads
/// back to [Loading], and any state can lead to [Stopped].
sealed interface FollowerState {
  /// Not started. The follower of a paused replica stays here, and only reports.
  record Idle() implements FollowerState {}

  /// The stored position must be read: this is the start, or the outcome of a write is unknown.
  record Loading() implements FollowerState {}

  /// The position is known, but the primary has not responded since it was read.
  ///
  /// @param stored the position exactly as the catalog has it
  record Connecting(String stored) implements FollowerState {}

  /// The primary has responded. Only in this state are entries of the backlog started.
  record Following(String stored, FeedState feed) implements FollowerState {}

  /// Final. The results of calls that were still running are dropped.
  record Stopped() implements FollowerState {}

  default boolean leadsTo(FollowerState next) {
    return switch (next) {
      case Idle _ -> false;
      case Loading _ -> !(this instanceof Stopped);
      case Connecting _ -> this instanceof Loading;
      case Following _ -> this instanceof Connecting || this instanceof Following;
      case Stopped _ -> true;
    };
  }
}
