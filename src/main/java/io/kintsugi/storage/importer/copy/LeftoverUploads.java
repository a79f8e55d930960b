package io.kintsugi.storage.importer.copy;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.concurrent.atomic.AtomicReference;

/// Frees the parts that interrupted transfers have left.
public final class LeftoverUploads {
  private LeftoverUploads() {}

  /// Aborts the imported uploads among those that `list` returns for a bucket.
  public static Future<Void> abort(
      RuntimeEnvironment env, String bucket, RpcMethod<ListUploads, UploadPage> list) {
    var next = new AtomicReference<>(new ListUploads(bucket, "", null, null, 1_000));
    return SequentialFutures.repeat(() ->
        env.bus()
            .request(list, requireNonNull(next.get()))
            .compose(page -> {
              if (page.truncated()) {
                var last = page.uploads().getLast();
                next.set(new ListUploads(bucket, "", last.key(), last.uploadId(), 1_000));
              }
              var own =
                  page.uploads().stream()
                      .filter(upload -> ImportAttributes.isImported(upload.info().attributes()))
                      .toList();
              return SequentialFutures.forEach(
                      own,
                      upload ->
                          env.bus()
                              .request(
                                  CatalogMultipartContract.ABORT_UPLOAD,
                                  new AbortUpload(bucket, upload.key(), upload.uploadId())))
                  .map(page.truncated());
            }));
  }
}
