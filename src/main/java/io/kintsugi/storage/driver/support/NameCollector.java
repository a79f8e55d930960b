package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/// Collects the matching names of a remote directory within an [OperationBudget].
public final class NameCollector {
  private final List<String> names = new ArrayList<>();
  private final OperationBudget budget;
  private final Predicate<String> filter;

  public NameCollector(OperationBudget budget, Predicate<String> filter) {
    this.budget = budget;
    this.filter = filter;
  }

  public void add(String name) throws DriverException {
    if (filter.test(name)) {
      names.add(budget.retain(name));
    }
  }

  public List<String> names() {
    return names;
  }
}
