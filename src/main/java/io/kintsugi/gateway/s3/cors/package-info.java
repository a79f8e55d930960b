/// Cross-origin resource sharing: bucket rules, preflight requests and response headers.
@NullMarked
package io.kintsugi.gateway.s3.cors;

import org.jspecify.annotations.NullMarked;
