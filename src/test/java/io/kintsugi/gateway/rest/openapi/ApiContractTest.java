package io.kintsugi.gateway.rest.openapi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.openapi.contract.OpenAPIVersion;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/// Checks the OpenAPI document itself (F4).
class ApiContractTest {
  private static final JsonObject DOCUMENT = OpenApiDocument.load();

  @Test
  void documentConformsToOpenApiMetaSchema() {
    var vertx = Vertx.vertx();
    try {
      var schemas = OpenAPIVersion.V3_1.getRepository(vertx, "app://").await();
      var result = OpenAPIVersion.V3_1.validateContract(vertx, schemas, DOCUMENT.copy()).await();
      assertThat(result.getValid()).as("%s", result.getErrors()).isTrue();
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void everyReferenceResolves() {
    assertThat(OpenApiDocument.inlineReferences(DOCUMENT, DOCUMENT).encode())
        .doesNotContain("$ref");
  }

  @Test
  void everyOperationRequiresKnownPermission() {
    assertThat(new ApiContract(DOCUMENT).operations())
        .extracting(ApiOperation::permission)
        .isSubsetOf(
            "public",
            "authenticated",
            "monitoring:read",
            "monitoring:write",
            "metrics:write",
            "data:read",
            "data:write",
            "admin");
  }

  @Test
  void operationWithoutPermissionIsRefused() {
    var document = DOCUMENT.copy();
    document
        .getJsonObject("paths")
        .getJsonObject("/livez")
        .getJsonObject("get")
        .remove("x-permission");
    assertThatThrownBy(() -> new ApiContract(document))
        .hasMessage("Operation getLiveness declares no x-permission");
  }

  @Test
  void schemaDefinedInTwoFilesIsRefused() {
    var part = new JsonObject("{\"components\": {\"schemas\": {\"Bucket\": {}}}}");
    assertThatThrownBy(() -> OpenApiDocument.include(DOCUMENT.copy(), part))
        .hasMessageContaining("Bucket twice");
  }

  @Test
  void originSchemasListEverySettingAndCredential() {
    var credentials =
        Arrays.stream(OriginKind.values())
            .flatMap(kind -> kind.storableCredentialNames().stream())
            .toList();
    for (var schema : new String[] {"CreateOriginRequest", "OriginChange"}) {
      var fields = fields(schema);
      assertThat(fields.fieldNames()).containsAll(OriginKind.allSettings());
      assertThat(fields.getJsonObject("credentials").getJsonObject("properties").fieldNames())
          .hasSameElementsAs(credentials);
    }
  }

  @Test
  void requestEnumerationsMatchTheirJavaTypes() {
    assertEnum("HealRequest", "mode", HealMode.class);
    assertEnum("ScanPolicyChange", "default_scan_mode", ScanMode.class);
    assertEnum("BucketChange", "strategy", PlacementStrategy.class);
    assertEnum("PoolChange", "strategy", PlacementStrategy.class);
    assertEnum("DrainRequest", "action", DrainAction.class);
    assertEnum("CreateOriginRequest", "origin_type", OriginKind.class);
  }

  @Test
  void operationsDeclareOnlyKnownRisks() {
    var declared =
        OpenApiDocument.load().getJsonObject("paths").stream()
            .flatMap(path -> ((JsonObject) path.getValue()).stream())
            .map(
                method -> ((JsonObject) method.getValue()).getJsonArray("x-risks", new JsonArray()))
            .flatMap(risks -> risks.stream().map(String::valueOf));
    assertThat(declared).isNotEmpty().isSubsetOf(LabeledEnum.labels(Risk.class));
  }

  private static <E extends Enum<E> & LabeledEnum> void assertEnum(
      String schema, String field, Class<E> type) {
    assertThat(fields(schema).getJsonObject(field).getJsonArray("enum"))
        .hasSameElementsAs(LabeledEnum.labels(type));
  }

  private static JsonObject fields(String schema) {
    var reference = JsonObject.of("$ref", "#/components/schemas/" + schema);
    return OpenApiDocument.inlineReferences(DOCUMENT, reference).getJsonObject("properties");
  }
}
