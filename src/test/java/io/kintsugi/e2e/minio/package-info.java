/// Imports, and taking the place of MinIO.
@NullMarked
package io.kintsugi.e2e.minio;

import org.jspecify.annotations.NullMarked;
