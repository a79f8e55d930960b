package io.kintsugi.core.bus;

/// A typed publish/subscribe address on the [MessageBus]. Events can be lost, so they are only
/// hints. Work that must happen is recorded in the catalog.
///
/// @param address `<feature>.event.<noun>-<past participle>.v<major>`
/// @param broadcast whether events cross between the nodes of a cluster
public record Topic<E extends Record>(String address, Class<E> type, boolean broadcast) {
  public Topic(String address, Class<E> type) {
    this(address, type, true);
  }

  /// Returns this topic restricted to one node: its events are not sent to other nodes, and its
  /// subscribers ignore events from other nodes.
  public Topic<E> local() {
    return new Topic<>(address, type, false);
  }
}
