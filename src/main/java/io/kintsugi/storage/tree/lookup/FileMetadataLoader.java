package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.maintenance.CorruptReplicaRegistry;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Joins files found on origins with the hashes and corruption flags recorded in the catalog.
public final class FileMetadataLoader {

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry corruptReplicas;

  public FileMetadataLoader(RuntimeEnvironment env, CorruptReplicaRegistry corruptReplicas) {
    this.env = env;
    this.corruptReplicas = corruptReplicas;
  }

  /// Returns the replicas of each group, preserving order. Fails while the catalog is unavailable,
  /// because a file whose hash is unknown would be served unverified.
  public Future<List<List<FileReplica>>> load(Tree tree, List<List<SourceListEntry>> groups) {
    var names = fileNames(groups);
    if (names.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(names))
        .map(found -> join(tree, groups, found.records()));
  }

  static List<FileName> fileNames(List<List<SourceListEntry>> groups) {
    var names = new ArrayList<FileName>();
    for (var group : groups) {
      group.forEach(item -> names.add(fileName(item)));
    }
    return names;
  }

  /// Like [#load], with records that the caller has read from the catalog.
  List<List<FileReplica>> join(
      Tree tree, List<List<SourceListEntry>> groups, List<FileRecord> found) {
    var records = new HashMap<FileName, FileRecord>();
    found.forEach(record -> records.put(new FileName(record.originId(), record.path()), record));
    var replicas = new ArrayList<List<FileReplica>>(groups.size());
    groups.forEach(group -> replicas.add(toReplicas(tree, group, records)));
    return replicas;
  }

  private static FileName fileName(SourceListEntry item) {
    return new FileName(item.source().originId(), TreePathMapper.toPath(item.source(), item.key()));
  }

  private List<FileReplica> toReplicas(
      Tree tree, List<SourceListEntry> group, Map<FileName, FileRecord> records) {
    boolean inArchive = !tree.writes() && !tree.effectiveMaintenance().healsCorruption();
    var replicas = new ArrayList<FileReplica>();
    for (var item : group) {
      var fingerprint = item.fingerprint();
      if (fingerprint != null) {
        var name = fileName(item);
        var unsaved = corruptReplicas.findUnsaved(name);
        replicas.add(
            new FileReplica(
                item.source(),
                tree.sources().indexOf(item.source()),
                name.path(),
                fingerprint,
                unsaved == null ? records.get(name) : unsaved,
                item.linkedKey(),
                inArchive));
      }
    }
    return replicas;
  }
}
