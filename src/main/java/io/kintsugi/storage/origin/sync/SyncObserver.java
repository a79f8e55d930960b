package io.kintsugi.storage.origin.sync;

import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;

/// Receives the number of bytes that a sync step has processed, and signals cancellation to it.
record SyncObserver(LongConsumer progress, BooleanSupplier cancelled) {}
