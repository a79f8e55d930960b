/// Delta transfer based on content-defined chunking. [io.kintsugi.delta.FastCdcChunker] finds chunk
/// boundaries, a [io.kintsugi.delta.ChunkIndex] lists a file's chunks, and a
/// [io.kintsugi.delta.DeltaPlan] says which of them must be transferred. Depends only on the JDK.
@NullMarked
package io.kintsugi.delta;

import org.jspecify.annotations.NullMarked;
