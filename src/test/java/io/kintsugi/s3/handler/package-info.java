@NullMarked
package io.kintsugi.s3.handler;

import org.jspecify.annotations.NullMarked;
