package io.kintsugi;

/// Which Kintsugi this is.
public final class BuildVersion {
  public static final String TEXT = "0.1.0";

  private BuildVersion() {}
}
