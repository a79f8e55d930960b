/// The decisions of an import that deletes at its source what is safe here, and of its use of disks
/// that it shares with the source.
@NullMarked
package io.kintsugi.storage.importer.move;

import org.jspecify.annotations.NullMarked;
