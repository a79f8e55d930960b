package io.kintsugi.gateway.rest.resource.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.HealBacklog;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.RestFixture;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Tests `GET /api/v1/tasks` against stubbed features.
class TaskResourceTest extends RestFixture {
  private List<String> tasks() {
    var response = client.get("/api/v1/tasks");
    openApi.assertConforms("GET", "/api/v1/tasks", 200, response.json());
    return response.data().getJsonArray("tasks").stream()
        .map(JsonObject.class::cast)
        .map(task -> task.getString("id") + " " + task.getString("state"))
        .toList();
  }

  @Test
  void rebuildIncludesWhatIsNotQueuedYet() {
    stubs.respondWith(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
        new HealBacklog(List.of(new CauseBacklog(HealCause.SCAN, 4, 1, 2, null))));
    assertThat(client.get("/api/v1/tasks").json().encode())
        .contains("\"remaining\":1000,\"unit\":\"segments\",\"eta_seconds\":1000");
    var queue = client.get("/admin/heal/queue");
    openApi.assertConforms("GET", "/admin/heal/queue", 200, queue.json());
    assertThat(queue.data().getJsonObject("current_rebuild").getLong("eta_seconds"))
        .isEqualTo(1_000);
  }

  @Test
  void listsEachTaskOnce() {
    assertThat(tasks()).contains("auto/restripe running").doesNotHaveDuplicates();
  }

  @Test
  void jobThatStartsOtherTasksIsListedBesideThemOnlyIfItHasAProblem() {
    var parts =
        List.of(TaskSummary.of(TaskKind.IMPORT, null, TaskState.RUNNING, null).withId("import-1"));
    var running = TaskSummary.of(TaskKind.IMPORT, null, TaskState.RUNNING, null);
    var stalled = TaskSummary.of(TaskKind.IMPORT, null, TaskState.STALLED, null);

    assertThat(TaskCollector.tasksOf(new JobReport(running, parts)))
        .map(TaskSummary::id)
        .containsExactly("import-1");
    assertThat(TaskCollector.tasksOf(new JobReport(stalled, parts)))
        .map(TaskSummary::id)
        .containsExactly("import", "import-1");
    assertThat(TaskCollector.tasksOf(new JobReport(running, List.of()))).containsExactly(running);
  }

  @Test
  void featureThatDoesNotRespondIsUnknownAndHidesNoOther() {
    Stream.of(
            ScanContract.LIST_SCANS,
            OriginRegistryContract.GET_POOL,
            JournalContract.GET_JOURNAL,
            MemberContract.GET_NODE)
        .forEach(call -> stubs.fail(call, KintsugiException.of(FailureCode.TIMEOUT, "timed out")));

    assertThat(tasks())
        .contains(
            "scan unknown",
            "drain unknown",
            "rebalance unknown",
            "catalog-rebuild unknown",
            "node/node-1 unknown",
            "auto/restripe running");
  }

  @Test
  void everyKindAndStateIsDocumented() throws Exception {
    var fields =
        client
            .get("/openapi.json")
            .json()
            .getJsonObject("components")
            .getJsonObject("schemas")
            .getJsonObject("TaskSummary")
            .getJsonObject("properties");
    assertThat(fields.getJsonObject("kind").getJsonArray("enum"))
        .containsExactlyElementsOf(LabeledEnum.labels(TaskKind.class));
    assertThat(fields.getJsonObject("state").getJsonArray("enum"))
        .containsExactlyElementsOf(LabeledEnum.labels(TaskState.class));
    assertThat(Files.readString(Path.of("docs/design/background-work.md")))
        .contains(
            Stream.of(TaskKind.values())
                .filter(kind -> kind.scope() != TaskKind.Scope.ON_DEMAND)
                .map(kind -> "`" + kind.label() + "`")
                .toList());
  }

  @Test
  void healsWaitWhileTheCatalogIsFenced() {
    stubs.fail(
        HealContract.LIST_HEALS,
        KintsugiException.of(FailureCode.UNAVAILABLE, "Fenced", FailureReason.CATALOG));
    assertThat(tasks()).contains("heal waiting", "restripe waiting");
  }

  @Test
  void reasonsNameNoBusAddress() {
    stubs.fail(
        MemberContract.GET_NODE,
        KintsugiException.of(
            FailureCode.TIMEOUT,
            "Request to " + JobContract.of(TaskKind.OUTAGE_CHECK, "n7").address() + " timed out"));
    assertThat(client.get("/api/v1/tasks").json().encode())
        .contains("Request to an internal service (see /status/health) timed out")
        .doesNotContain(".call.");
  }
}
