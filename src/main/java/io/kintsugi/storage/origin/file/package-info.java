/// Lists, reads, hashes and atomically writes user files on file origins.
@NullMarked
package io.kintsugi.storage.origin.file;

import org.jspecify.annotations.NullMarked;
