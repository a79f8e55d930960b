package io.kintsugi.storage.origin;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.MountPoints;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.file.FileHasher;
import io.kintsugi.storage.origin.file.FileLister;
import io.kintsugi.storage.origin.file.FileRangeReader;
import io.kintsugi.storage.origin.file.FileWriteHandler;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.sync.FileSyncRequestHandler;
import io.vertx.core.Future;
import java.util.function.Consumer;

/// The verticle for one file origin. Handles file read, write and sync requests addressed to its
/// id.
final class FileOriginHost extends AbstractOriginHost<FileOrigin> {
  private final Consumer<OriginState> listener;

  FileOriginHost(
      OriginConfig.LiveConfig liveConfig, StorageDriver driver, Consumer<OriginState> listener) {
    super(liveConfig, driver);
    this.listener = listener;
  }

  @Override
  FileOrigin createOrigin(OriginConfig config, StorageDriver driver) {
    return new FileOrigin(context, createEnvironment(), config, liveConfig(), driver, listener);
  }

  @Override
  Future<?> startOrigin(FileOrigin origin) {
    var bus = origin.env().bus();
    var id = origin.id();
    var lister = new FileLister(origin);
    bus.handle(OriginFileReadContract.LIST_FILES.at(id), lister::list);
    bus.handle(
        OriginFileReadContract.FIND_FILE.at(id),
        request ->
            lister
                .find(request)
                .onSuccess(found -> {
                  if (found.content() != null) {
                    ioStats().recordRead(found.content().sizeBytes());
                  }
                }));
    bus.handle(
        OriginFileReadContract.LIST_MISSING_MOUNTS.at(id),
        _ -> origin.mounts().findMissing().map(MountPoints::new));
    bus.handle(OriginFileReadContract.GET_PATH_ATTRIBUTES.at(id), lister::getAttributes);
    bus.handle(
        OriginFileReadContract.READ_FILE.at(id),
        request ->
            ioStats().trackRead(request.lengthBytes(), FileRangeReader.start(origin, request)));
    bus.handle(
        OriginFileReadContract.HASH_FILE.at(id),
        request ->
            ioStats()
                .trackRead(request.fingerprint().sizeBytes(), FileHasher.start(origin, request)));
    new FileWriteHandler(origin, ioStats()).registerHandlers(id);
    new FileSyncRequestHandler(origin).registerHandlers();
    bus.subscribe(
        CatalogJournalContract.FENCE_CHANGED,
        fence -> {
          if (fence.isUnfenced()) {
            origin.reloadRoot();
          }
        });
    TempFileSweeper.forFileOrigin(origin).start();
    return bus.registered().compose(_ -> origin.check());
  }
}
