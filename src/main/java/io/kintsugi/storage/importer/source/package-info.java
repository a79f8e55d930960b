/// Reads buckets, listings and versions from another S3 server.
@NullMarked
package io.kintsugi.storage.importer.source;

import org.jspecify.annotations.NullMarked;
