/// A minimal S3 client on Vert.x HTTP, with streamed bodies, XML parsing and error mapping.
@NullMarked
package io.kintsugi.driver.s3.client;

import org.jspecify.annotations.NullMarked;
