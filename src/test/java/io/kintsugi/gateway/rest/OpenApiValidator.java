package io.kintsugi.gateway.rest;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.vertx.core.json.JsonObject;
import io.vertx.json.schema.Draft;
import io.vertx.json.schema.JsonSchema;
import io.vertx.json.schema.JsonSchemaOptions;
import io.vertx.json.schema.OutputFormat;
import io.vertx.json.schema.Validator;
import java.util.LinkedHashSet;
import java.util.Set;

/// Validates responses against the OpenAPI document.
public final class OpenApiValidator {
  private final JsonObject document;

  public OpenApiValidator(JsonObject document) {
    this.document = document;
  }

  /// Returns all operations in the form `GET /path`.
  public Set<String> operations() {
    var operations = new LinkedHashSet<String>();
    var paths = document.getJsonObject("paths");
    for (var path : paths.fieldNames()) {
      for (var method : paths.getJsonObject(path).fieldNames()) {
        operations.add(method.toUpperCase(java.util.Locale.ROOT) + " " + path);
      }
    }
    return operations;
  }

  public JsonObject operation(String method, String path) {
    return document
        .getJsonObject("paths")
        .getJsonObject(path)
        .getJsonObject(method.toLowerCase(java.util.Locale.ROOT));
  }

  public void assertConforms(String method, String path, int status, JsonObject body) {
    var responses = operation(method, path).getJsonObject("responses");
    var response =
        responses.getJsonObject(Integer.toString(status), responses.getJsonObject("default"));
    var schema =
        OpenApiDocument.inlineReferences(document, response)
            .getJsonObject("content")
            .getJsonObject("application/json")
            .getJsonObject("schema");
    var options =
        new JsonSchemaOptions()
            .setDraft(Draft.DRAFT202012)
            .setBaseUri("app://")
            .setOutputFormat(OutputFormat.Basic);
    var result = Validator.create(JsonSchema.of(schema), options).validate(body);
    assertThat(result.getValid())
        .as("%s %s: %s in %s", method, path, result.getErrors(), body)
        .isTrue();
  }
}
