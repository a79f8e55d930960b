package io.kintsugi.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.ClusterCertificates.Summary;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests which nodes may share a database (F3).
class JoinPolicyTest {
  private static final NodeIdentity RUNNING =
      new NodeIdentity("a", "host-a:/data", "10.0.0.1:5701", "1.2.3", 5, certificates("ca", "ca"));

  private static Summary certificates(String issuers, String trusted) {
    return new Summary(
        List.of(issuers.split(" ", -1)), List.of(trusted.split(" ", -1)), Instant.MAX);
  }

  @ParameterizedTest
  @CsvSource({
    "b, host-b:/data, 10.0.0.2:5701, 1.2.9, 5,",
    "a, host-a:/data, 10.0.0.1:5701, 2.0.0, 9,",
    "a, host-b:/data, 10.0.0.2:5701, 1.2.3, 5, a node with this name is running at host-a",
    "a, host-a:/data, 10.0.0.1:5702, 1.2.3, 5,",
    "a, host-a:/data, 10.0.0.2:5701, 1.2.3, 5, a node with this name is running at host-a",
    "b, host-b:/data,              , 1.2.3, 5, must all be started with --cluster-address",
    "b, host-b:/data, 10.0.0.2:5701, 1.3.0, 6,",
    "b, host-b:/data, 10.0.0.2:5701, 1.1.0, 4,",
    "b, host-b:/data, 10.0.0.2:5701, 1.4.0, 7, then start them with version 1.4.0",
    "b, host-b:/data, 10.0.0.2:5701, 1.0.0, 3, Install version 1.2.3 on this node"
  })
  void comparesWithRunningNode(
      String name,
      String location,
      @Nullable String address,
      String version,
      int level,
      @Nullable String expected) {
    var node = new NodeIdentity(name, location, address, version, level, certificates("ca", "ca"));
    assertConflict(node, RUNNING, expected);
  }

  @ParameterizedTest
  @CsvSource({
    "old,     old new, old, old,",
    "new,     old new, old, old new,",
    "new,     new,     new, old new,",
    "old new, old new, new, new,",
    "new,     new,     old, old,     from another authority",
    "new,     old new, old, old,     first append the new one to ca.pem on every node",
    "new,     new,     old, old new, does not trust the authority of node a"
  })
  void nodesMustTrustEachOthersAuthority(
      String issuers,
      String trusted,
      String otherIssuers,
      String otherTrusted,
      @Nullable String expected) {
    assertConflict(
        new NodeIdentity("b", "b:/data", "10.0.0.2:5701", "1", 1, certificates(issuers, trusted)),
        new NodeIdentity(
            "a", "a:/data", "10.0.0.1:5701", "1", 1, certificates(otherIssuers, otherTrusted)),
        expected);
  }

  private static void assertConflict(
      NodeIdentity node, NodeIdentity other, @Nullable String expected) {
    var conflict = JoinPolicy.findConflict(node, other);
    if (expected == null) {
      assertThat(conflict).isNull();
    } else {
      assertThat(conflict).contains(expected);
    }
  }

  @Test
  void nodeOfAnotherStoreIsRefusedWithBothIds() {
    var file = "/data/store-id";
    var foreign = Map.of("/mnt/a", "old");
    assertThat(JoinPolicy.findStoreConflict("new", foreign, "new", file, true))
        .contains("(/mnt/a) belong to store old", "holds store new", "rebuild-catalog");
    assertThat(JoinPolicy.findStoreConflict("new", Map.of(), "old", file, false))
        .contains("was used with store old", "holds store new", "delete /data/store-id");
  }

  @Test
  void blankNodeOrNodeWithOneStrayDiskMayJoin() {
    var file = "/data/store-id";
    var mixed = Map.of("/mnt/a", "old", "/mnt/b", "new");
    assertThat(JoinPolicy.findStoreConflict("new", Map.of(), null, file, true)).isNull();
    assertThat(JoinPolicy.findStoreConflict("new", mixed, "old", file, true)).isNull();
  }
}
