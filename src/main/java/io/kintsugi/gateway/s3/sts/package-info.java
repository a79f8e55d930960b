/// The Security Token Service, which issues temporary S3 keys on the S3 port.
@NullMarked
package io.kintsugi.gateway.s3.sts;

import org.jspecify.annotations.NullMarked;
