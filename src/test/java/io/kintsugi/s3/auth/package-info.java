@NullMarked
package io.kintsugi.s3.auth;

import org.jspecify.annotations.NullMarked;
