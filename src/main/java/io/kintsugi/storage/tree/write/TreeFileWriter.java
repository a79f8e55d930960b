package io.kintsugi.storage.tree.write;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.ExpectedFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.tree.TreeWriteContract.UpdateEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.lookup.OriginRejections;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes a file to a tree: to every source that already has the key, and to further origins until
/// the replication factor is met.
///
/// All replicas are staged and flushed first. A write intent is then recorded in the catalog, and
/// the replicas are published. Once one is published, the intent hides all old replicas, so after a
/// crash readers see either the old or the new content and never alternate between them.
///
/// An upload that gets no memory waits in a spool until it is complete, and opens no file on an
/// origin before that.
public final class TreeFileWriter {
  private static final Logger LOG = LoggerFactory.getLogger(TreeFileWriter.class);

  private static final int SERVER_ERROR_STATUS = 500;

  private final LeaseTerm env;
  private final TreeRegistry registry;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final WriteIntentClient intents;
  private final KeyedSerialExecutor keyQueue;
  private final CounterBatcher<Long> metrics;
  private final TransferMemoryLimiter memoryLimiter;
  private final UploadReceiver.Staging staging;

  /// Uploads whose caller is still waiting. An abandoned upload must not be published.
  private final Set<StreamOffer> activeBodies = new HashSet<>();

  public TreeFileWriter(
      LeaseTerm env,
      TreeRegistry registry,
      FileOriginStateCache origins,
      FileLocator locator,
      WriteIntentClient intents,
      KeyedSerialExecutor keyQueue,
      CounterBatcher<Long> metrics,
      TransferMemoryLimiter memoryLimiter,
      UploadReceiver.Staging staging) {
    this.env = env;
    this.registry = registry;
    this.origins = origins;
    this.locator = locator;
    this.intents = intents;
    this.keyQueue = keyQueue;
    this.metrics = metrics;
    this.memoryLimiter = memoryLimiter;
    this.staging = staging;
    env.bus()
        .subscribe(
            ObjectContract.PUT_ABANDONED, abandoned -> activeBodies.remove(abandoned.body()));
  }

  public Future<StoredEntry> put(Tree tree, PutEntry request) {
    TreeWritePreconditions.requireWritable(tree);
    TreeWritePreconditions.requireValidKey(request.key());
    PathExclusions.requireIncluded(tree, request.key());
    activeBodies.add(request.body());
    int replicas = tree.replicationFactor();
    var guard = new TreeStallGuard(env, origins, tree, replicas);
    var stager = selectTargets(tree, request, guard);
    var writer =
        new FanOutWriter(
            env, guard, request.sizeBytes(), () -> stager.compose(Stager::stage), replicas);
    var memory =
        new WriteMemory(
            memoryLimiter,
            FanOutWriter.memoryBytes(request.sizeBytes(), replicas),
            request.caller());
    var receiver = new UploadReceiver(env, staging, request.body(), writer, memory);
    return receiver
        .runAfter(stager)
        .compose(_ -> writer.finish(request.contentMd5()))
        .onFailure(cause -> writer.abort(KintsugiException.from(cause)))
        .andThen(_ -> memory.close())
        .compose(upload ->
            keyQueue.submit(
                tree.name() + "/" + request.key(),
                () -> new Publisher(tree, request, guard, upload, receiver.trailer()).publish()))
        .onComplete(_ -> activeBodies.remove(request.body()))
        .onSuccess(_ -> metrics.add("writes_total", 1L))
        .onSuccess(_ -> metrics.add("written_bytes_total", request.sizeBytes()))
        .onFailure(cause -> {
          if (KintsugiException.from(cause).code().status() >= SERVER_ERROR_STATUS) {
            metrics.add("writes_failed_total", 1L);
          }
        });
  }

  /// Refuses a write that cannot succeed before its body is read.
  private Future<Stager> selectTargets(Tree tree, PutEntry request, TreeStallGuard guard) {
    // A lookup cannot change the choice of an only source, and a small body costs little if the
    // lookup before publishing refuses it. Only a lookup finds a server's lost disks.
    boolean skipsLookup =
        tree.sources().size() == 1
            && request.condition().equals(WritePrecondition.NONE)
            && request.sizeBytes() <= OriginFileWriteContract.WINDOW_BYTES
            && !origins.isRemote(tree.sources().getFirst().originId())
            && origins.unreachableReason(tree.sources().getFirst().originId()) == null;
    var lookup =
        skipsLookup
            ? Future.succeededFuture(
                new FileLocator.ReplicaSet(List.of(), Map.of(), null, List.of()))
            : locator.findReplicas(tree, request.key(), guard::await);
    return lookup.compose(replicaSet -> {
      TreeWritePreconditions.requireCondition(request.condition(), tree, request.key(), replicaSet);
      return CounterpartAttributes.load(
              env,
              tree,
              request.key(),
              replicaSet.replicas().stream().map(FileReplica::source).toList(),
              replicaSet.unreachable())
          .compose(counterpart -> withOriginal(counterpart, request))
          .map(counterpart -> new Stager(tree, request, guard, replicaSet, counterpart));
    });
  }

  private Future<PathAttributes> withOriginal(PathAttributes counterpart, PutEntry request) {
    var original = request.original();
    return original == null
        ? Future.succeededFuture(counterpart)
        : CounterpartAttributes.loadOriginal(env, registry, locator, original)
            .map(found -> new PathAttributes(counterpart.levels(), found.levels()));
  }

  public Future<Entry> update(Tree tree, UpdateEntry request) {
    TreeWritePreconditions.requireWritable(tree);
    var key = request.key();
    TreeWritePreconditions.requireValidKey(key);
    PathExclusions.requireIncluded(tree, key);
    return keyQueue.submit(
        tree.name() + "/" + key,
        () ->
            locator
                .findReplicas(tree, key)
                .compose(replicaSet -> {
                  TreeWritePreconditions.requireCondition(
                      request.condition(), tree, key, replicaSet);
                  var intent = replicaSet.intent();
                  if (intent != null && intent.open()) {
                    throw KintsugiException.conflict(
                        "Another write to key " + key + " is in progress. Try again.",
                        FailureReason.KEY_BUSY);
                  }
                  var visible = FileLocator.visibleVersions(tree, replicaSet, replicaSet.overlay());
                  if (visible.versions().isEmpty()) {
                    throw FileLocator.notFoundOrUnavailable(tree, key, visible.unreachable());
                  }
                  var version = visible.versions().getFirst();
                  var object = version.toObject(key, request.info());
                  if (!object.info().etag().equals(request.etag())) {
                    throw KintsugiException.conflict(
                        "Key " + key + " was replaced during the copy. Try again.",
                        FailureReason.KEY_BUSY);
                  }
                  return intents
                      .saveObject(tree, key, object, BucketEventType.COPY)
                      .map(_ -> {
                        intents.publishChange(tree.name(), key, EntryChange.WRITTEN);
                        return version.withObjects(List.of(object)).toEntry(key, null);
                      });
                }));
  }

  /// Adds the checksum that the gateway verified and sent as the trailer of the body, if any.
  static ObjectInfo withChecksum(ObjectInfo info, @Nullable String trailer) {
    var checksum = BodyChecksum.checksumOf(BodyChecksum.decode(trailer));
    return checksum == null
        ? info
        : info.withHeaders(StoredHeaders.withChecksum(info.headers(), checksum));
  }

  static String formatReasons(Map<String, String> reasons) {
    var text = new StringJoiner("; ");
    reasons.forEach((origin, reason) -> text.add(origin + ": " + reason));
    return text.toString();
  }

  private static KintsugiException insufficientOrigins(
      Tree tree, int available, OriginRejections rejections) {
    return rejections.toFailure(
        tree,
        "Too few origins, nothing was written: %s requires %d replicas but %d origins are writable"
            .formatted(tree.name(), tree.replicationFactor(), available),
        tree.replicationFactor() - available);
  }

  /// Opens a staged replica on each target, substituting spare origins for those that fail.
  private final class Stager {
    private final Tree tree;
    private final PutEntry request;
    private final TreeStallGuard guard;
    private final List<Source> required = new ArrayList<>();
    private final Deque<Source> spare;
    private final PathAttributes counterpart;
    private final OriginRejections rejected = new OriginRejections();
    private final List<StagedReplica> stagedReplicas = new ArrayList<>();

    /// Throws if too few origins are writable.
    Stager(
        Tree tree,
        PutEntry request,
        TreeStallGuard guard,
        FileLocator.ReplicaSet replicaSet,
        PathAttributes counterpart) {
      this.guard = guard;
      this.counterpart = counterpart;
      this.tree = tree;
      this.request = request;
      Set<Source> sourcesWithKey =
          replicaSet.replicas().stream().map(FileReplica::source).collect(Collectors.toSet());
      var targets =
          WriteTargets.select(
              tree, origins::state, sourcesWithKey, replicaSet.unreachable(), request.sizeBytes());
      required.addAll(targets.required());
      spare = new ArrayDeque<>(targets.spare());
      targets
          .rejected()
          .forEach((id, reason) -> rejected.add(id, reason, targets.rejectionCode(id)));
      if (countOrigins(required) + spare.size() < tree.replicationFactor()) {
        throw insufficientOrigins(tree, countOrigins(required) + spare.size(), rejected);
      }
    }

    Future<List<StagedReplica>> stage() {
      return stageOn(required);
    }

    private static int countOrigins(List<Source> sources) {
      return (int) sources.stream().map(Source::originId).distinct().count();
    }

    private Future<List<StagedReplica>> stageOn(List<Source> sources) {
      var batch = new ArrayList<>(sources);
      int available = StagedReplica.countOrigins(stagedReplicas) + countOrigins(sources);
      while (available < tree.replicationFactor() && !spare.isEmpty()) {
        batch.add(spare.remove());
        available++;
      }
      if (batch.isEmpty()) {
        return finish();
      }
      var attempts = batch.stream().map(this::begin).toList();
      return Future.join(attempts)
          .transform(_ -> {
            KintsugiException fatal = null;
            for (int i = 0; i < attempts.size(); i++) {
              if (attempts.get(i).succeeded()) {
                stagedReplicas.add(attempts.get(i).result());
              } else {
                var failure = KintsugiException.from(attempts.get(i).cause());
                rejected.add(batch.get(i).originId(), failure);
                boolean invalidPath =
                    failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.INVALID_REQUEST);
                fatal = invalidPath ? failure : fatal;
              }
            }
            return fatal == null ? stageOn(List.of()) : abort(fatal);
          });
    }

    private Future<StagedReplica> begin(Source source) {
      var begun =
          StagedReplica.begin(env, source, request.key(), request.sizeBytes(), null, counterpart);
      return guard
          .await(source.originId(), begun, id -> !rejected.contains(id))
          .onFailure(cause -> begun.onSuccess(late -> late.discard(KintsugiException.from(cause))));
    }

    private Future<List<StagedReplica>> finish() {
      int available = StagedReplica.countOrigins(stagedReplicas);
      return available >= tree.replicationFactor()
          ? Future.succeededFuture(stagedReplicas)
          : abort(insufficientOrigins(tree, available, rejected));
    }

    private Future<List<StagedReplica>> abort(KintsugiException failure) {
      stagedReplicas.forEach(staged -> staged.discard(failure));
      return Future.failedFuture(failure);
    }
  }

  /// Records the write intent and publishes the sealed replicas.
  private final class Publisher {
    private final Tree tree;
    private final PutEntry request;
    private final TreeStallGuard guard;
    private final FanOutWriter.Result upload;
    private final List<StagedReplica> stagedReplicas;
    private final Map<StagedReplica, Fingerprint> publishedFingerprints = new LinkedHashMap<>();
    private final OriginRejections failed = new OriginRejections();
    private final ObjectInfo info;
    private boolean outcomeUnknown;

    Publisher(
        Tree tree,
        PutEntry request,
        TreeStallGuard guard,
        FanOutWriter.Result upload,
        @Nullable String trailer) {
      this.tree = tree;
      this.request = request;
      this.guard = guard;
      this.upload = upload;
      stagedReplicas = new ArrayList<>(upload.sealed());
      upload.failed().forEach((id, reason) -> failed.add(id, reason, FailureCode.UNAVAILABLE));
      var metadata = request.info();
      var etag = metadata == null || metadata.etag().isEmpty() ? upload.md5() : metadata.etag();
      info =
          withChecksum(
              FileContentVersion.withContent(
                  metadata, request.sizeBytes(), etag, env.clock().instant()),
              trailer);
    }

    Future<StoredEntry> publish() {
      CrashPoint.TREE_SEALED.hit();
      return locator
          .findReplicas(
              tree, request.key(), (id, lookup) -> guard.await(id, lookup, this::isStaged))
          .compose(replicaSet -> {
            if (!activeBodies.contains(request.body())) {
              throw KintsugiException.cancelled("The client abandoned the upload");
            }
            TreeWritePreconditions.requireCondition(
                request.condition(), tree, request.key(), replicaSet);
            dropUnreachable(replicaSet.unreachable());
            var targets =
                stagedReplicas.stream().map(StagedReplica::source).collect(Collectors.toSet());
            return quarantineConflicting(replicaSet, targets)
                .compose(_ -> intents.resolveLocations(tree, request.key(), replicaSet, targets))
                .compose(locations ->
                    intents.recordWrite(
                        tree,
                        request.key(),
                        upload.hash().sha256(),
                        info,
                        request.eventOrPut(),
                        locations))
                .compose(intent -> {
                  CrashPoint.TREE_WRITE_RECORDED.hit();
                  return publish(intent, replicaSet);
                });
          })
          .onFailure(cause ->
              stagedReplicas.forEach(staged -> staged.discard(KintsugiException.from(cause))));
    }

    private boolean isStaged(String originId) {
      return StagedReplica.includesOrigin(stagedReplicas, originId);
    }

    private Future<?> quarantineConflicting(
        FileLocator.ReplicaSet replicaSet, Set<Source> targets) {
      return Future.all(
          ConflictingReplicas.find(tree, replicaSet).stream()
              .filter(copy -> targets.contains(copy.source()))
              .map(copy -> SupersededFileHandler.quarantine(env, copy))
              .toList());
    }

    /// Drops origins that became unreachable after staging. Their current file is unknown, and the
    /// staged file predates the intent, so the two could not be distinguished later.
    private void dropUnreachable(Map<String, String> unreachable) {
      for (var staged : List.copyOf(stagedReplicas)) {
        var reason = unreachable.get(staged.originId());
        if (reason != null) {
          stagedReplicas.remove(staged);
          failed.add(staged.originId(), reason, FailureCode.UNAVAILABLE);
          staged.discard(KintsugiException.unavailable(reason));
        }
      }
      int available = StagedReplica.countOrigins(stagedReplicas);
      if (available < tree.replicationFactor()) {
        throw insufficientOrigins(tree, available, failed);
      }
    }

    private Future<StoredEntry> publish(WriteIntent intent, FileLocator.ReplicaSet replicaSet) {
      var attempts = new ArrayList<Future<Fingerprint>>();
      for (var staged : stagedReplicas) {
        attempts.add(
            guard
                .observe(staged.originId(), staged.publish(precondition(staged, replicaSet)))
                .onSuccess(fingerprint -> {
                  publishedFingerprints.put(staged, fingerprint);
                  CrashPoint.TREE_PUBLISHED.hit();
                })
                .onFailure(cause -> recordFailure(staged, KintsugiException.from(cause))));
      }
      return Future.join(attempts).transform(_ -> commitOrRollBack(intent, replicaSet));
    }

    /// An object store has no staged file that a later owner could take away, so only the file that
    /// was seen here may be replaced.
    private @Nullable ExpectedFile precondition(
        StagedReplica staged, FileLocator.ReplicaSet replicaSet) {
      var state = origins.state(staged.originId());
      if (!env.bus().isClustered() || state == null || state.kind() != OriginKind.S3) {
        return null;
      }
      return new ExpectedFile(
          replicaSet.replicas().stream()
              .filter(copy -> copy.source().equals(staged.source()))
              .map(FileReplica::fingerprint)
              .findFirst()
              .orElse(null));
    }

    private void recordFailure(StagedReplica staged, KintsugiException failure) {
      failed.add(staged.originId(), failure);
      outcomeUnknown |=
          !(failure.is(FailureCode.CONFLICT)
              || failure.is(FailureCode.NOT_FOUND)
              || OriginRefusal.clientCode(failure) != FailureCode.UNAVAILABLE);
    }

    private Future<StoredEntry> commitOrRollBack(
        WriteIntent intent, FileLocator.ReplicaSet replicaSet) {
      if (StagedReplica.countOrigins(publishedFingerprints.keySet()) >= tree.replicationFactor()) {
        return recordProgress(intent).map(_ -> buildResponse(replicaSet));
      }
      LOG.warn(
          "Too few replicas published: tree={} key={} published={} required={} errors={}",
          tree.name(),
          request.key(),
          publishedFingerprints.size(),
          tree.replicationFactor(),
          formatReasons(failed.reasons()));
      if (publishedFingerprints.isEmpty()) {
        return outcomeUnknown
            ? failUndecided("the outcome is not known yet and will be resolved in the background")
            : intents.undo(intent).transform(_ -> failWrite("nothing was written"));
      }
      return replicaSet.replicas().isEmpty() && !outcomeUnknown
          ? removePublished()
              .compose(_ -> intents.undo(intent))
              .transform(done ->
                  done.succeeded() ? failWrite("the write was rolled back") : rollForward(intent))
          : rollForward(intent);
    }

    /// Fails the request but keeps the new content, because the old one can no longer be restored.
    private Future<StoredEntry> rollForward(WriteIntent intent) {
      return recordProgress(intent)
          .transform(_ ->
              failUndecided(
                  "the new content was published on "
                      + publishedFingerprints.size()
                      + " origins and will replace the remaining old replicas"));
    }

    private Future<StoredEntry> failWrite(String outcome) {
      var message = "Too few origins stored " + request.key() + "; " + outcome;
      int missing =
          tree.replicationFactor() - StagedReplica.countOrigins(publishedFingerprints.keySet());
      return Future.failedFuture(failed.toFailure(tree, message, missing));
    }

    /// The write may still take effect, so the client must not take it for refused.
    private Future<StoredEntry> failUndecided(String outcome) {
      var message = "Too few origins stored " + request.key() + "; " + outcome;
      return Future.failedFuture(FileLocator.originsUnavailable(tree, message, failed.reasons()));
    }

    private Future<?> removePublished() {
      return Future.all(
          publishedFingerprints.entrySet().stream()
              .map(entry ->
                  env.bus()
                      .request(
                          OriginFileWriteContract.REMOVE_FILE.at(entry.getKey().originId()),
                          new RemoveFile(
                              entry.getKey().path(), entry.getValue(), false, env.epoch())))
              .toList());
    }

    private Future<?> recordProgress(WriteIntent intent) {
      var appliedPaths = new HashSet<String>();
      var written = new ArrayList<SaveFileRecord>();
      publishedFingerprints.forEach((staged, fingerprint) -> {
        appliedPaths.add(staged.originId() + "/" + staged.path());
        written.add(
            new SaveFileRecord(
                staged.originId(),
                staged.path(),
                fingerprint,
                upload.hash().sha256(),
                upload.hash().checksums()));
      });
      return intents.recordProgress(
          intent,
          TreeWritePreconditions.remainingLocations(intent.pendingReplicas(), appliedPaths),
          written,
          publishedFingerprints.values().stream().map(Fingerprint::modified).toList(),
          0);
    }

    private StoredEntry buildResponse(FileLocator.ReplicaSet replicaSet) {
      var replicas = new ArrayList<FileReplica>();
      publishedFingerprints.forEach((staged, fingerprint) -> {
        var record =
            new FileRecord(
                staged.originId(),
                staged.path(),
                fingerprint,
                upload.hash().sha256(),
                env.clock().instant(),
                null);
        int sourceIndex = tree.sources().indexOf(staged.source());
        replicas.add(
            new FileReplica(staged.source(), sourceIndex, staged.path(), fingerprint, record));
      });
      var object = new TreeObject(request.key(), info, upload.hash().sha256(), List.of(), false);
      var entry =
          FileContentVersion.of(replicas, tree.conflicts())
              .getFirst()
              .withObjects(List.of(object))
              .toEntry(request.key(), null);
      var missing = new LinkedHashMap<>(replicaSet.unreachable());
      missing.putAll(failed.reasons());
      intents.publishChange(tree.name(), request.key(), EntryChange.WRITTEN);
      boolean created = replicaSet.overlay().visible().isEmpty();
      return new StoredEntry(
          entry, replicas.size(), created, FileLocator.toUnreachableOrigins(missing));
    }
  }
}
