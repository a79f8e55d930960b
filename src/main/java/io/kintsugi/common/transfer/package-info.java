/// Downloads and uploads that hold memory only while their data is moving, for buckets and trees.
@NullMarked
package io.kintsugi.common.transfer;

import org.jspecify.annotations.NullMarked;
