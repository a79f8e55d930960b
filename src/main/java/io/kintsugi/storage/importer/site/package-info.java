/// Replicates a primary site to a read-only replica.
@NullMarked
package io.kintsugi.storage.importer.site;

import org.jspecify.annotations.NullMarked;
