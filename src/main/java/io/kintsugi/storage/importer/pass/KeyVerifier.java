package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceMetadata;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.List;

/// Follows the tags and locks of a key's versions, and reports every other difference.
///
/// A full verification reads each copy from its shards, and recomputes its ETag. The original is
/// downloaded only if its own ETag does not prove that the content is equal.
final class KeyVerifier {
  private final BucketContext bucket;
  private final PassContext pass;
  private final String key;
  private final KeyComparison comparison;

  KeyVerifier(
      PassContext pass,
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local) {
    this.bucket = bucket;
    this.key = key;
    this.pass = pass;
    comparison = KeyComparison.of(source, local, pass.sourceId());
  }

  Future<?> run() {
    if (!comparison.isInOrder()) {
      bucket.report(ImportIssueCode.DIFFERENT, key, null, "Its versions are in another order.");
    }
    if (!comparison.foreign().isEmpty() && !comparison.source().isEmpty()) {
      bucket.report(ImportIssueCode.DIFFERENT, key, null, "The key was written here.");
    }
    for (var version : comparison.obsolete()) {
      bucket.report(
          ImportIssueCode.DIFFERENT,
          key,
          version.importedId(),
          "The source has replaced or deleted it.");
    }
    return SequentialFutures.forEach(
        comparison.source(), version -> bucket.attempt(key, version.id(), () -> verify(version)));
  }

  private Future<?> verify(SourceVersion version) {
    var copy = comparison.copyOf(version);
    if (version.isMarker()) {
      return copy == null ? Future.failedFuture(missing()) : Future.succeededFuture();
    }
    var transfer = new VersionTransfer(bucket, version);
    return transfer
        .describe()
        .recover(cause ->
            // What could not be compared is not verified.
            Future.failedFuture(
                ImportFailures.issueOf(KintsugiException.from(cause)) == ImportIssueCode.CHANGED
                    ? different(KintsugiException.from(cause).text())
                    : cause))
        .compose(metadata -> {
          if (copy == null) {
            throw missing();
          }
          var head = new HeadObject(bucket.name(), key, copy.versionId());
          return updateAttributes(copy, metadata)
              .compose(_ -> pass.request(CatalogContract.HEAD_OBJECT, head))
              .compose(found -> {
                if (!metadata.describes(found.info())) {
                  throw different("Its content type, headers or metadata differ.");
                }
                return pass.kind() == ImportStep.VERIFY
                    ? new CopyVerifier(pass, bucket).compareContent(version, found)
                    : Future.succeededFuture();
              });
        });
  }

  private Future<?> updateAttributes(LocalVersion copy, SourceMetadata metadata) {
    var state = ImportAttributes.stateOf(metadata.attributes());
    if (copy.importedId() == null) {
      return state.equals(copy.state())
          ? Future.succeededFuture()
          : Future.failedFuture(different("It was written here, and its tags or lock differ."));
    }
    return new CopyVerifier(pass, bucket)
        .followAttributes(key, copy.versionId(), copy.importedState(), copy.state(), metadata);
  }

  private static KintsugiException missing() {
    return different("It is missing here.");
  }

  private static KintsugiException different(String message) {
    return ImportFailures.issue(ImportIssueCode.DIFFERENT, message);
  }
}
