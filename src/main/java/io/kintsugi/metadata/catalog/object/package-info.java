/// Object commits, deletes, lookups, listings, multipart uploads and write sessions.
@NullMarked
package io.kintsugi.metadata.catalog.object;

import org.jspecify.annotations.NullMarked;
