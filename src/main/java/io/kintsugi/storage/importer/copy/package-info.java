/// Compares the versions of a key with those at its source, and copies or removes them. Imports and
/// replicas share this code.
@NullMarked
package io.kintsugi.storage.importer.copy;

import org.jspecify.annotations.NullMarked;
