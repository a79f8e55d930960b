/// Imports buckets from another S3 server, with their versions and settings.
@NullMarked
package io.kintsugi.importer;

import org.jspecify.annotations.NullMarked;
