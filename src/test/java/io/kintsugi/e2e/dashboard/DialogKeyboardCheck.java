package io.kintsugi.e2e.dashboard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.HeadlessBrowser;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.assertj.core.api.SoftAssertions;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.interactions.Actions;

/// Opens and closes the dialogs of a page with the keyboard, and follows the focus.
final class DialogKeyboardCheck {
  /// Returns a name for each kind of opener, and the first button of that kind.
  private static final String FIND_OPENERS =
      """
      const buttons = [...document.querySelectorAll('button[aria-haspopup=dialog]')]
        .filter((button) => (button.closest('[role=menu]')?.parentElement ?? button).checkVisibility());
      const nameOf = (button) => [button.closest('main') && location.hash, button.closest('section')?.id,
        button.ariaLabel ?? button.textContent.trim()].join(' ');
      return [...Map.groupBy(buttons, nameOf)].map(([name, [first]]) => [name, first]);
      """;

  /// Enter must not confirm a dangerous action that the user has not moved to.
  private static final String HAS_SAFE_FOCUS =
      "return document.activeElement.matches('dialog:modal, dialog:modal :not(.btn-danger)')";

  private static final String NEXT_FRAME = "requestAnimationFrame(() => setTimeout(arguments[0]))";

  private final HeadlessBrowser browser;
  private final SoftAssertions checks;
  private final Set<String> seen = new HashSet<>();

  DialogKeyboardCheck(HeadlessBrowser browser, SoftAssertions checks) {
    this.browser = browser;
    this.checks = checks;
  }

  int count() {
    return seen.size();
  }

  void checkPage() {
    browser.awaitAbsent("main .spinner-border");
    for (var found : (List<?>) requireNonNull(browser.driver().executeScript(FIND_OPENERS))) {
      var pair = (List<?>) found;
      var name = String.valueOf(pair.getFirst());
      if (seen.add(name)) {
        checkDialog(name, (WebElement) pair.getLast());
      }
    }
  }

  private void checkDialog(String name, WebElement button) {
    var driver = browser.driver();
    var menus =
        button.findElements(By.xpath("parent::*[@role='menu']/preceding-sibling::button[1]"));
    var opener = menus.isEmpty() ? button : menus.getFirst();
    driver.executeScript("arguments[0].focus()", opener);
    if (!menus.isEmpty()) {
      press(Keys.ENTER);
      driver.executeScript("arguments[0].focus()", button);
    }
    press(Keys.ENTER);
    browser.awaitText("dialog[open] h2", "");
    browser.awaitAbsent("dialog .spinner-border");
    checks.assertThat(driver.executeScript(HAS_SAFE_FOCUS)).as("focus in %s", name).isEqualTo(true);
    checks.check(browser::assertUsableByKeyboard);

    // Beyond the last control, only the browser's own controls may come before the first.
    press(Keys.TAB);
    checks
        .assertThat(
            driver.executeScript("return document.activeElement.matches('body, dialog, dialog *')"))
        .as("Tab in %s", name)
        .isEqualTo(true);

    driver.executeScript("document.querySelector('dialog .btn-close').focus()");
    press(Keys.ESCAPE);
    browser.awaitAbsent("dialog");
    driver.executeAsyncScript(NEXT_FRAME);
    checks.check(
        () -> assertThat(driver.switchTo().activeElement()).as("after %s", name).isEqualTo(opener));
  }

  private void press(Keys key) {
    new Actions(browser.driver()).sendKeys(key).perform();
    browser.driver().executeAsyncScript(NEXT_FRAME);
  }
}
