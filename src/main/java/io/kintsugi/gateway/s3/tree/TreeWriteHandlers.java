package io.kintsugi.gateway.s3.tree;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.CopiedEntry;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.gateway.s3.handler.DeleteHandlers;
import io.kintsugi.gateway.s3.handler.PutHandlers;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.DeleteRequest;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.RejectedEntry;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles puts and deletes in trees.
public final class TreeWriteHandlers {

  private final RuntimeEnvironment env;
  private final PutHandlers putHandlers;

  public TreeWriteHandlers(RuntimeEnvironment env, PutHandlers putHandlers) {
    this.env = env;
    this.putHandlers = putHandlers;
  }

  Future<Void> put(S3RequestContext context, S3Operation.PutObject put) {
    var head = context.head();
    long size = context.payloadBytes();
    var info = ObjectHeaders.parseInfo(head, size, env.clock().instant());
    return putHandlers
        .store(
            context,
            size,
            (sink, contentMd5) ->
                send(
                        context,
                        sink,
                        put.bucket(),
                        put.key(),
                        info,
                        ReadPreconditions.parseWriteCondition(head),
                        null,
                        contentMd5)
                    .map(stored -> stored.entry().etag()))
        .mapEmpty();
  }

  Future<StoredEntry> send(
      S3RequestContext context,
      ByteStreamSink sink,
      String bucket,
      String key,
      ObjectInfo info,
      WritePrecondition condition,
      @Nullable CopiedEntry original,
      @Nullable String contentMd5) {
    return env.bus()
        .requestWithBody(
            sink,
            TreeWriteContract.PUT_ENTRY,
            new PutEntry(
                bucket,
                key,
                info.sizeBytes(),
                condition,
                info,
                sink.offer(),
                context.caller(),
                context.creationEvent(),
                original,
                contentMd5));
  }

  Future<Void> delete(S3RequestContext context, S3Operation.DeleteObject delete) {
    TreeObjectSource.requireNoVersion(delete.versionId());
    var condition = DeletePreconditions.parse(context.head());
    return delete(delete.bucket(), List.of(new DeleteEntry(delete.key(), condition)))
        .compose(deleted -> {
          for (var outcome : deleted.entries()) {
            if (outcome.errorCode() != null) {
              return Future.failedFuture(toError(outcome, outcome.errorCode()));
            }
          }
          context.exchange().addResponseHeader(PutHandlers.VERSION_ID_HEADER, delete.versionId());
          context.exchange().respond(204);
          return Future.succeededFuture();
        });
  }

  Future<Void> deleteMany(S3RequestContext context, String bucket) {
    return DeleteHandlers.readDeleteRequest(env, context)
        .map(TreeWriteHandlers::rejectVersions)
        .compose(document -> {
          var entries = new LinkedHashMap<String, DeleteEntry>();
          var versionIds = new HashMap<String, @Nullable String>();
          for (var key : document.keys()) {
            versionIds.putIfAbsent(key.key(), key.versionId());
            entries.putIfAbsent(key.key(), new DeleteEntry(key.key(), key.condition()));
          }
          return delete(bucket, List.copyOf(entries.values()))
              .onSuccess(deleted -> respond(context.exchange(), document, deleted, versionIds));
        })
        .mapEmpty();
  }

  private static DeleteRequest rejectVersions(DeleteRequest document) {
    var keys = new ArrayList<DeleteKey>();
    var rejected = new ArrayList<>(document.rejected());
    for (var key : document.keys()) {
      try {
        TreeObjectSource.requireNoVersion(key.versionId());
        keys.add(key);
      } catch (S3GatewayException e) {
        rejected.add(new RejectedEntry(key.key(), key.versionId(), e));
      }
    }
    return new DeleteRequest(keys, document.quiet(), rejected);
  }

  private Future<DeletedEntries> delete(String bucket, List<DeleteEntry> entries) {
    return env.bus().request(TreeWriteContract.DELETE_ENTRIES, new DeleteEntries(bucket, entries));
  }

  private static void respond(
      S3Exchange exchange,
      DeleteRequest document,
      DeletedEntries deleted,
      Map<String, @Nullable String> versionIds) {
    var xml = XmlWriter.document("DeleteResult");
    for (var outcome : deleted.entries()) {
      var code = outcome.errorCode();
      var versionId = versionIds.get(outcome.key());
      if (code != null) {
        var failed = new RejectedEntry(outcome.key(), versionId, toError(outcome, code));
        DeleteHandlers.addError(exchange, xml, failed);
      } else if (!document.quiet()) {
        xml.open("Deleted").put("Key", outcome.key()).put("VersionId", versionId).close();
      }
    }
    document.rejected().forEach(entry -> DeleteHandlers.addError(exchange, xml, entry));
    exchange.respond(200, xml);
  }

  private static S3GatewayException toError(DeletedEntry outcome, String code) {
    var text =
        outcome.errorMessage() == null ? "The file was not deleted." : outcome.errorMessage();
    return S3GatewayException.from(
        KintsugiException.of(FailureCode.valueOf(code), text, outcome.errorReason()));
  }
}
