package io.kintsugi.tool.extract;

import java.util.List;

/// The outcome of a listing or an extraction.
///
/// @param objects the versions that were listed, or that are now in the target directory
/// @param alreadyPresent those of the `objects` that an earlier run had copied
/// @param uncertain those of the `objects` that are known only from shard footers
/// @param dataMissing those of the `notRestored` that have too few intact shards
/// @param journalProblems why deleted objects may be included and others may be unknown
public record ExtractSummary(
    long objects,
    long bytes,
    long alreadyPresent,
    long uncertain,
    long notRestored,
    long dataMissing,
    List<String> journalProblems) {}
