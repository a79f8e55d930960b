/// Delta transfer based on content-defined chunking. [io.kintsugi.core.delta.FastCdcChunker] finds
/// chunk boundaries, a [io.kintsugi.core.delta.ChunkIndex] lists a file's chunks, and a
/// [io.kintsugi.core.delta.DeltaPlan] says which of them must be transferred. Depends only on the
/// JDK.
@NullMarked
package io.kintsugi.core.delta;

import org.jspecify.annotations.NullMarked;
