package io.kintsugi.contract.model.bucket;

import java.time.Instant;

/// How long a bucket retains what is deleted or overwritten.
///
/// @param retainedSince all that was deleted after this time is still retained
public record SoftDelete(long seconds, Instant retainedSince) {}
