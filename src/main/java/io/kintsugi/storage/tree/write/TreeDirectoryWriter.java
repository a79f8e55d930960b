package io.kintsugi.storage.tree.write;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.CreateDirectory;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveDirectory;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.tree.lookup.DirectoryMarkers;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileLocator.DirectoryState;
import io.kintsugi.storage.tree.lookup.OriginRejections;
import io.kintsugi.storage.tree.lookup.SourceListEntry;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Creates and deletes [directory markers][DirectoryMarkers], and removes the directories that a
/// delete leaves empty, as a prefix disappears with its last key in S3.
///
/// A directory is changed before its marker is recorded or removed. After a crash in between, it
/// exists without the marker's metadata, or the record remains and has no effect. All changes of
/// one directory run in its key's queue, so that pruning cannot remove a new marker.
public final class TreeDirectoryWriter {
  private static final Logger LOG = LoggerFactory.getLogger(TreeDirectoryWriter.class);

  /// Appended to a directory's key to read the attributes of the directory as those of a parent.
  private static final String CHILD_NAME = "child";

  private final LeaseTerm env;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final WriteIntentClient intents;
  private final KeyedSerialExecutor keyQueue;

  public TreeDirectoryWriter(
      LeaseTerm env,
      FileOriginStateCache origins,
      FileLocator locator,
      WriteIntentClient intents,
      KeyedSerialExecutor keyQueue) {
    this.env = env;
    this.origins = origins;
    this.locator = locator;
    this.intents = intents;
    this.keyQueue = keyQueue;
  }

  public Future<StoredEntry> put(Tree tree, PutEntry request) {
    TreeWritePreconditions.requireWritable(tree);
    var key = request.key();
    PathExclusions.requireIncluded(tree, key);
    if (request.sizeBytes() != 0) {
      throw KintsugiException.invalid(
          "Key " + key + " ends in a slash and is a directory, which cannot have content",
          FailureReason.KEY);
    }
    // The body ends only after the gateway has validated the request.
    Promise<Void> validated = Promise.promise();
    var body = env.streams().accept(request.body(), StreamTransport.SHARD_WINDOW_BYTES);
    body.exceptionHandler(validated::tryFail);
    body.endHandler(_ -> validated.tryComplete());
    body.handler(_ ->
        validated.tryFail(KintsugiException.invalid("The body is longer than its declared size")));
    return validated
        .future()
        .compose(
            _ -> withDirectory(tree, key, state -> create(tree, request, body.trailer(), state)));
  }

  private <T> Future<T> withDirectory(
      Tree tree, String key, Function<DirectoryState, Future<T>> change) {
    return keyQueue.submit(
        tree.name() + "/" + key, () -> locator.findDirectory(tree, key).compose(change));
  }

  private Future<StoredEntry> create(
      Tree tree, PutEntry request, @Nullable String trailer, DirectoryState state) {
    var key = request.key();
    if (state.marker() == null
        && !state.unreachable().isEmpty()
        && !request.condition().equals(WritePrecondition.NONE)) {
      throw FileLocator.notFoundOrUnavailable(tree, key, state.unreachable());
    }
    TreeWritePreconditions.requireCondition(request.condition(), key, state.marker());
    var targets =
        WriteTargets.select(
            tree, origins::state, Set.copyOf(state.sources()), state.unreachable(), 0);
    var candidates = new ArrayDeque<>(targets.required());
    candidates.addAll(targets.spare());
    var rejected = new OriginRejections();
    targets.rejected().forEach((id, reason) -> rejected.add(id, reason, targets.rejectionCode(id)));
    var info =
        FileContentVersion.withContent(
            request.info(), 0, DirectoryMarkers.ETAG, env.clock().instant());
    var object =
        new TreeObject(key, TreeFileWriter.withChecksum(info, trailer), null, List.of(), false);
    var created = new ArrayList<SourceListEntry>();
    return CounterpartAttributes.load(
            env, tree, key + CHILD_NAME, state.sources(), state.unreachable())
        .compose(counterpart ->
            createOnEnoughOrigins(tree, key, counterpart, candidates, created, rejected))
        .compose(_ -> {
          CrashPoint.TREE_DIRECTORY_CREATED.hit();
          return intents.saveObject(tree, key, object, request.eventOrPut());
        })
        .map(_ -> {
          intents.publishChange(tree.name(), key, EntryChange.WRITTEN);
          var marker = Objects.requireNonNull(DirectoryMarkers.toEntry(created, List.of(object)));
          return new StoredEntry(
              marker,
              created.size(),
              state.marker() == null,
              FileLocator.toUnreachableOrigins(state.unreachable()));
        });
  }

  private Future<Void> createOnEnoughOrigins(
      Tree tree,
      String key,
      PathAttributes counterpart,
      Queue<Source> candidates,
      List<SourceListEntry> created,
      OriginRejections rejected) {
    int originCount =
        (int) created.stream().map(item -> item.source().originId()).distinct().count();
    if (originCount >= tree.replicationFactor()) {
      return Future.succeededFuture();
    }
    var source = candidates.poll();
    if (source == null) {
      return Future.failedFuture(
          rejected.toFailure(
              tree,
              "Too few origins created the directory " + key,
              tree.replicationFactor() - originCount));
    }
    var request = new CreateDirectory(toPath(source, key), source.path(), counterpart, env.epoch());
    var response =
        env.bus().request(OriginFileWriteContract.CREATE_DIRECTORY.at(source.originId()), request);
    return new TreeStallGuard(env, origins, tree, tree.replicationFactor())
        .await(source.originId(), response, id -> !rejected.contains(id))
        .transform(result -> {
          if (result.succeeded()) {
            created.add(new SourceListEntry(source, key, null, false, null));
          } else {
            var failure = KintsugiException.from(result.cause());
            if (failure.is(FailureReason.PARENT_IS_FILE)
                || failure.is(FailureCode.INVALID_REQUEST)) {
              throw failure;
            }
            rejected.add(source.originId(), failure);
          }
          return createOnEnoughOrigins(tree, key, counterpart, candidates, created, rejected);
        });
  }

  /// Deletes a marker and returns whether it existed. The directory stays while it has contents.
  /// Fails if a source is unreachable, because an empty directory on it would reappear as a marker.
  Future<Boolean> delete(Tree tree, DeleteEntry entry) {
    var key = entry.key();
    return withDirectory(
        tree,
        key,
        state -> {
          if (!state.unreachable().isEmpty()) {
            throw FileLocator.originsUnavailable(tree, "Cannot delete " + key, state.unreachable());
          }
          TreeWritePreconditions.requireCondition(entry.condition(), key, state.marker());
          return removeIfEmpty(key, state.sources(), false)
              .compose(removed ->
                  intents
                      .saveObject(
                          tree, key, null, state.marker() == null ? null : BucketEventType.DELETE)
                      .compose(_ -> pruneParents(tree, key, removed)))
              .map(_ -> {
                intents.publishChange(tree.name(), key, EntryChange.DELETED);
                return state.marker() != null;
              });
        });
  }

  /// Removes the empty parents of a deleted key, up to the first marker. Never fails.
  Future<Void> pruneParents(Tree tree, String key, List<Source> sources) {
    var parent = key.substring(0, key.lastIndexOf('/', key.length() - 2) + 1);
    if (parent.isEmpty() || sources.isEmpty()) {
      return Future.succeededFuture();
    }
    return keyQueue
        .submit(
            tree.name() + "/" + parent,
            () ->
                locator
                    .findObjects(tree, parent)
                    .compose(markers ->
                        markers.isEmpty()
                            ? removeIfEmpty(parent, sources, true)
                            : Future.succeededFuture(List.<Source>of())))
        .compose(removed -> pruneParents(tree, parent, removed))
        .onFailure(cause ->
            LOG.info(
                "Failed to remove empty directory: tree={} key={} error={}",
                tree.name(),
                parent,
                KintsugiException.from(cause).text()))
        .otherwiseEmpty();
  }

  /// Returns the sources that no longer have the directory.
  private Future<List<Source>> removeIfEmpty(String key, List<Source> sources, boolean pruning) {
    var removed = new ArrayList<Source>();
    var requests = new ArrayList<Future<?>>();
    for (var source : sources) {
      var request = new RemoveDirectory(toPath(source, key), pruning, env.epoch());
      requests.add(
          env.bus()
              .request(OriginFileWriteContract.REMOVE_DIRECTORY.at(source.originId()), request)
              .map(result -> result.absent() && removed.add(source)));
    }
    return Future.join(requests).map(removed);
  }

  private static String toPath(Source source, String key) {
    return TreePathMapper.toPath(source, key.substring(0, key.length() - 1));
  }
}
