/// Generates the catalog, journal and history of large or old stores, for tests and benchmarks.
@NullMarked
package io.kintsugi.testing.generator;

import org.jspecify.annotations.NullMarked;
