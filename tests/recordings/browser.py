"""Operates a page in headless Chromium, for browser.rs.

Reads {"url", "phone", "actions"} from standard input. Prints the state of the page after loading it and after each
action, the URLs that it requested, and its console messages.
"""

import json
import os
import shutil
import sys

from selenium import webdriver
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

DEADLINE_SECONDS = 120
KEYS = {"backspace": Keys.BACKSPACE, "esc": Keys.ESCAPE, "space": Keys.SPACE}

STATE = """
const texts = (selector) => [...document.querySelectorAll(selector)]
    .filter((it) => it.checkVisibility()).map((it) => it.innerText.trimEnd());
return {
    rows: texts("#screen .row"),
    details: texts("#details-title, #details .row"),
    timeline: texts("li"),
    hash: location.hash,
    title: document.title,
    overflows: document.documentElement.scrollWidth > screen.width,
};
"""

# Locates a character by the browser's own layout, and not by the player's idea of it.
CENTER_OF_CHARACTER = """
let [column, row] = arguments;
for (const run of document.getElementById("screen").children[row].children) {
    if (column < run.textContent.length) {
        const range = new Range();
        range.setStart(run.firstChild, column);
        range.setEnd(run.firstChild, column + 1);
        const box = range.getBoundingClientRect();
        return [box.x + box.width / 2, box.y + box.height / 2];
    }
    column -= run.textContent.length;
}
"""

IS_READY = """
const link = document.getElementById("link");
return !link || link.hash !== "" && [link.hash, ""].includes(location.hash);
"""


def program(name):
    return shutil.which(name) or sys.exit(f"{name} is not installed")


def start(is_phone):
    options = webdriver.ChromeOptions()
    options.binary_location = program("chromium")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    for flag in ["headless", "disable-gpu", "disable-dev-shm-usage", "disable-component-update", "disable-quic"]:
        options.add_argument(f"--{flag}")
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")

    driver = webdriver.Chrome(service=Service(program("chromedriver")), options=options)
    width, height = (390, 720) if is_phone else (1440, 800)
    size = {"width": width, "height": height, "screenWidth": width, "screenHeight": height}
    driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {**size, "deviceScaleFactor": 0, "mobile": is_phone})
    return driver


def wait_until(driver, script):
    WebDriverWait(driver, DEADLINE_SECONDS, 0.02).until(lambda _: driver.execute_script(script), script)


def perform(driver, action, argument):
    if action == "open":
        driver.get("about:blank")
        driver.get(argument)
    elif action == "key":
        ActionChains(driver).send_keys(KEYS.get(argument, argument)).perform()
    elif action == "click":
        driver.find_element(By.XPATH, f'(//a | //button)[contains(., "{argument}")]').click()
    elif action == "clickAt":
        pointer = ActionBuilder(driver, duration=0)
        pointer.pointer_action.move_to_location(*driver.execute_script(CENTER_OF_CHARACTER, *argument)).click()
        pointer.perform()
    elif action == "until":
        wait_until(driver, argument)
    else:
        sys.exit(f"unknown action {action}")

    wait_until(driver, IS_READY)
    return driver.execute_script(STATE)


def requests(driver):
    events = [json.loads(entry["message"])["message"] for entry in driver.get_log("performance")]
    return [it["params"]["request"]["url"] for it in events if it["method"] == "Network.requestWillBeSent"]


def main():
    script = json.load(sys.stdin)
    with start(script["phone"]) as driver:
        # The browser's start page makes requests of its own.
        driver.get("about:blank")
        requests(driver)

        actions = [{"open": script["url"]}, *script["actions"]]
        states = [perform(driver, *action.popitem()) for action in actions]
        messages = [entry["message"] for entry in driver.get_log("browser")]
        json.dump({"states": states, "requests": requests(driver), "messages": messages}, sys.stdout)


if __name__ == "__main__":
    main()
