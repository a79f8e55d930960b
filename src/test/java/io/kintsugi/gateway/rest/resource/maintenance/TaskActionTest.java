package io.kintsugi.gateway.rest.resource.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TaskActionTest {
  @ParameterizedTest
  @CsvSource({
    "SCAN, scan-1, RUNNING, pause cancel",
    "SCAN, scan-1, PAUSED, resume cancel",
    "SCAN, scan, WAITING, ''",
    "DRAIN, drain/disk-1, WAITING, pause cancel",
    "REBALANCE, rebalance, WAITING, ''",
    "IMPORT, import-1, FAILING, resume cancel",
    "IMPORT, import, RUNNING, ''",
    "HEAL, heal-3, WAITING, cancel",
    "HEAL, auto/scan, RUNNING, ''",
    "RESTRIPE, auto/restripe, PAUSED, resume",
    "TREE_VERIFICATION, tree-verification/media, RUNNING, cancel",
    "TREE_VERIFICATION, tree-verification, IDLE, ''",
    "EXPIRY, expiry, IDLE, start",
    "EXPIRY, expiry, RUNNING, cancel",
    "GC, gc, IDLE, start",
    "GC, gc, UNKNOWN, ''",
    "CATALOG_REBUILD, catalog-rebuild, RUNNING, ''",
  })
  void offersOnlyWhatTheTaskAccepts(TaskKind kind, String id, TaskState state, String expected) {
    var actions = TaskAction.availableFor(TaskSummary.of(kind, null, state, null).withId(id));
    assertThat(actions.stream().map(TaskAction::label).collect(Collectors.joining(" ")))
        .isEqualTo(expected);
  }
}
