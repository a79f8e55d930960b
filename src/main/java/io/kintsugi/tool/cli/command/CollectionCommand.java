package io.kintsugi.tool.cli.command;

import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.util.concurrent.Callable;

/// Manages the items of one REST collection, and lists them if no subcommand is given.
public abstract class CollectionCommand extends Subcommand implements Callable<Integer> {
  private final String collectionPath;

  protected CollectionCommand(String collectionPath) {
    this.collectionPath = collectionPath;
  }

  protected abstract int list();

  @Override
  public final Integer call() {
    return list();
  }

  protected final String path() {
    return collectionPath;
  }

  protected final String path(String id) {
    return collectionPath + "/" + AdminApiClient.escape(id);
  }
}
