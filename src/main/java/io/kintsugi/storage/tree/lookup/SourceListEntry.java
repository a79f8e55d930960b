package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.Source;
import org.jspecify.annotations.Nullable;

/// A file or directory listed on one source of a tree.
///
/// @param fingerprint null for a directory that is only a common prefix
/// @param linkedKey the key of the file that a lookup reached through a symbolic link, or null
public record SourceListEntry(
    Source source,
    String key,
    @Nullable Fingerprint fingerprint,
    boolean emptyDirectory,
    @Nullable String linkedKey) {}
