/// Files as lists of chunks that their content cuts: [io.kintsugi.delta.FastCdcChunker] finds the
/// borders, a [io.kintsugi.delta.ChunkIndex] names what lies between them, a
/// [io.kintsugi.delta.DeltaPlan] says how one file becomes another. Knows only the JDK.
@NullMarked
package io.kintsugi.delta;

import org.jspecify.annotations.NullMarked;
