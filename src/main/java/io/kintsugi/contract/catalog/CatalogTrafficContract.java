package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import java.util.Map;

/// Catalog RPCs for metered origins: their traffic, and the checksums that they report for files.
/// All are idempotent.
public final class CatalogTrafficContract {
  public static final RpcMethod<LoadTraffic, MonthlyTraffic> LOAD_TRAFFIC =
      new RpcMethod<>("catalog.call.load-traffic.v1", LoadTraffic.class, MonthlyTraffic.class);

  /// Never lowers a stored count.
  public static final RpcMethod<MonthlyTraffic, EmptyResponse> SAVE_TRAFFIC =
      new RpcMethod<>(
          "catalog.call.save-traffic.v1", MonthlyTraffic.class, EmptyResponse.class, 2_000);

  public static final RpcMethod<SaveTags, EmptyResponse> SAVE_TAGS =
      new RpcMethod<>("catalog.call.save-tags.v1", SaveTags.class, EmptyResponse.class);

  /// Also stores the tags of unknown files, and forgets the files that are no longer listed.
  public static final RpcMethod<CompareTags, ChangedTags> COMPARE_TAGS =
      new RpcMethod<>("catalog.call.compare-tags.v1", CompareTags.class, ChangedTags.class);

  public record LoadTraffic(String originId, String month) {}

  /// Tags by path, for files whose content is known to be right.
  public record SaveTags(String originId, Map<String, String> tags) {
    public SaveTags {
      tags = Map.copyOf(tags);
    }
  }

  /// The tags, by path, of all files that were listed after `after` and up to `until`.
  public record CompareTags(String originId, String after, String until, Map<String, String> tags) {
    public CompareTags {
      tags = Map.copyOf(tags);
    }
  }

  /// The paths whose tag differs from the stored one.
  public record ChangedTags(List<String> names) {
    public ChangedTags {
      names = List.copyOf(names);
    }
  }

  private CatalogTrafficContract() {}
}
