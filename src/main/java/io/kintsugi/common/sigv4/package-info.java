/// AWS Signature Version 4.
@NullMarked
package io.kintsugi.common.sigv4;

import org.jspecify.annotations.NullMarked;
