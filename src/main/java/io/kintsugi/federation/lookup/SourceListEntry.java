package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import org.jspecify.annotations.Nullable;

/// A key as one source has it.
///
/// @param stamp null: a folder, whose key ends in `/`
public record SourceListEntry(Source source, String key, @Nullable FileStamp stamp) {}
