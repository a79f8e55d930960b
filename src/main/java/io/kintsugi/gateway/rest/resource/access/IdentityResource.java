package io.kintsugi.gateway.rest.resource.access;

import io.kintsugi.contract.access.IamImportContract;
import io.kintsugi.contract.access.IamImportContract.IamItem;
import io.kintsugi.contract.access.IamImportContract.IamItemOutcome;
import io.kintsugi.contract.access.IamImportContract.ImportIam;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.AccessPolicyRef;
import io.kintsugi.contract.access.IdentityContract.ChangeGroup;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.IdentityContract.ListAccessPolicies;
import io.kintsugi.contract.access.IdentityContract.ListGroups;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.NamedPolicy;
import io.kintsugi.contract.access.IdentityContract.PutAccessPolicy;
import io.kintsugi.contract.access.IdentityContract.RemoveGroup;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.Base64;
import java.util.List;

/// Manages groups and access policies, and imports those of MinIO.
public record IdentityResource(MessageBus bus) {
  private static final String GROUPS = "/api/v1/groups";
  private static final String POLICIES = "/api/v1/access-policies";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(GROUPS, _ -> listGroups()),
        RestRoute.post(GROUPS, this::createGroup),
        RestRoute.patch(GROUPS + "/{name}", this::changeGroup),
        RestRoute.delete(GROUPS + "/{name}", this::removeGroup),
        RestRoute.post("/api/v1/iam/import", this::importArchive).withBinaryBody(),
        RestRoute.get(POLICIES, _ -> listPolicies()),
        RestRoute.get(
            POLICIES + "/{name}", request -> call(IdentityContract.GET_ACCESS_POLICY, request)),
        RestRoute.put(POLICIES + "/{name}", this::putPolicy),
        RestRoute.delete(
            POLICIES + "/{name}", request -> call(IdentityContract.REMOVE_ACCESS_POLICY, request)));
  }

  private Future<RestResponse> listGroups() {
    return bus.request(IdentityContract.LIST_GROUPS, new ListGroups())
        .map(list -> RestResponse.list("groups", list.groups(), IdentityResource::group));
  }

  private Future<RestResponse> createGroup(RestRequest request) {
    var create =
        request.body(body ->
            new ChangeGroup(
                body.requiredText("name"),
                false,
                AccessResource.readPermissions(body),
                NameChanges.adding(body.textsOrEmpty("policies")),
                NameChanges.adding(body.textsOrEmpty("members")),
                request.creator()));
    return bus.request(IdentityContract.CREATE_GROUP, create)
        .map(group -> RestResponse.created(group(group)));
  }

  private Future<RestResponse> changeGroup(RestRequest request) {
    var change =
        request.body(body ->
            new ChangeGroup(
                request.pathParam("name"),
                body.flag("disabled"),
                body.has("permissions") ? AccessResource.readPermissions(body) : null,
                AccessResource.readChanges(body, "policies"),
                AccessResource.readChanges(body, "members"),
                request.creator()));
    return bus.request(IdentityContract.CHANGE_GROUP, change)
        .map(group -> RestResponse.data(group(group)));
  }

  private Future<RestResponse> removeGroup(RestRequest request) {
    return bus.request(
            IdentityContract.REMOVE_GROUP,
            new RemoveGroup(request.pathParam("name"), request.acceptedRisks()))
        .map(group -> RestResponse.data(group(group)));
  }

  private Future<RestResponse> importArchive(RestRequest request) {
    var archive = Base64.getEncoder().encodeToString(request.bytes().getBytes());
    var call =
        request.query(query ->
            new ImportIam(
                archive,
                query.text("root_user"),
                query.isSet("dry_run"),
                null,
                request.creator(),
                null));
    return bus.request(IamImportContract.IMPORT_IAM, call)
        .map(report -> {
          var counts = new JsonObject();
          for (var outcome : IamItemOutcome.values()) {
            counts.put(
                outcome.label(),
                report.items().stream().filter(item -> item.outcome() == outcome).count());
          }
          return RestResponse.data(
              new JsonObject()
                  .put("dry_run", call.dryRun())
                  .put("outcomes", counts)
                  .put("items", AccessResource.array(report.items(), IdentityResource::item)));
        });
  }

  private static JsonObject item(IamItem item) {
    return new JsonObject()
        .put("kind", item.kind().label())
        .put("name", item.name())
        .put("outcome", item.outcome().label())
        .put("notes", new JsonArray(item.notes()));
  }

  private Future<RestResponse> listPolicies() {
    return bus.request(IdentityContract.LIST_ACCESS_POLICIES, new ListAccessPolicies())
        .map(list -> RestResponse.list("policies", list.policies(), IdentityResource::summary));
  }

  private Future<RestResponse> putPolicy(RestRequest request) {
    var put =
        request.body(
            body -> new PutAccessPolicy(request.pathParam("name"), body.requiredText("document")));
    return bus.request(IdentityContract.PUT_ACCESS_POLICY, put).map(IdentityResource::policy);
  }

  private Future<RestResponse> call(
      RpcMethod<AccessPolicyRef, NamedPolicy> method, RestRequest request) {
    return bus.request(method, new AccessPolicyRef(request.pathParam("name")))
        .map(IdentityResource::policy);
  }

  private static RestResponse policy(NamedPolicy policy) {
    return RestResponse.data(summary(policy).put("document", policy.document()));
  }

  private static JsonObject summary(NamedPolicy policy) {
    return new JsonObject()
        .put("name", policy.name())
        .put("built_in", policy.builtIn())
        .put("users", new JsonArray(policy.users()))
        .put("groups", new JsonArray(policy.groups()));
  }

  private static JsonObject group(Group group) {
    return new JsonObject()
        .put("name", group.name())
        .put("disabled", group.disabled())
        .put("permissions", AccessResource.array(group.permissions(), Permission::label))
        .put("policies", new JsonArray(group.policies()))
        .put("members", new JsonArray(group.members()));
  }
}
