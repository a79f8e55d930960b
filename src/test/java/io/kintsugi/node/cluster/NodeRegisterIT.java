package io.kintsugi.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterCertificates.Summary;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests which earlier registrations a starting node replaces (F3).
class NodeRegisterIT {
  private static final Summary CERTIFICATES =
      new Summary(List.of("new"), List.of("old", "new"), ClusterCertificates.NO_EXPIRY);

  @Test
  void readsLevelAndCertificatesOfRegisteredNode() throws SQLException {
    var database = TestPostgres.freshCatalog();
    try (var register = new NodeRegister(database)) {
      register(register, "a", "10.0.0.1:5701");
      assertThat(register.list().getFirst().node())
          .extracting(NodeIdentity::level, NodeIdentity::certificates)
          .containsExactly(5, CERTIFICATES);
    }
  }

  @Test
  void replacesFormerNameButNotAnotherMachineWithTheSameHostName() throws SQLException {
    var database = TestPostgres.freshCatalog();
    SchemaMigrator.migrate(database);
    try (var register = new NodeRegister(database)) {
      assertThat(register(register, "a", "10.0.0.1:5701")).containsExactly("a");
      assertThat(register(register, "b", "10.0.0.2:5701")).containsExactly("a", "b");
      assertThat(register(register, "c", "10.0.0.2:5702")).containsExactly("a", "c");
    }
  }

  /// A starting node would otherwise wait for years for its previous process to expire.
  @Test
  void nodeThatWasLastSeenInTheFutureIsNotLive() throws Exception {
    var database = TestPostgres.freshCatalog();
    try (var register = new NodeRegister(database);
        var connection = database.connect();
        var sql = connection.createStatement()) {
      register(register, "a", "10.0.0.1:5701");
      sql.execute("UPDATE node SET last_seen = now() + interval '10 years'");
      assertThat(register.list().getFirst().live()).isFalse();
    }
  }

  private static List<String> register(NodeRegister register, String name, String address) {
    register.lockAndList();
    register.commit(new NodeIdentity(name, "localhost:/data", address, "1.2.3", 5, CERTIFICATES));
    return register.list().stream().map(entry -> entry.node().name()).toList();
  }
}
