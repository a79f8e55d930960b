package io.kintsugi.core;

/// The version number of this build.
public final class BuildVersion {
  public static final String TEXT = "1.0.0-rc.4-SNAPSHOT";

  private BuildVersion() {}
}
