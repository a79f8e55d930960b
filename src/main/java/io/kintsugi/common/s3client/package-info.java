/// A minimal S3 client on Vert.x HTTP, with streamed bodies and XML parsing.
@NullMarked
package io.kintsugi.common.s3client;

import org.jspecify.annotations.NullMarked;
