package io.kintsugi.rest.resource;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.contract.BackupContract;
import io.kintsugi.contract.BackupContract.BackupSummary;
import io.kintsugi.contract.BackupContract.CreateBackup;
import io.kintsugi.contract.BackupContract.RestoreBackup;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.json.ResponseEnvelope;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// REST endpoints to create and restore a backup.
public final class BackupResource {
  private final RuntimeEnvironment env;

  public BackupResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/backup", _ -> create()),
        new RestRoute("POST", "/admin/restore", RestRoute.BodyType.BACKUP, this::restore));
  }

  private Future<RestResponse> create() {
    return env.bus()
        .request(BackupContract.CREATE_BACKUP, new CreateBackup())
        .map(file -> RestResponse.data(toJson(file.summary()).put("content", file.content())));
  }

  private Future<RestResponse> restore(RestRequest request) {
    boolean dryRun = request.query(query -> Boolean.TRUE.equals(query.flag("dry_run")));
    return env.bus()
        .request(
            BackupContract.RESTORE_BACKUP,
            new RestoreBackup(request.bytes().toString(ISO_8859_1), dryRun))
        .map(summary -> RestResponse.data(toJson(summary).put("dry_run", dryRun)));
  }

  private static JsonObject toJson(BackupSummary summary) {
    var tables = new JsonArray();
    for (var table : summary.tables()) {
      tables.add(new JsonObject().put("table", table.table()).put("rows", table.rows()));
    }
    return new JsonObject()
        .put("created_at", ResponseEnvelope.time(summary.createdAt()))
        .put("tables", tables)
        .put("skipped_schemas", new JsonArray(summary.skippedSchemas()));
  }
}
