/// The S3 API and its clients.
@NullMarked
package io.kintsugi.e2e.s3;

import org.jspecify.annotations.NullMarked;
