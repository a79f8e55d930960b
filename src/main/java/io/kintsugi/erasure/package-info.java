/// Reed-Solomon erasure coding. [io.kintsugi.erasure.ReedSolomonCodec] encodes and reconstructs
/// cells, using the scalar or SIMD kernel chosen by [io.kintsugi.erasure.KernelSelector]. Depends
/// only on the JDK.
@NullMarked
package io.kintsugi.erasure;

import org.jspecify.annotations.NullMarked;
