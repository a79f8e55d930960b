package io.kintsugi.storage.object;

import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.contract.object.ObjectContract.PutPart;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.storage.object.write.ObjectDataWriter;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Stores objects and parts from streamed request bodies.
final class PutObjectHandler {
  private final RuntimeEnvironment env;
  private final WriteJobFactory jobFactory;
  private final WritePipeline writePipeline;
  private final UploadReceiver.Staging staging;

  /// The bodies whose callers still wait for a response.
  private final Set<StreamOffer> activeBodies = new HashSet<>();

  PutObjectHandler(
      RuntimeEnvironment env,
      WriteJobFactory jobFactory,
      WritePipeline writePipeline,
      UploadReceiver.Staging staging) {
    this.staging = staging;
    this.env = env;
    this.jobFactory = jobFactory;
    this.writePipeline = writePipeline;
    env.bus()
        .subscribe(
            ObjectContract.PUT_ABANDONED, abandoned -> activeBodies.remove(abandoned.body()));
  }

  Future<ObjectStored> putObject(PutObject request) {
    var info =
        new ObjectInfo(
            request.sizeBytes(),
            "",
            request.contentType(),
            request.headers(),
            request.metadata(),
            Instant.EPOCH,
            request.attributes());
    var body = new StreamedBody(request.body(), request.caller(), request.contentMd5());
    activeBodies.add(request.body());
    return jobFactory
        .forObject(request.bucket(), request.key(), request.sizeBytes(), info, request.encryption())
        .compose(job -> writePipeline.writeObject(job, body, request.condition(), request.event()))
        .onComplete(_ -> activeBodies.remove(request.body()));
  }

  Future<PartStored> putPart(PutPart request) {
    var body = new StreamedBody(request.body(), request.caller(), request.contentMd5());
    activeBodies.add(request.body());
    return jobFactory
        .forPart(
            request.bucket(),
            request.key(),
            request.uploadId(),
            request.number(),
            request.sizeBytes(),
            request.customerKey())
        .compose(job -> writePipeline.writePart(job, body))
        .onComplete(_ -> activeBodies.remove(request.body()));
  }

  private final class StreamedBody implements WritePipeline.Body {
    private final StreamOffer offer;
    private final @Nullable String caller;
    private final @Nullable String contentMd5;
    private @Nullable String trailer;

    StreamedBody(StreamOffer offer, @Nullable String caller, @Nullable String contentMd5) {
      this.contentMd5 = contentMd5;
      this.offer = offer;
      this.caller = caller;
    }

    @Override
    public @Nullable String caller() {
      return caller;
    }

    @Override
    public @Nullable String expectedMd5() {
      return contentMd5;
    }

    @Override
    public boolean isCallerWaiting() {
      return activeBodies.contains(offer);
    }

    @Override
    public @Nullable BodyChecksum checksum() {
      return BodyChecksum.decode(trailer);
    }

    @Override
    public Future<Void> writeTo(ObjectDataWriter writer, WriteMemory memory) {
      var receiver = new UploadReceiver(env, staging, offer, writer, memory);
      return receiver.run().onSuccess(_ -> trailer = receiver.trailer());
    }
  }
}
