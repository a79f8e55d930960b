package io.kintsugi.federation.write;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeWriteContract.PutEntry;
import io.kintsugi.contract.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.registry.FileOriginStateCache;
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
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes a file to a tree: to every source that already has the key, and to further origins until
/// the replication factor is met.
///
/// All replicas are staged and flushed first. A write intent is then recorded in the catalog, and
/// the replicas are published. Once one is published, the intent hides all old replicas, so after a
/// crash readers see either the old or the new content and never alternate between them.
public final class TreeFileWriter {
  private static final Logger LOG = LoggerFactory.getLogger(TreeFileWriter.class);

  private static final int OUR_FAULT = 500;

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final FileLocator finder;
  private final WriteIntentClient deeds;
  private final PerKeyTaskQueue turns;
  private final TreeWriteMetrics figures;

  /// Uploads whose caller is still waiting. An abandoned upload must not be published.
  private final Set<StreamOffer> awaited = new HashSet<>();

  public TreeFileWriter(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator finder,
      WriteIntentClient deeds,
      PerKeyTaskQueue turns,
      TreeWriteMetrics figures) {
    this.env = env;
    this.origins = origins;
    this.finder = finder;
    this.deeds = deeds;
    this.turns = turns;
    this.figures = figures;
    env.bus().subscribe(ObjectContract.PUT_FORSAKEN, forsaken -> awaited.remove(forsaken.body()));
  }

  public Future<StoredEntry> put(Tree tree, PutEntry request) {
    TreeWritePreconditions.requireWrites(tree);
    TreeWritePreconditions.requirePossible(request.key());
    var from = env.streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    from.pause();
    awaited.add(request.body());
    return finder
        .copies(tree, request.key())
        .compose(copies -> {
          TreeWritePreconditions.require(request.condition(), tree, request.key(), copies);
          return new Opening(tree, request, copies).open();
        })
        .compose(drafts ->
            new FanOutWriter(env, from, request.sizeBytes(), drafts, tree.replicationFactor())
                .run())
        .compose(filled ->
            turns.alone(
                tree.name(), request.key(), () -> new Publication(tree, request, filled).publish()))
        .onComplete(_ -> awaited.remove(request.body()))
        .onSuccess(_ -> figures.wrote(request.sizeBytes()))
        .onFailure(cause -> {
          var why = KintsugiException.from(cause);
          if (why.code().status() >= OUR_FAULT) {
            figures.failed();
          }
          from.cancel(why);
        });
  }

  static String said(Map<String, String> reasons) {
    var text = new StringJoiner("; ");
    reasons.forEach((origin, reason) -> text.add(origin + ": " + reason));
    return text.toString();
  }

  private static KintsugiException tooFew(Tree tree, int have, Map<String, String> reasons) {
    var details = new LinkedHashMap<>(reasons);
    details.put("what", "origins");
    details.put("bucket", tree.name());
    return new KintsugiException(
        FailureCode.UNAVAILABLE,
        "Too few origins, nothing was written: " + tree.name() + " requires " + tree.replicationFactor() + " replicas but " + have + " origins are writable; " + said(reasons),
        details);
  }

  /// Opens a staged replica on each target, substituting spare origins for those that fail.
  private final class Opening {
    private final Tree tree;
    private final PutEntry request;
    private final List<Source> first = new ArrayList<>();
    private final Deque<Source> spare;
    private final Map<String, String> refused;
    private final List<StagedReplica> drafts = new ArrayList<>();

    Opening(Tree tree, PutEntry request, FileLocator.Copies copies) {
      this.tree = tree;
      this.request = request;
      Set<Source> having =
          copies.seen().stream().map(FileReplica::source).collect(Collectors.toSet());
      var targets =
          WriteTargets.of(tree, origins::state, having, copies.silent(), request.sizeBytes());
      first.addAll(targets.must());
      spare = new ArrayDeque<>(targets.spare());
      refused = new TreeMap<>(targets.refused());
    }

    Future<List<StagedReplica>> open() {
      if (distinct(first) + spare.size() < tree.replicationFactor()) {
        return Future.failedFuture(tooFew(tree, distinct(first) + spare.size(), refused));
      }
      return more(first);
    }

    private static int distinct(List<Source> sources) {
      return (int) sources.stream().map(Source::originId).distinct().count();
    }

    private Future<List<StagedReplica>> more(List<Source> sources) {
      var now = new ArrayList<>(sources);
      int have = StagedReplica.origins(drafts) + distinct(sources);
      while (have < tree.replicationFactor() && !spare.isEmpty()) {
        now.add(spare.remove());
        have++;
      }
      if (now.isEmpty()) {
        return ended();
      }
      var begun =
          now.stream()
              .map(source ->
                  StagedReplica.begin(env, source, request.key(), request.sizeBytes(), null))
              .toList();
      return Future.join(begun)
          .transform(_ -> {
            KintsugiException taken = null;
            for (int i = 0; i < begun.size(); i++) {
              if (begun.get(i).succeeded()) {
                drafts.add(begun.get(i).result());
              } else {
                var why = KintsugiException.from(begun.get(i).cause());
                refused.put(now.get(i).originId(), why.text());
                boolean cannotBe =
                    why.is(FailureCode.CONFLICT) || why.is(FailureCode.INVALID_REQUEST);
                taken = cannotBe ? why : taken;
              }
            }
            return taken == null ? more(List.of()) : given(taken);
          });
    }

    private Future<List<StagedReplica>> ended() {
      int have = StagedReplica.origins(drafts);
      return have >= tree.replicationFactor()
          ? Future.succeededFuture(drafts)
          : given(tooFew(tree, have, refused));
    }

    private Future<List<StagedReplica>> given(KintsugiException why) {
      drafts.forEach(draft -> draft.discard(why));
      return Future.failedFuture(why);
    }
  }

  /// Records the write intent and publishes the sealed replicas.
  private final class Publication {
    private final Tree tree;
    private final PutEntry request;
    private final FanOutWriter.Filled filled;
    private final List<StagedReplica> drafts;
    private final Map<StagedReplica, FileStamp> stood = new LinkedHashMap<>();
    private final Map<String, String> failed;
    private boolean unsure;

    Publication(Tree tree, PutEntry request, FanOutWriter.Filled filled) {
      this.tree = tree;
      this.request = request;
      this.filled = filled;
      drafts = new ArrayList<>(filled.sealed());
      failed = new TreeMap<>(filled.failed());
    }

    Future<StoredEntry> publish() {
      CrashPoint.TREE_SEALED.pass();
      return finder
          .copies(tree, request.key())
          .compose(copies -> {
            if (!awaited.contains(request.body())) {
              throw KintsugiException.of(
                  FailureCode.CANCELLED, "The client abandoned the upload");
            }
            TreeWritePreconditions.require(request.condition(), tree, request.key(), copies);
            leaveOut(copies.silent());
            var targets = drafts.stream().map(StagedReplica::source).collect(Collectors.toSet());
            return kept(copies, targets)
                .compose(_ -> deeds.places(tree, request.key(), copies, targets))
                .compose(places ->
                    deeds.written(
                        tree, request.key(), filled.sha256(), request.sizeBytes(), places))
                .compose(deed -> {
                  CrashPoint.TREE_NOTED.pass();
                  return publish(deed, copies);
                });
          })
          .onFailure(
              cause -> drafts.forEach(draft -> draft.discard(KintsugiException.from(cause))));
    }

    private Future<?> kept(FileLocator.Copies copies, Set<Source> targets) {
      return Future.all(
          ConflictingReplicas.of(tree, copies).stream()
              .filter(copy -> targets.contains(copy.source()))
              .map(copy -> SupersededFileHandler.keep(env, copy))
              .toList());
    }

    /// Drops origins that became unreachable after staging. Their current file is unknown, and the
    /// staged file predates the intent, so the two could not be distinguished later.
    private void leaveOut(Map<String, String> silent) {
      for (var draft : List.copyOf(drafts)) {
        var why = silent.get(draft.originId());
        if (why != null) {
          drafts.remove(draft);
          failed.put(draft.originId(), why);
          draft.discard(KintsugiException.of(FailureCode.UNAVAILABLE, why));
        }
      }
      int have = StagedReplica.origins(drafts);
      if (have < tree.replicationFactor()) {
        throw tooFew(tree, have, failed);
      }
    }

    private Future<StoredEntry> publish(Deed deed, FileLocator.Copies copies) {
      var published = new ArrayList<Future<FileStamp>>();
      for (var draft : drafts) {
        published.add(
            draft
                .publish(null)
                .onSuccess(stamp -> {
                  stood.put(draft, stamp);
                  CrashPoint.TREE_PUBLISHED.pass();
                })
                .onFailure(cause -> note(draft, KintsugiException.from(cause))));
      }
      return Future.join(published).transform(_ -> decide(deed, copies));
    }

    private void note(StagedReplica draft, KintsugiException why) {
      failed.put(draft.originId(), why.text());
      unsure |=
          !(why.is(FailureCode.CONFLICT)
              || why.is(FailureCode.NOT_FOUND)
              || why.is(FailureCode.STORAGE_ERROR));
    }

    private Future<StoredEntry> decide(Deed deed, FileLocator.Copies copies) {
      if (StagedReplica.origins(stood.keySet()) >= tree.replicationFactor()) {
        return reached(deed).map(_ -> stored(copies));
      }
      LOG.warn(
          "Too few replicas published: tree={} key={} published={} required={} errors={}",
          tree.name(),
          request.key(),
          stood.size(),
          tree.replicationFactor(),
          said(failed));
      if (stood.isEmpty()) {
        return unsure
            ? refused("the outcome is not known yet and will be resolved in the background")
            : deeds.undo(deed).transform(_ -> refused("nothing was written"));
      }
      return copies.seen().isEmpty() && !unsure
          ? takenBack()
              .compose(_ -> deeds.undo(deed))
              .transform(done ->
                  done.succeeded() ? refused("the write was rolled back") : goesOn(deed))
          : goesOn(deed);
    }

    /// Fails the request but keeps the new content, because the old one can no longer be restored.
    private Future<StoredEntry> goesOn(Deed deed) {
      return reached(deed)
          .transform(_ ->
              refused(
                  "the new content was published on " + stood.size() + " origins and will replace the remaining old replicas"));
    }

    private Future<StoredEntry> refused(String outcome) {
      var details = new LinkedHashMap<>(failed);
      details.put("what", "origins");
      details.put("bucket", tree.name());
      return Future.failedFuture(
          new KintsugiException(
              FailureCode.UNAVAILABLE,
              "Too few origins stored " + request.key() + "; " + outcome + "; " + said(failed),
              details));
    }

    private Future<?> takenBack() {
      return Future.all(
          stood.entrySet().stream()
              .map(one ->
                  env.bus()
                      .request(
                          OriginFileWriteContract.REMOVE_FILE.at(one.getKey().originId()),
                          new RemoveFile(one.getKey().path(), one.getValue())))
              .toList());
    }

    private Future<?> reached(Deed deed) {
      var arrived = new HashSet<String>();
      var written = new ArrayList<SaveFileRecord>();
      stood.forEach((draft, stamp) -> {
        arrived.add(draft.originId() + "/" + draft.path());
        written.add(new SaveFileRecord(draft.originId(), draft.path(), stamp, filled.sha256()));
      });
      return deeds.reached(deed, TreeWritePreconditions.left(deed.places(), arrived), written, 0);
    }

    private StoredEntry stored(FileLocator.Copies copies) {
      var seen = new ArrayList<FileReplica>();
      stood.forEach((draft, stamp) -> {
        var record =
            new FileRecord(
                draft.originId(),
                draft.path(),
                stamp,
                filled.sha256(),
                env.clock().instant(),
                null);
        int order = tree.sources().indexOf(draft.source());
        seen.add(new FileReplica(draft.source(), order, draft.path(), stamp, record));
      });
      var entry =
          FileContentVersion.of(seen, tree.conflicts()).getFirst().entry(request.key(), null);
      var missing = new LinkedHashMap<>(copies.silent());
      missing.putAll(failed);
      deeds.tell(tree.name(), request.key(), Deed.WRITTEN);
      boolean created = copies.covering().shown().isEmpty();
      return new StoredEntry(entry, seen.size(), created, FileLocator.told(missing));
    }
  }
}
