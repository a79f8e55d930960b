package io.kintsugi.gateway.rest.grpc;

import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.kintsugi.gateway.rest.grpc.proto.AdminProto;
import io.kintsugi.gateway.rest.grpc.proto.ReflectionProto;
import io.vertx.core.Future;
import io.vertx.core.MultiMap;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import io.vertx.core.net.SocketAddress;
import io.vertx.grpc.client.GrpcClient;
import io.vertx.grpc.client.GrpcClientRequest;
import io.vertx.grpc.client.GrpcClientResponse;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.ServiceName;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Calls gRPC methods by name, with messages in protobuf's JSON form.
public final class GrpcTestClient {
  public record Outcome(GrpcStatus status, @Nullable String message, MultiMap trailers) {}

  /// A call in progress.
  public record Call(
      List<JsonObject> messages,
      Future<Outcome> outcome,
      Future<GrpcClientRequest<Buffer, Buffer>> request) {
    public GrpcStatus status() {
      return outcome.await().status();
    }

    /// Waits for the call to succeed and returns its last message.
    public JsonObject result() {
      if (status() != GrpcStatus.OK) {
        throw new AssertionError(outcome.result());
      }
      return messages.getLast();
    }
  }

  private final Vertx vertx;
  private final GrpcClient client;
  private final SocketAddress server;

  public GrpcTestClient(Vertx vertx, int port) {
    this.vertx = vertx;
    client = GrpcClient.client(vertx);
    server = SocketAddress.inetSocketAddress(port, "127.0.0.1");
  }

  static MethodDescriptor method(String name) {
    return Stream.of(AdminProto.getDescriptor(), ReflectionProto.getDescriptor())
        .flatMap(file -> file.getServices().stream())
        .flatMap(service -> service.getMethods().stream())
        .filter(method -> method.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }

  public Call call(String name, String json, Map<String, String> headers) {
    var message = DynamicMessage.newBuilder(method(name).getInputType());
    try {
      JsonFormat.parser().merge(json, message);
    } catch (InvalidProtocolBufferException e) {
      throw new AssertionError(e);
    }
    return call(name, message.build().toByteArray(), headers);
  }

  Call call(String name, byte[] message, Map<String, String> headers) {
    var method = method(name);
    var messages = new CopyOnWriteArrayList<JsonObject>();
    Promise<Outcome> outcome = Promise.promise();
    Promise<GrpcClientRequest<Buffer, Buffer>> opened = Promise.promise();
    vertx.runOnContext(_ ->
        client
            .request(server)
            .onComplete(opened)
            .compose(request -> {
              request
                  .serviceName(ServiceName.create(method.getService().getFullName()))
                  .methodName(name);
              request.headers().addAll(headers);
              request.encoding(headers.getOrDefault("grpc-encoding", "identity"));
              request
                  .response()
                  .onSuccess(response -> collect(method, response, messages, outcome));
              request.end(Buffer.buffer(message));
              return request.response();
            })
            .onFailure(outcome::tryFail));
    return new Call(messages, outcome.future(), opened.future());
  }

  private static void collect(
      MethodDescriptor method,
      GrpcClientResponse<Buffer, Buffer> response,
      List<JsonObject> messages,
      Promise<Outcome> outcome) {
    response.handler(bytes -> messages.add(decode(method, bytes)));
    response
        .end()
        .onComplete(_ -> {
          // A call that fails at once has its trailers in the headers.
          var trailers = MultiMap.caseInsensitiveMultiMap().addAll(response.headers());
          if (response.trailers() != null) {
            trailers.addAll(response.trailers());
          }
          outcome.tryComplete(new Outcome(response.status(), response.statusMessage(), trailers));
        });
  }

  private static JsonObject decode(MethodDescriptor method, Buffer bytes) {
    try {
      Message message = DynamicMessage.parseFrom(method.getOutputType(), bytes.getBytes());
      return new JsonObject(JsonFormat.printer().preservingProtoFieldNames().print(message));
    } catch (InvalidProtocolBufferException e) {
      throw new AssertionError(e);
    }
  }
}
