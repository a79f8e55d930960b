package io.kintsugi.gateway.rest.grpc;

import com.google.protobuf.Descriptors.FileDescriptor;
import io.kintsugi.gateway.rest.grpc.proto.ReflectionProto.ServerReflectionRequest;
import io.kintsugi.gateway.rest.grpc.proto.ReflectionProto.ServerReflectionResponse;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import io.vertx.grpc.server.GrpcServer;
import io.vertx.grpc.server.GrpcServerRequest;
import java.util.List;
import java.util.stream.Stream;

/// Describes the services of one proto file to clients such as grpcurl.
final class GrpcReflectionHandler {
  private final FileDescriptor file;

  /// The file, followed by its imports, which import nothing themselves.
  private final List<FileDescriptor> files;

  GrpcReflectionHandler(FileDescriptor file) {
    this.file = file;
    files = Stream.concat(Stream.of(file), file.getDependencies().stream()).toList();
  }

  /// Registers both versions of the protocol, which have the same messages.
  void register(GrpcServer server, GrpcCallDispatcher dispatcher) {
    for (var version : List.of("v1", "v1alpha")) {
      ServiceMethod<ServerReflectionRequest, ServerReflectionResponse> method =
          ServiceMethod.server(
              ServiceName.create("grpc.reflection." + version, "ServerReflection"),
              "ServerReflectionInfo",
              GrpcMessageEncoder.encoder(),
              GrpcMessageDecoder.decoder(ServerReflectionRequest.getDefaultInstance()));
      server.callHandler(method, call -> dispatcher.runAuthenticated(call, () -> handle(call)));
    }
  }

  private void handle(GrpcServerRequest<ServerReflectionRequest, ServerReflectionResponse> call) {
    var response = call.response();
    response.drainHandler(_ -> call.resume());
    call.invalidMessageHandler(_ -> response.cancel());
    // A malformed request cancels the call.
    call.endHandler(_ -> {
      if (!response.isCancelled()) {
        response.end();
      }
    });
    call.handler(request -> {
      if (response.isCancelled()) {
        return;
      }
      response.write(describe(request));
      if (response.writeQueueFull()) {
        call.pause();
      }
    });
  }

  private ServerReflectionResponse describe(ServerReflectionRequest request) {
    var response = ServerReflectionResponse.newBuilder().setOriginalRequest(request);
    if (request.hasListServices()) {
      var services = response.getListServicesResponseBuilder();
      file.getServices()
          .forEach(service -> services.addServiceBuilder().setName(service.getFullName()));
      return response.build();
    }
    var found = files.stream().filter(candidate -> matches(candidate, request)).findFirst();
    if (found.isEmpty()) {
      response
          .getErrorResponseBuilder()
          .setErrorCode(GrpcStatus.NOT_FOUND.code)
          .setErrorMessage("No such file or symbol");
      return response.build();
    }
    var descriptors = response.getFileDescriptorResponseBuilder();
    for (var each : found.get().equals(file) ? files : List.of(found.get())) {
      descriptors.addFileDescriptorProto(each.toProto().toByteString());
    }
    return response.build();
  }

  private static boolean matches(FileDescriptor candidate, ServerReflectionRequest request) {
    var prefix = candidate.getPackage() + ".";
    var symbol = request.getFileContainingSymbol();
    if (!symbol.startsWith(prefix)) {
      return candidate.getName().equals(request.getFileByFilename());
    }
    var topLevel = symbol.substring(prefix.length()).split("\\.", 2)[0];
    return candidate.findServiceByName(topLevel) != null
        || candidate.findMessageTypeByName(topLevel) != null
        || candidate.findEnumTypeByName(topLevel) != null;
  }
}
