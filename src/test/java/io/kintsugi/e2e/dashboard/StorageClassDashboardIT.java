package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.SimulatedHardware;
import java.io.IOException;
import java.nio.file.Files;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Defines, uses and removes a storage class in the dashboard.
@ExtendWith(SimulatedHardware.class)
@Tag("long")
class StorageClassDashboardIT extends DashboardFixture {
  @Test
  void classIsCreatedChangedUsedAndRemoved() throws IOException {
    open("origins?tab=classes");
    browser.click("Create class");
    browser.click(By.cssSelector("[name=origins][value=disk-1]"));
    browser.click(By.cssSelector("[name=origins][value=disk-2]"));
    browser.type("[name=name]", MARKUP, Keys.ENTER);
    browser.awaitText("[name=name] + .field-error", "cannot name a storage class");
    browser.assertAccessible();
    browser.type("[name=name]", "fast", Keys.ENTER);
    browser.awaitText("#storage-classes", "1+1");

    browser.click("Edit");
    browser.select("overflow", "STANDARD");
    browser.type("[name=overflow_percent]", "70");
    browser.type("[name=users]", "ann, bob", Keys.ENTER);
    browser.awaitText("#storage-classes", "STANDARD at 70%");
    browser.awaitText("#storage-classes", "Administrators, ann, bob");
    browser.assertAccessible();
    var checks = new SoftAssertions();
    new DialogKeyboardCheck(browser, checks).checkPage();
    checks.assertAll();

    open("buckets");
    browser.click("Create bucket");
    browser.select("storage_class", "fast: 1+1 on 2 origins");
    browser.type("dialog [name=name]", "builds", Keys.ENTER);
    browser.awaitAbsent("dialog");
    assertThat(admin("GET", "/api/v1/buckets/builds", null).getString("storage_class"))
        .isEqualTo("fast");
    open("origins?tab=classes");
    browser.click("Remove");
    browser.click(By.cssSelector("dialog .btn-danger"));
    browser.awaitText("dialog", "it is the class of bucket builds");
    browser.click("Cancel");

    open("buckets?bucket=builds&settings=layout");
    browser.awaitText("#layout", "That of its storage class");
    browser.awaitText("#storage-class", "fast");
    browser.click(By.cssSelector("#storage-class button"));
    browser.select("storage_class", "STANDARD: 2 origins");
    browser.click("Save");
    browser.awaitText("#storage-class", "STANDARD");

    open("origins");
    browser.awaitText("#origins", "fast");
    browser.click("Add origin");
    browser.type("[name=id]", "ssd");
    browser.select("storage_class", "fast");
    browser.type("[name=path]", Files.createDirectory(temp.resolve("ssd")).toString(), Keys.ENTER);
    browser.click("Done");
    open("origins?tab=classes");
    browser.awaitText("#storage-classes", "disk-1, disk-2, ssd");
    browser.click("Remove");
    browser.click(By.cssSelector("dialog .btn-danger"));
    browser.awaitText("#storage-classes", "disk-1, disk-2, disk-3, disk-4, ssd");
    assertPageWasNotReloadedOrTakenOver();
  }
}
