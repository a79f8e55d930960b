package io.kintsugi.gateway.rest.openapi;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.json.schema.Draft;
import io.vertx.json.schema.JsonSchemaOptions;
import io.vertx.json.schema.OutputFormat;
import io.vertx.json.schema.SchemaRepository;
import io.vertx.openapi.contract.OpenAPIContract;
import io.vertx.openapi.contract.OpenAPIVersion;
import io.vertx.openapi.contract.impl.OpenAPIContractImpl;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The operations of the OpenAPI document, loaded once per process.
///
/// `OpenAPIContract.from` checks a document against the OpenAPI meta-schema, which more than
/// doubles the loading time. The document cannot change after the build, so a test makes that
/// check, and this class constructs the contract directly.
public final class ApiContract {
  private static @Nullable ApiContract loaded;

  private final JsonObject document;
  private final OpenAPIContract routing;
  private final Map<String, ApiOperation> operations = new TreeMap<>();

  ApiContract(JsonObject document) {
    this.document = document;
    var schemas =
        SchemaRepository.create(
            new JsonSchemaOptions()
                .setDraft(Draft.DRAFT202012)
                .setBaseUri("app://")
                .setOutputFormat(OutputFormat.Basic));
    routing = new OpenAPIContractImpl(requestsOnly(document), OpenAPIVersion.V3_1, schemas);
    for (var operation : routing.operations()) {
      operations.put(operation.getOperationId(), new ApiOperation(operation, schemas));
    }
  }

  public static Future<ApiContract> load(Vertx vertx) {
    return vertx.executeBlocking(ApiContract::loadOnce, false).map(Objects::requireNonNull);
  }

  /// Loads the contract ahead of its first use. Blocks.
  public static void warmUp() {
    var _ = loadOnce();
  }

  private static synchronized ApiContract loadOnce() {
    if (loaded == null) {
      loaded = new ApiContract(OpenApiDocument.load());
    }
    return loaded;
  }

  /// Resolves the references of each operation, leaving out the responses, which make up most of
  /// the document and are not validated at run time.
  private static JsonObject requestsOnly(JsonObject document) {
    var paths = new JsonObject();
    for (var path : document.getJsonObject("paths")) {
      var methods = new JsonObject();
      for (var method : (JsonObject) path.getValue()) {
        var operation =
            new JsonObject()
                .mergeIn((JsonObject) method.getValue())
                .put("responses", JsonObject.of("default", new JsonObject()));
        methods.put(method.getKey(), OpenApiDocument.inlineReferences(document, operation));
      }
      paths.put(path.getKey(), methods);
    }
    return JsonObject.of("paths", paths);
  }

  /// Returns the complete document. It is shared and must not be modified.
  public JsonObject document() {
    return document;
  }

  /// Returns the contract from which the router is built.
  public OpenAPIContract routing() {
    return routing;
  }

  public Collection<ApiOperation> operations() {
    return Collections.unmodifiableCollection(operations.values());
  }

  public static Set<String> operationIds() {
    return Set.copyOf(loadOnce().operations.keySet());
  }
}
