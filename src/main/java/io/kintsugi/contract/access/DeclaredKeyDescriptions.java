package io.kintsugi.contract.access;

import java.util.List;

/// The descriptions that mark an S3 key as one that the configuration declares, or did.
public final class DeclaredKeyDescriptions {
  public static final String DECLARED = "Declared in the configuration";
  public static final String FORMER = "No longer declared in the configuration";
  public static final List<String> ALL = List.of(DECLARED, FORMER);

  private DeclaredKeyDescriptions() {}
}
