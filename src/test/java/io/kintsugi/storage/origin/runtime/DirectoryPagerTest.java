package io.kintsugi.storage.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.ForwardingDriver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that paging through a large directory scans it once and still shows changes.
class DirectoryPagerTest {
  private static final int FILES = 6_000;

  @TempDir private Path root;
  private DirectoryPager pager;
  private int scans;
  private long nanos;

  @BeforeEach
  void createFiles() throws IOException {
    for (int i = 0; i < FILES; i++) {
      Files.createFile(root.resolve("%05d".formatted(i)));
    }
    Files.setLastModifiedTime(root, FileTime.fromMillis(0));
    var local = new LocalDriver(root);
    var driver =
        new ForwardingDriver(local) {
          @Override
          public Listing readListing(String directory, String after, int limit)
              throws DriverException {
            scans++;
            return local.readListing(directory, after, limit);
          }
        };
    pager = new DirectoryPager(driver, () -> nanos);
  }

  private List<String> page(String after) throws DriverException {
    return pager.list("", after, 2).entries().stream().map(StorageDriver.Entry::key).toList();
  }

  @Test
  void deletingEveryListedPageNeedsNoFurtherScan() throws Exception {
    var names = new ArrayList<String>();
    for (@Nullable String after = ""; after != null; ) {
      var page = pager.list("", after, 500);
      for (var entry : page.entries()) {
        names.add(entry.name());
        Files.delete(root.resolve(entry.name()));
        pager.recordChange(entry.name());
      }
      after = page.next();
    }

    assertThat(names).hasSize(FILES).isSorted().doesNotHaveDuplicates();
    assertThat(scans).isOne();
  }

  @Test
  void changesAppearInLaterPages() throws Exception {
    assertThat(page("00000")).containsExactly("00001", "00002");
    Files.createFile(root.resolve("00002-external"));
    assertThat(page("00002")).containsExactly("00002-external", "00003");

    Files.createDirectory(root.resolve("00010-own"));
    pager.recordChange("00010-own/file");
    assertThat(page("00003")).containsExactly("00004", "00005");
    assertThat(scans).as("the change is beyond this page").isEqualTo(2);
    assertThat(page("00010")).containsExactly("00010-own/", "00011");

    Files.createFile(root.resolve("00011-behind"));
    pager.recordChange("00011-behind");
    page("00020");
    assertThat(page("00011")).containsExactly("00011-behind", "00012");

    var modified = Files.getLastModifiedTime(root);
    Files.createFile(root.resolve("00012-unnoticed"));
    Files.setLastModifiedTime(root, modified);
    nanos += Duration.ofSeconds(61).toNanos();
    assertThat(page("00012")).containsExactly("00012-unnoticed", "00013");
  }
}
