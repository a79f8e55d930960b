package io.kintsugi.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.gateway.rest.json.RestErrorCode;
import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;

/// Describes the OpenAPI document from which the server takes its routes and its validation. The
/// names of components are left out, because no client sees them.
final class RestApiDescriber {
  private static final List<String> CONSTRAINTS =
      List.of(
          "minimum",
          "maximum",
          "minLength",
          "maxLength",
          "minItems",
          "maxItems",
          "pattern",
          "format");

  private final InterfaceDescription description = new InterfaceDescription();

  private RestApiDescriber() {}

  static InterfaceDescription describe(JsonObject document) throws IOException {
    var api =
        new ObjectMapper().readTree(OpenApiDocument.inlineReferences(document, document).encode());
    var describer = new RestApiDescriber();
    for (var path : api.required("paths").properties()) {
      for (var method : path.getValue().properties()) {
        describer.addOperation(
            method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey(), method.getValue());
      }
    }
    describer.addResponse("error", api.requiredAt("/components/responses/Error"));
    for (var code : RestErrorCode.values()) {
      describer.description.add("error code " + code.name(), "status:" + code.status());
    }
    return describer.description;
  }

  private void addOperation(String subject, JsonNode operation) {
    description.add(
        subject,
        "id:" + operation.required("operationId").asText(),
        "permission:" + operation.required("x-permission").asText());
    for (var parameter : operation.path("parameters")) {
      var name = parameter.required("in").asText() + " " + parameter.required("name").asText();
      if (parameter.path("required").asBoolean()) {
        description.add(subject, "!requires:" + name);
      }
      addInput(subject + " " + name, parameter.path("schema"));
    }
    if (operation.at("/requestBody/required").asBoolean()) {
      description.add(subject, "!requires:body");
    }
    for (var content : operation.at("/requestBody/content").properties()) {
      addInput(subject + " " + bodyName(content.getKey()), content.getValue().path("schema"));
    }
    for (var response : operation.required("responses").properties()) {
      if (!response.getKey().equals("default")) {
        addResponse(subject + " " + response.getKey(), response.getValue());
      }
    }
  }

  private void addResponse(String subject, JsonNode response) {
    description.add(subject);
    for (var header : response.path("headers").properties()) {
      description.add(subject, "header:" + header.getKey());
    }
    for (var content : response.path("content").properties()) {
      addOutput(subject + " " + bodyName(content.getKey()), content.getValue().path("schema"));
    }
  }

  private static String bodyName(String mediaType) {
    return mediaType.equals("application/json") ? "body" : mediaType;
  }

  /// A request may gain types and values, and must not gain constraints.
  private void addInput(String subject, JsonNode schema) {
    types(schema).forEach(type -> description.add(subject, type));
    for (var keyword : CONSTRAINTS) {
      if (schema.has(keyword)) {
        description.add(subject, "!" + keyword + ":" + schema.get(keyword).asText());
      }
    }
    if (schema.has("enum")) {
      description.add(subject, "!enum");
    }
    if (schema.has("default")) {
      description.add(subject, "default:" + schema.get("default").asText());
    }
    schema.path("required").forEach(name -> description.add(subject, "!requires:" + name.asText()));
    addValuesAndChildren(subject, schema, this::addInput);
  }

  /// A response may gain fields and values, and must not gain types.
  private void addOutput(String subject, JsonNode schema) {
    types(schema).forEach(type -> description.add(subject, "!" + type));
    if (schema.has("format")) {
      description.add(subject, schema.get("format").asText());
    }
    schema
        .path("required")
        .forEach(name -> description.add(subject + "." + name.asText(), "always"));
    addValuesAndChildren(subject, schema, this::addOutput);
  }

  private void addValuesAndChildren(
      String subject, JsonNode schema, BiConsumer<String, JsonNode> addChild) {
    schema.path("enum").forEach(value -> description.add(subject, "value:" + value.asText()));
    if (schema.has("const")) {
      description.add(subject, "value:" + schema.get("const").asText());
    }
    for (var property : schema.path("properties").properties()) {
      addChild.accept(subject + "." + property.getKey(), property.getValue());
    }
    if (schema.has("items")) {
      addChild.accept(subject + "[]", schema.get("items"));
    }
    if (schema.path("additionalProperties").isObject()) {
      addChild.accept(subject + ".*", schema.get("additionalProperties"));
    }
    schema.path("anyOf").forEach(alternative -> addChild.accept(subject, alternative));
    assertThat(schema.fieldNames())
        .toIterable()
        .as("keywords in %s that this class does not describe yet", subject)
        .doesNotContain("oneOf", "allOf", "not");
  }

  private static List<String> types(JsonNode schema) {
    var type = schema.path("type");
    if (type.isMissingNode()) {
      return schema.has("anyOf") || schema.has("const") ? List.of() : List.of("any");
    }
    return type.isArray()
        ? type.valueStream().map(JsonNode::asText).toList()
        : List.of(type.asText());
  }
}
