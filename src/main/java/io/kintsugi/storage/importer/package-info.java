/// Imports buckets from another S3 server, with their versions and settings.
@NullMarked
package io.kintsugi.storage.importer;

import org.jspecify.annotations.NullMarked;
