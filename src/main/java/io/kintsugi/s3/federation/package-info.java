/// S3 operations on trees, which expose the files of several origins as one tree.
@NullMarked
package io.kintsugi.s3.federation;

import org.jspecify.annotations.NullMarked;
