/// Browser-based uploads with HTML forms (PostObject).
@NullMarked
package io.kintsugi.gateway.s3.form;

import org.jspecify.annotations.NullMarked;
