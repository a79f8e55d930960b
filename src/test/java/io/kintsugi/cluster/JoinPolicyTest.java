package io.kintsugi.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests which nodes may share a database (F3).
class JoinPolicyTest {
  private static final NodeIdentity RUNNING =
      new NodeIdentity("a", "host-a:/data", "10.0.0.1:5701", "1.2.3", 7, "ca");

  @ParameterizedTest
  @CsvSource({
    "b, host-b:/data, 10.0.0.2:5701, 1.2.9,  ca,",
    "a, host-a:/data, 10.0.0.1:5701, 2.0.0,  new,",
    "a, host-b:/data, 10.0.0.2:5701, 1.2.3,  ca,    a node with this name is running at host-a",
    "a, host-a:/data, 10.0.0.1:5702, 1.2.3,  ca,",
    "a, host-a:/data, 10.0.0.2:5701, 1.2.3,  ca,    a node with this name is running at host-a",
    "b, host-b:/data,              , 1.2.3,    ,    must all be started with --cluster-address",
    "b, host-b:/data, 10.0.0.2:5701, 1.20.3, ca,    version 1.20.3 is incompatible",
    "b, host-b:/data, 10.0.0.2:5701, 1.2.3,  other, from another authority"
  })
  void comparesWithRunningNode(
      String name,
      String location,
      @Nullable String address,
      String version,
      @Nullable String authority,
      @Nullable String expected) {
    var conflict =
        JoinPolicy.findConflict(
            new NodeIdentity(name, location, address, version, 7, authority),
            RUNNING,
            /* migrationPending= */ false);
    if (expected == null) {
      assertThat(conflict).isNull();
    } else {
      assertThat(conflict).contains(expected);
    }
  }

  @Test
  void anotherKeyIsRefusedUnlessItCorrectsTheNodesOwn() {
    assertThat(JoinPolicy.findPermanentConflict(withKey("b", 7), RUNNING)).isNull();
    assertThat(JoinPolicy.findPermanentConflict(withKey("b", 8), RUNNING)).contains("key differs");
    assertThat(JoinPolicy.findPermanentConflict(withKey("a", 8), RUNNING)).isNull();
  }

  private static NodeIdentity withKey(String name, int keyId) {
    return new NodeIdentity(name, "host:/data", "10.0.0.2:5701", "1.2.3", keyId, "ca");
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
