package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What the nodes have last declared, as one [IdentityTransaction] sees it.
///
/// @param own that of the node that is declaring now, or null if it has not done so yet
/// @param others by node, including nodes that have been removed from the cluster since
/// @param peers the other members of the cluster
record NodeDeclarations(
    @Nullable List<DeclaredUser> own, Map<String, List<DeclaredUser>> others, Set<String> peers) {
  private static final Logger LOG = LoggerFactory.getLogger(NodeDeclarations.class);
  private static final String PURPOSE = "node-declaration/";

  /// It is stored as JSON.
  record StoredDeclaration(List<DeclaredUser> users) {}

  /// A single node takes over what it has declared under another name.
  static Future<NodeDeclarations> read(
      IdentityTransaction tx, KeyRing keys, String node, boolean clustered) {
    return tx.query(
            "SELECT node, content, peers FROM node_names() AS peers LEFT JOIN node_declaration ON true")
        .map(rows -> {
          var all = new TreeMap<String, List<DeclaredUser>>();
          var peers = new TreeSet<String>();
          for (var row : rows) {
            peers.addAll(IdentityRepository.names(row, "peers"));
            var name = row.getString("node");
            if (name != null) {
              decrypt(keys, name, row.getString("content")).ifPresent(it -> all.put(name, it));
            }
          }
          var own = all.remove(node);
          peers.remove(node);
          if (clustered) {
            return new NodeDeclarations(own, all, peers);
          }
          var former = all.isEmpty() ? null : all.values().stream().flatMap(List::stream).toList();
          return new NodeDeclarations(own == null ? former : own, Map.of(), Set.of());
        });
  }

  private static Optional<List<DeclaredUser>> decrypt(KeyRing keys, String node, String content) {
    try {
      var json = new String(SecretCipher.unwrap(keys, PURPOSE + node, content), UTF_8);
      return Optional.of(JsonCodec.decode(json, StoredDeclaration.class).users());
    } catch (IllegalArgumentException _) {
      LOG.warn("Cannot decrypt what a node has declared; restore the cluster key node={}", node);
      return Optional.empty();
    }
  }

  static Future<?> write(IdentityTransaction tx, KeyRing keys, String node, DeclareUsers request) {
    var content = JsonCodec.encode(new StoredDeclaration(request.users()));
    return tx.query(
        """
        WITH former AS (DELETE FROM node_declaration WHERE node <> $1 AND NOT $3)
        INSERT INTO node_declaration VALUES ($1, $2) ON CONFLICT (node) DO UPDATE SET content = $2
        """,
        node,
        SecretCipher.wrap(keys, PURPOSE + node, content),
        request.clustered());
  }

  @Nullable DeclaredUser findOwn(Predicate<DeclaredUser> test) {
    return own == null ? null : own.stream().filter(test).findFirst().orElse(null);
  }

  /// Returns the other members of the cluster that declare such a user.
  List<String> peersThatDeclare(Predicate<DeclaredUser> test) {
    return peers.stream()
        .filter(node -> others.getOrDefault(node, List.of()).stream().anyMatch(test))
        .toList();
  }

  /// Returns whether no other node declares such a user or can be doing so. A node that is away or
  /// was removed revokes nothing.
  boolean isDeclaredNowhereElse(Predicate<DeclaredUser> test) {
    return others.keySet().containsAll(peers)
        && others.values().stream().flatMap(List::stream).noneMatch(test);
  }
}
