package io.kintsugi.origin;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.file.FileHasher;
import io.kintsugi.origin.file.FileLister;
import io.kintsugi.origin.file.FileRangeReader;
import io.kintsugi.origin.file.FileWriteHandler;
import io.kintsugi.origin.runtime.FileOrigin;
import io.kintsugi.origin.runtime.OriginContext;
import io.kintsugi.origin.runtime.TempFileSweeper;
import io.kintsugi.origin.sync.FileSyncRequestHandler;
import io.vertx.core.Future;
import java.util.function.Consumer;

/// The verticle for one file origin. Handles file read, write and sync requests addressed to its
/// id.
final class FileOriginHost extends AbstractOriginHost<FileOrigin> {
  private final Consumer<OriginState> listener;

  FileOriginHost(
      OriginConfig settings,
      OriginConfig.Member member,
      StorageDriver driver,
      Consumer<OriginState> listener) {
    super(settings, member, driver);
    this.listener = listener;
  }

  @Override
  FileOrigin make(OriginContext means) {
    return new FileOrigin(means, listener);
  }

  @Override
  Future<?> serve(OriginContext means, FileOrigin place) {
    var bus = means.env().bus();
    var id = place.id();
    var listing = new FileLister(place);
    bus.handle(OriginFileReadContract.LIST_FILES.at(id), listing::list);
    bus.handle(OriginFileReadContract.FIND_FILE.at(id), listing::find);
    bus.handle(
        OriginFileReadContract.READ_FILE.at(id),
        request -> tally().read(request.lengthBytes(), FileRangeReader.start(place, request)));
    bus.handle(
        OriginFileReadContract.HASH_FILE.at(id),
        request -> tally().read(request.stamp().sizeBytes(), FileHasher.start(place, request)));
    new FileWriteHandler(place, tally()).answer(id);
    new FileSyncRequestHandler(place).open();
    TempFileSweeper.ofFiles(place.env(), place, means.threads()).start();
    return bus.registered().compose(_ -> place.check());
  }
}
