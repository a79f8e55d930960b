package io.kintsugi.s3.federation;

import io.kintsugi.contract.TreeWriteContract;
import io.kintsugi.contract.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.TreeWriteContract.DeletedEntries;
import io.kintsugi.contract.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.TreeWriteContract.PutEntry;
import io.kintsugi.contract.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.s3.handler.DeleteHandlers;
import io.kintsugi.s3.handler.PutHandlers;
import io.kintsugi.s3.http.BufferedRequestBody;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.XmlRequestParser;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Handles puts and deletes in federated buckets. Files cannot store a content type or user
/// metadata; a response header reports discarded metadata.
public final class TreeWriteHandlers {
  private static final int DOCUMENT_BYTES_MAX = 4 * 1024 * 1024;

  private final RuntimeEnvironment env;
  private final PutHandlers stores;

  public TreeWriteHandlers(RuntimeEnvironment env, PutHandlers stores) {
    this.env = env;
    this.stores = stores;
  }

  Future<Void> put(S3RequestContext requested, S3Operation.PutObject put) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    long size = requested.payloadBytes();
    tellUnkept(requested);
    return stores
        .store(
            requested,
            size,
            sink ->
                send(sink, put.bucket(), put.key(), size, ReadPreconditions.ofTarget(head))
                    .map(stored -> stored.entry().etag()))
        .mapEmpty();
  }

  static void tellUnkept(S3RequestContext requested) {
    boolean metadata =
        requested.head().headers().keySet().stream().anyMatch(n -> n.startsWith("x-amz-meta-"));
    requested.exchange().announce("x-kintsugi-not-kept", metadata ? "metadata" : null);
  }

  Future<StoredEntry> send(
      ByteStreamSink sink, String bucket, String key, long sizeBytes, WritePrecondition condition) {
    return env.bus()
        .requestWithBody(
            sink,
            TreeWriteContract.PUT_ENTRY,
            new PutEntry(bucket, key, sizeBytes, condition, sink.offer()));
  }

  Future<Void> delete(S3RequestContext requested, S3Operation.DeleteObject delete) {
    TreeObjectSource.requireNoVersion(delete.versionId());
    var condition = DeleteHandlers.condition(requested.head());
    return delete(delete.bucket(), List.of(new DeleteEntry(delete.key(), condition)))
        .compose(deleted -> {
          for (var outcome : deleted.entries()) {
            if (outcome.failedCode() != null) {
              return Future.failedFuture(error(outcome, outcome.failedCode()));
            }
          }
          requested.exchange().answer(204);
          return Future.succeededFuture();
        });
  }

  Future<Void> deleteMany(S3RequestContext requested, String bucket) {
    if (!requested.isProtected()) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST, "Missing required header for this request: Content-MD5");
    }
    return BufferedRequestBody.read(env, requested, DOCUMENT_BYTES_MAX, true)
        .map(XmlRequestParser::delete)
        .compose(document -> {
          var entries = new LinkedHashMap<String, DeleteEntry>();
          for (var key : document.keys()) {
            TreeObjectSource.requireNoVersion(key.versionId());
            entries.putIfAbsent(key.key(), new DeleteEntry(key.key(), key.condition()));
          }
          return delete(bucket, List.copyOf(entries.values()))
              .onSuccess(
                  deleted -> requested.exchange().answer(200, result(deleted, document.quiet())));
        })
        .mapEmpty();
  }

  private Future<DeletedEntries> delete(String bucket, List<DeleteEntry> entries) {
    return env.bus().request(TreeWriteContract.DELETE_ENTRIES, new DeleteEntries(bucket, entries));
  }

  private static XmlWriter result(DeletedEntries deleted, boolean quiet) {
    var xml = XmlWriter.document("DeleteResult");
    for (var outcome : deleted.entries()) {
      var code = outcome.failedCode();
      if (code != null) {
        var error = error(outcome, code);
        xml.open("Error")
            .put("Key", outcome.key())
            .put("Code", error.code().word())
            .put("Message", error.text())
            .close();
      } else if (!quiet) {
        xml.open("Deleted").put("Key", outcome.key()).close();
      }
    }
    return xml;
  }

  private static S3GatewayException error(DeletedEntry outcome, String code) {
    var text = outcome.failedText() == null ? "The file was not deleted." : outcome.failedText();
    var what = outcome.failedWhat();
    return S3GatewayException.from(
        new KintsugiException(
            FailureCode.valueOf(code), text, what == null ? Map.of() : Map.of("what", what)));
  }
}
