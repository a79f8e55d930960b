package io.kintsugi.core.changelog;

import java.time.Instant;

/// One change in a journal record.
///
/// @param kind the stored name of a [ChangeKind]; a string, so that unknown kinds are preserved
/// @param at the start time of the transaction
/// @param bodyJson an instance of [ChangeKind#bodyType]

public record StoredChange(long seq, String kind, Instant at, String bodyJson) {}
