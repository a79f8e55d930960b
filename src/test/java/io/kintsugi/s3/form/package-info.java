@NullMarked
package io.kintsugi.s3.form;

import org.jspecify.annotations.NullMarked;
