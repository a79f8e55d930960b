/// Applies bucket policies and ACLs to S3 requests, and converts them to and from their wire form.
@NullMarked
package io.kintsugi.gateway.s3.authorization;

import org.jspecify.annotations.NullMarked;
