package io.kintsugi.core.bus;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// Describes a node to a peer. It is both the request and the response of the heartbeat exchange.
///
/// @param memberId the sender's id in the cluster manager, which changes with every restart
/// @param databaseId identifies the sender's database; null until the sender has been admitted
/// @param ready whether all of the sender's verticles are deployed
/// @param version increases whenever `databaseId`, `ready` or the set of addresses changes
/// @param knownVersion the version of the receiver's addresses that the sender has
/// @param addresses the calls that the sender handles, or null if the receiver already has them
record Heartbeat(
    String memberId,
    String node,
    @Nullable String databaseId,
    boolean ready,
    long version,
    long knownVersion,
    @Nullable List<String> addresses) {}
