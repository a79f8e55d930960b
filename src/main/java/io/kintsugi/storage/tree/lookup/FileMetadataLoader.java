package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.maintenance.CorruptReplicaRegistry;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Joins files found on origins with the hashes and corruption flags recorded in the catalog.
public final class FileMetadataLoader {
  private static final Logger LOG = LoggerFactory.getLogger(FileMetadataLoader.class);

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry corruptReplicas;

  public FileMetadataLoader(RuntimeEnvironment env, CorruptReplicaRegistry corruptReplicas) {
    this.env = env;
    this.corruptReplicas = corruptReplicas;
  }

  /// Returns the replicas of each group, preserving order. If the catalog is unavailable, replicas
  /// have no hash but stay readable, except those that this node knows to be corrupt.
  public Future<List<List<FileReplica>>> load(Tree tree, List<List<SourceListEntry>> groups) {
    var names = new ArrayList<FileName>();
    for (var group : groups) {
      group.forEach(item -> names.add(fileName(item)));
    }
    if (names.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(names))
        .map(found -> {
          var records = new HashMap<FileName, FileRecord>();
          found.records().forEach(r -> records.put(new FileName(r.originId(), r.path()), r));
          return addKnownCorruption(records, names, true);
        })
        .recover(cause -> {
          LOG.debug("Failed to load file records: error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture(addKnownCorruption(new HashMap<>(), names, false));
        })
        .map(records -> groups.stream().map(group -> toReplicas(tree, group, records)).toList());
  }

  private Map<FileName, FileRecord> addKnownCorruption(
      Map<FileName, FileRecord> records, List<FileName> names, boolean catalogAvailable) {
    for (var name : names) {
      var corruptRecord = corruptReplicas.findRecord(name, catalogAvailable);
      if (corruptRecord != null) {
        records.put(name, corruptRecord);
      }
    }
    return records;
  }

  private static FileName fileName(SourceListEntry item) {
    return new FileName(item.source().originId(), TreePathMapper.toPath(item.source(), item.key()));
  }

  private static List<FileReplica> toReplicas(
      Tree tree, List<SourceListEntry> group, Map<FileName, FileRecord> records) {
    var replicas = new ArrayList<FileReplica>();
    for (var item : group) {
      var fingerprint = item.fingerprint();
      if (fingerprint != null) {
        var name = fileName(item);
        replicas.add(
            new FileReplica(
                item.source(),
                tree.sources().indexOf(item.source()),
                name.path(),
                fingerprint,
                records.get(name),
                item.linkedKey()));
      }
    }
    return replicas;
  }
}
