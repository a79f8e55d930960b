package io.kintsugi.contract.retention;

import org.jspecify.annotations.Nullable;

/// The S3 lifecycle configuration from which a bucket's rules were parsed. The same rules can be
/// written in several ways, and Terraform waits until it reads back the one that it sent.
///
/// @param transitionMinimumSize the header `x-amz-transition-default-minimum-object-size`, if any
public record LifecycleDocument(String xml, @Nullable String transitionMinimumSize) {}
