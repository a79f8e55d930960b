package io.kintsugi.contract.retention;

import org.jspecify.annotations.Nullable;

/// The lifecycle configuration that an S3 client sent last. The same rule can be written in several
/// ways, and Terraform waits until it reads back the one that it sent. It gives only the form: its
/// rules may have been changed or removed through another API since.
///
/// @param transitionMinimumSize the header `x-amz-transition-default-minimum-object-size`, if any
public record LifecycleDocument(String xml, @Nullable String transitionMinimumSize) {
  /// The value of the header that lets small objects move to GLACIER and DEEP_ARCHIVE.
  public static final String MINIMUM_VARIES = "varies_by_storage_class";
}
