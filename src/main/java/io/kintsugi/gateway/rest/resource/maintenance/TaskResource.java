package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// REST endpoint that lists all background work of the cluster.
public record TaskResource(RuntimeEnvironment env) {
  public List<RestRoute> routes() {
    return List.of(RestRoute.get("/api/v1/tasks", _ -> list()));
  }

  private Future<RestResponse> list() {
    return new TaskCollector(env)
        .collect()
        .map(tasks -> RestResponse.list("tasks", tasks, TaskResource::toJson));
  }

  private static JsonObject toJson(TaskSummary task) {
    var progress = task.progress();
    var runs = task.runs();
    return new JsonObject()
        .put("id", task.id())
        .put("kind", task.kind().label())
        .put("subject", task.subject())
        .put("node", task.node())
        .put("state", task.state().label())
        .put("reason", ResponseEnvelope.reasonOrNull(task.reason()))
        .put("actions", TaskAction.availableFor(task).stream().map(TaskAction::label).toList())
        .put("progress", progress == null ? null : toJson(progress))
        .put("runs", runs == null ? null : toJson(runs));
  }

  private static JsonObject toJson(TaskSummary.Progress progress) {
    return new JsonObject()
        .put("done", progress.done())
        .put("remaining", progress.remaining())
        .put("unit", progress.unit())
        .put("eta_seconds", progress.etaSeconds());
  }

  private static JsonObject toJson(TaskSummary.Runs runs) {
    return new JsonObject()
        .put("last_run", ResponseEnvelope.timeOrNull(runs.lastRun()))
        .put("last_success", ResponseEnvelope.timeOrNull(runs.lastSuccess()))
        .put("last_error", ResponseEnvelope.reasonOrNull(runs.lastError()))
        .put("consecutive_failures", runs.consecutiveFailures());
  }
}
