package io.kintsugi.common.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRows;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the collection of job reports from a cluster.
class JobCollectorTest {
  private final InProcessCluster cluster = new InProcessCluster();

  @AfterEach
  void close() {
    cluster.close();
  }

  private static RuntimeEnvironment member(Vertx vertx, String name, String... services) {
    var env = VertxEnvironment.of(vertx, TestVerticles.process(name));
    var verticles =
        Stream.of(services)
            .map(service -> new VerticleState(service, "", 1, "", false, "deployed", null))
            .toList();
    var info =
        new NodeInfo(
            name, "", Instant.EPOCH, true, false, verticles, Map.of(), null, null, List.of());
    env.bus().handle(MemberContract.GET_NODE, _ -> Future.succeededFuture(info));
    return env;
  }

  private static NodeRow row(String name) {
    return new NodeRow(name, "host", "", Instant.EPOCH, Instant.EPOCH, true, List.of(), 1, null);
  }

  @Test
  void reportsJobsOfAllNodesAndWhateverDoesNotRespondAsUnknown() {
    var vertx = cluster.addNode("node-1");
    var first = member(vertx, "node-1", "access", "metrics");
    var second = member(cluster.addNode("node-2"), "node-2", "access", "gc");
    var rows = new NodeRows(List.of(row("node-1"), row("node-2"), row("node-3")));
    first.bus().handle(CatalogNodeContract.LIST_NODE_ROWS, _ -> Future.succeededFuture(rows));
    new PeriodicJob(first, TaskKind.CREDENTIAL_PURGE, Future::succeededFuture).start();
    for (var kind : List.of(TaskKind.GC, TaskKind.CREDENTIAL_PURGE, TaskKind.CREDENTIAL_REFRESH)) {
      new PeriodicJob(second, kind, Future::succeededFuture).start();
    }
    var client = TestBusClient.deploy(vertx);

    await()
        .untilAsserted(() ->
            assertThat(client.runOnContext(() -> JobCollector.collect(client.env())))
                .extracting(JobReport::job)
                .extracting(job -> job.id() + " " + job.state().label() + " " + job.node())
                .containsExactly(
                    "node/node-3 unknown node-3",
                    "gc idle node-2",
                    "compaction unknown null",
                    "credential-refresh/node-1 unknown node-1",
                    "credential-refresh/node-2 idle node-2",
                    "credential-purge/node-1 idle node-1",
                    "credential-purge/node-2 idle node-2",
                    "ldap-check/node-1 unknown node-1",
                    "ldap-check/node-2 unknown node-2",
                    "temp-file-sweep unknown null"));
  }
}
