package io.kintsugi.gateway.rest.grpc;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.ListValue;
import com.google.protobuf.Message;
import com.google.protobuf.Value;
import com.google.protobuf.util.JsonFormat;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// Converts between protobuf messages and the JSON of the REST API, matching fields by name.
final class ProtoJsonMapper {
  /// A field that REST gains later must not break gRPC clients; a test reports the difference.
  private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();

  private ProtoJsonMapper() {}

  static Message toMessage(JsonObject json, Descriptor type) {
    var builder = DynamicMessage.newBuilder(type);
    try {
      PARSER.merge(json.encode(), builder);
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("Cannot convert a response to " + type.getName(), e);
    }
    return builder.build();
  }

  /// Converts the fields that are set. Unlike [JsonFormat], it keeps 64-bit integers as numbers.
  /// Throws INVALID_REQUEST for an unknown field, as the REST API does.
  static JsonObject toJson(Message message) throws KintsugiException {
    var unknown = message.getUnknownFields().asMap().keySet();
    if (!unknown.isEmpty()) {
      throw KintsugiException.invalid(
          "%s has no field number %d in this version of Kintsugi"
              .formatted(message.getDescriptorForType().getName(), unknown.iterator().next()));
    }
    var json = new JsonObject();
    message
        .getAllFields()
        .forEach((field, value) ->
            json.put(
                field.getName(),
                field.isMapField() ? toJsonMap((List<?>) value) : toJsonValue(value)));
    return json;
  }

  private static JsonObject toJsonMap(List<?> entries) {
    var json = new JsonObject();
    for (var item : entries) {
      var entry = (Message) item;
      var fields = entry.getDescriptorForType().getFields();
      json.put(
          entry.getField(fields.get(0)).toString(), toJsonValue(entry.getField(fields.get(1))));
    }
    return json;
  }

  private static Object toJsonValue(Object value) {
    return switch (value) {
      case List<?> list ->
          new JsonArray(list.stream().map(ProtoJsonMapper::toJsonValue).toList()).copy();
      case Message list when list.getDescriptorForType().equals(ListValue.getDescriptor()) ->
          toJsonValue(list.getField(ListValue.getDescriptor().findFieldByName("values")));
      // At most one field of a Value is set. Validation rejects anything but the expected type.
      case Message item when item.getDescriptorForType().equals(Value.getDescriptor()) ->
          item.getAllFields().values().stream()
              .filter(String.class::isInstance)
              .findFirst()
              .orElseGet(JsonObject::new);
      case Message message -> toJson(message);
      default -> value;
    };
  }
}
