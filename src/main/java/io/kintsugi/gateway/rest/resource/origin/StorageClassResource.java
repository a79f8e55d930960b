package io.kintsugi.gateway.rest.resource.origin;

import io.kintsugi.common.placement.ClassProtection;
import io.kintsugi.common.placement.StorageClassProposal;
import io.kintsugi.common.placement.StorageClassProposal.Speed;
import io.kintsugi.common.placement.StorageClassRules;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.DeviceKind;
import io.kintsugi.contract.origin.OriginContract.GetDeviceKind;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.StorageClassContract;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.contract.origin.StorageClassContract.RemoveClass;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints to define storage classes, and to get proposals for them.
public record StorageClassResource(MessageBus bus) {
  private static final String PATH = "/api/v1/storage-classes";
  private static final long DEVICE_TIMEOUT_MILLIS = 2_000;

  /// @param origins with the classes that `classes` gives them
  private record Store(StorageClasses classes, List<OriginState> origins) {}

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(PATH, this::list),
        RestRoute.post(PATH, this::create),
        RestRoute.get(PATH + "/{id}", this::get),
        RestRoute.patch(PATH + "/{id}", this::change),
        RestRoute.delete(PATH + "/{id}", this::remove),
        RestRoute.get("/api/v1/storage-class-proposals", _ -> propose()));
  }

  private Future<Store> load() {
    var listed =
        bus.request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses());
    var origins = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins());
    return Future.all(listed, origins)
        .map(_ -> {
          var classes = new StorageClasses(listed.result().classes());
          return new Store(
              classes,
              origins.result().origins().stream()
                  .map(origin -> origin.withStorageClass(classes.classOfOrigin(origin.id())))
                  .toList());
        });
  }

  private Future<RestResponse> list(RestRequest request) {
    return load()
        .map(store -> {
          var defined = store.classes().defined().stream().map(StorageClass::name);
          var all =
              Stream.concat(Stream.of(StorageClass.STANDARD), defined)
                  .map(name -> toJson(store, name, request))
                  .toList();
          return RestResponse.data(JsonObject.of("storage_classes", all));
        });
  }

  private Future<RestResponse> get(RestRequest request) {
    return describe(request.pathParam("id"), request).map(RestResponse::data);
  }

  private Future<JsonObject> describe(String typed, RestRequest request) {
    var name = StorageClass.normalize(typed);
    return load()
        .map(store -> {
          if (!name.equals(StorageClass.STANDARD) && store.classes().find(name) == null) {
            throw KintsugiException.notFound(
                "Storage class %s does not exist".formatted(StorageClassRules.quote(name)),
                FailureReason.STORAGE_CLASS);
          }
          return toJson(store, name, request);
        });
  }

  private Future<RestResponse> create(RestRequest request) {
    var change =
        request.body(body ->
            new ChangeClass(
                body.requiredText("name"),
                ListEdit.adding(body.textsOrEmpty("origins")),
                readLayout(body.object("layout")),
                ListEdit.adding(body.textsOrEmpty("s3_names")),
                body.text("overflow"),
                body.intValue("overflow_percent"),
                ListEdit.adding(body.textsOrEmpty("users")),
                request.acceptedRisks()));
    return bus.request(StorageClassContract.CREATE_CLASS, change)
        .compose(created -> describe(created.name(), request))
        .map(RestResponse::created);
  }

  private Future<RestResponse> change(RestRequest request) {
    var change =
        request.body(body ->
            new ChangeClass(
                request.pathParam("id"),
                readEdit(body, "origins"),
                readLayout(body.object("layout")),
                readEdit(body, "s3_names"),
                body.text("overflow"),
                body.intValue("overflow_percent"),
                readEdit(body, "users"),
                request.acceptedRisks()));
    return bus.request(StorageClassContract.CHANGE_CLASS, change)
        .compose(changed -> describe(changed.name(), request))
        .map(RestResponse::data);
  }

  private static ListEdit readEdit(JsonFieldReader body, String list) {
    return new ListEdit(body.textsOrEmpty("add_" + list), body.textsOrEmpty("remove_" + list));
  }

  private static @Nullable ErasureLayout readLayout(@Nullable JsonFieldReader layout) {
    return layout == null
        ? null
        : new ErasureLayout(layout.requiredInt("k"), layout.requiredInt("m"));
  }

  private Future<RestResponse> remove(RestRequest request) {
    var name = StorageClass.normalize(request.pathParam("id"));
    return bus.request(StorageClassContract.REMOVE_CLASS, new RemoveClass(name))
        .map(_ -> RestResponse.data(JsonObject.of("name", name, "removed", true)));
  }

  /// An origin that does not respond counts as not measured.
  private Future<RestResponse> propose() {
    var devices = new HashMap<String, DeviceKind>();
    return load()
        .compose(store ->
            Future.join(
                    store.origins().stream()
                        .map(origin ->
                            bus.request(
                                    OriginContract.GET_DEVICE_KIND.at(origin.id()),
                                    new GetDeviceKind(),
                                    DEVICE_TIMEOUT_MILLIS)
                                .map(device -> devices.put(origin.id(), device)))
                        .toList())
                .transform(_ -> Future.succeededFuture(store)))
        .map(store -> {
          var proposal = StorageClassProposal.of(store.classes(), store.origins(), devices);
          return RestResponse.data(
              JsonObject.of(
                  "proposals",
                  proposal.classes().stream().map(StorageClassResource::toProposalJson).toList(),
                  "unmeasured",
                  proposal.unmeasured(),
                  "origins",
                  store.origins().stream()
                      .map(origin -> toJson(origin, devices.get(origin.id())))
                      .toList()));
        });
  }

  private static JsonObject toProposalJson(StorageClass proposed) {
    return JsonObject.of("name", proposed.name(), "origins", proposed.origins())
        .put("layout", toJson(proposed.layout()))
        .put("s3_names", proposed.s3Names());
  }

  private static JsonObject toJson(OriginState origin, @Nullable DeviceKind device) {
    var millis = device == null ? null : device.serviceMillis();
    return JsonObject.of("id", origin.id(), "storage_class", origin.storageClass())
        .put("speed", Speed.of(origin, device).name().toLowerCase(Locale.ROOT))
        .put("service_time_ms", millis == null ? null : (Object) JsonNumbers.rounded(millis));
  }

  /// Leaves out the ids of origins that the pool no longer has.
  private static JsonObject toJson(Store store, String name, RestRequest request) {
    var origins = StorageClasses.originsOf(name, store.origins());
    var json =
        JsonObject.of("name", name)
            .put("default", store.classes().defaultClass().equals(name))
            .put("origins", origins.stream().map(OriginState::id).sorted().toList());
    var found = store.classes().find(name);
    if (found == null) {
      return json.put("built_in", true);
    }
    var overflow = found.overflow();
    json.put("built_in", false)
        .put("layout", toJson(found.layout()))
        .put(
            "survives_losses",
            ClassProtection.of(store.origins(), name, found.layout()).diskLosses())
        .put("s3_names", found.s3Names())
        .put("overflow", overflow == null ? null : overflow.storageClass())
        .put("overflow_percent", overflow == null ? null : (Integer) overflow.percent());
    return request.isFromAdministrator() ? json.put("users", found.users()) : json;
  }

  private static JsonObject toJson(ErasureLayout layout) {
    return JsonObject.of("k", layout.k(), "m", layout.m());
  }
}
