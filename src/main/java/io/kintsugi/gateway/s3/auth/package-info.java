/// Request authentication with AWS Signature Version 4.
@NullMarked
package io.kintsugi.gateway.s3.auth;

import org.jspecify.annotations.NullMarked;
