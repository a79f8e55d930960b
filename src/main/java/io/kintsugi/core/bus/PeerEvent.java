package io.kintsugi.core.bus;

/// Reports that another node started or stopped answering this node's bus heartbeats.
public record PeerEvent(String node, boolean reachable) {
  public static final Topic<PeerEvent> PEER_CHANGED =
      new Topic<>("bus.event.peer-changed.v1", PeerEvent.class).local();
}
