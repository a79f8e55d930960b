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
///
/// A number that can be `"auto"` in JSON has a flag `NAME_auto` beside it in the message.
final class ProtoJsonMapper {
  /// A field that REST gains later must not break gRPC clients; a test reports the difference.
  private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();

  private static final String AUTO = "auto";
  private static final String AUTO_FLAG_SUFFIX = "_auto";

  private ProtoJsonMapper() {}

  static Message toMessage(JsonObject json, Descriptor type) {
    var builder = DynamicMessage.newBuilder(type);
    try {
      PARSER.merge(withAutoFlags(json, type).encode(), builder);
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("Cannot convert a response to " + type.getName(), e);
    }
    return builder.build();
  }

  private static JsonObject withAutoFlags(JsonObject json, Descriptor type) {
    var result = new JsonObject();
    for (var entry : json) {
      var flag = entry.getKey() + AUTO_FLAG_SUFFIX;
      if (AUTO.equals(entry.getValue()) && type.findFieldByName(flag) != null) {
        result.put(flag, true);
      } else {
        result.put(entry.getKey(), entry.getValue());
      }
    }
    return result;
  }

  private static void replaceAutoFlags(JsonObject json) throws KintsugiException {
    for (var flag : List.copyOf(json.fieldNames())) {
      if (flag.endsWith(AUTO_FLAG_SUFFIX)) {
        var name = flag.substring(0, flag.length() - AUTO_FLAG_SUFFIX.length());
        if (json.containsKey(name)) {
          throw KintsugiException.invalid("Set either %s or %s, not both".formatted(name, flag));
        }
        json.put(name, AUTO).remove(flag);
      }
    }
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
    replaceAutoFlags(json);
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
