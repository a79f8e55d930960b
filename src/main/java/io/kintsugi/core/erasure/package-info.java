/// Reed-Solomon erasure coding. [io.kintsugi.core.erasure.ReedSolomonCodec] encodes and
/// reconstructs cells, using the scalar or SIMD kernel chosen by
/// [io.kintsugi.core.erasure.KernelSelector]. Depends only on the JDK.
@NullMarked
package io.kintsugi.core.erasure;

import org.jspecify.annotations.NullMarked;
