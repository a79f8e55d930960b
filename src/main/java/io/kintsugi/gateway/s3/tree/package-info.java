/// S3 operations on trees, which expose the files of several origins as one tree.
@NullMarked
package io.kintsugi.gateway.s3.tree;

import org.jspecify.annotations.NullMarked;
