package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.SimulatedHardware;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.openqa.selenium.By;

/// Tests the dry run in the dialog that changes a bucket's storage class.
@ExtendWith(SimulatedHardware.class)
@Tag("long")
class BucketClassPreviewIT extends DashboardFixture {
  @Test
  void dialogSaysWhatWouldMoveBeforeAnythingIsSaved() {
    admin(
        "POST",
        "/api/v1/storage-classes",
        "{\"name\":\"fast\",\"origins\":[\"disk-1\",\"disk-2\"]}");
    admin("PUT", "/api/v1/buckets/builds", "{\"storage_class\":\"fast\"}");
    admin("PUT", "/api/v1/buckets/builds/content?key=a", "0123456789".repeat(30_000));

    open("buckets?bucket=builds&settings=layout");
    browser.click(By.cssSelector("#storage-class button"));
    browser.select("storage_class", "STANDARD: 2 origins");

    browser.awaitText("#class-preview", "from fast to STANDARD");
    assertThat(textOf("#class-preview")).contains("1 object");
    browser.assertAccessibleInBothThemes();
    assertThat(admin("GET", "/api/v1/buckets/builds", null).getString("storage_class"))
        .isEqualTo("fast");
  }
}
