package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import org.awaitility.Awaitility;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives one page in a headless Chromium, using the DevTools protocol over a pipe. Not thread-safe.
 */
public final class Browser implements AutoCloseable {
  /**
   * Environment variable with the browser's path, for hosts where {@code chromium} is not on the
   * PATH.
   */
  private static final String BROWSER_PATH_VARIABLE = "SSYNCD_CHROMIUM";

  private static final Logger log = LoggerFactory.getLogger(Browser.class);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /**
   * Chromium expects its DevTools pipe on file descriptors 3 and 4, which Java cannot pass to a
   * child, so a shell redirects them.
   */
  private static final String PIPE_REDIRECT_SCRIPT =
      "exec \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1";

  private final Process process;
  private final InputStream responses;
  private final List<String> pageErrors = new ArrayList<>();
  private String session = "";
  private int calls;

  /**
   * Starts a browser with a fresh profile.
   *
   * @param profiles the directory in which the profile is created
   */
  public Browser(Path profiles) throws IOException {
    List<String> command = new ArrayList<>(List.of("sh", "-c", PIPE_REDIRECT_SCRIPT, "sh"));
    command.add(findExecutable().orElseThrow().toString());
    command.addAll(
        List.of(
            "--headless",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--hide-scrollbars",
            "--remote-debugging-pipe",
            "--user-data-dir=" + Files.createTempDirectory(profiles, "browser")));
    if (System.getProperty("user.name").equals("root")) {
      command.add("--no-sandbox"); // Chromium's sandbox does not work as root.
    }
    process = new ProcessBuilder(command).start();
    responses = new BufferedInputStream(process.getInputStream());
    String page =
        callDevToolsMethod("Target.createTarget", jsonObject("url", "about:blank"))
            .path("targetId")
            .asText();
    session =
        callDevToolsMethod(
                "Target.attachToTarget", jsonObject("targetId", page).put("flatten", true))
            .path("sessionId")
            .asText();
    for (String part : List.of("Page", "Runtime", "Log")) {
      JsonNode unused = callDevToolsMethod(part + ".enable", JSON.createObjectNode());
    }
  }

  /** Returns whether Chromium is installed, and logs a warning if it is not. */
  public static boolean isInstalled() {
    boolean installed = findExecutable().isPresent();
    if (!installed) {
      log.warn("NOT RUN: there is no chromium here (scripts/install-packages long-tests)");
    }
    return installed;
  }

  private static Optional<Path> findExecutable() {
    return Optional.ofNullable(System.getenv(BROWSER_PATH_VARIABLE))
        .map(Path::of)
        .or(() -> ExternalCommand.findExecutable("chromium"));
  }

  public void setViewport(int width, int height, boolean darkMode) {
    JsonNode unused =
        callDevToolsMethod(
            "Emulation.setDeviceMetricsOverride",
            jsonObject("width", width)
                .put("height", height)
                .put("deviceScaleFactor", 1)
                .put("mobile", false));
    ObjectNode media = JSON.createObjectNode();
    media
        .putArray("features")
        .addObject()
        .put("name", "prefers-color-scheme")
        .put("value", darkMode ? "dark" : "light");
    unused = callDevToolsMethod("Emulation.setEmulatedMedia", media);
  }

  public void openPageAndAwaitCondition(URI page, String readyConditionScript) {
    JsonNode unused = callDevToolsMethod("Page.navigate", jsonObject("url", page.toString()));
    awaitJavaScriptCondition(readyConditionScript);
  }

  public void awaitJavaScriptCondition(String conditionScript) {
    Awaitility.await(conditionScript)
        .pollInSameThread()
        .atMost(TIMEOUT)
        .until(() -> evaluate(conditionScript).asBoolean());
  }

  public JsonNode evaluate(String expression) {
    return callDevToolsMethod(
            "Runtime.evaluate", jsonObject("expression", expression).put("returnByValue", true))
        .path("result")
        .path("value");
  }

  /**
   * Returns the page's current HTML without scripts and styles.
   *
   * @throws AssertionError if the browser reported a page error, such as a script failure or a
   *     content security policy violation
   */
  public String documentHtml() {
    String document = evaluate("document.documentElement.outerHTML").asText();
    if (!pageErrors.isEmpty()) {
      throw new AssertionError("the browser complains: " + pageErrors);
    }
    return document.replaceAll("(?s)<(script|style)>.*?</\\1>", "");
  }

  /** Presses and releases a non-printing key, such as {@code Tab}. */
  public void pressKey(String keyName, int windowsVirtualKeyCode) {
    for (String what : List.of("rawKeyDown", "keyUp")) {
      JsonNode unused =
          callDevToolsMethod(
              "Input.dispatchKeyEvent",
              jsonObject("type", what)
                  .put("key", keyName)
                  .put("code", keyName)
                  .put("windowsVirtualKeyCode", windowsVirtualKeyCode));
    }
  }

  /** Saves a PNG screenshot of the entire page. */
  public void saveScreenshot(Path to) {
    saveScreenshot(to, evaluate("document.documentElement.scrollHeight").asInt());
  }

  /** Saves a PNG screenshot of the top of the page, down to the given height in pixels. */
  public void saveScreenshot(Path to, int heightPixels) {
    ObjectNode parameters = jsonObject("format", "png").put("captureBeyondViewport", true);
    parameters
        .putObject("clip")
        .put("x", 0)
        .put("y", 0)
        .put("width", evaluate("innerWidth").asInt())
        .put("height", heightPixels)
        .put("scale", 1);
    String picture = callDevToolsMethod("Page.captureScreenshot", parameters).path("data").asText();
    try {
      Files.write(to, Base64.getDecoder().decode(picture));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static ObjectNode jsonObject(String name, Object value) {
    return JSON.createObjectNode().putPOJO(name, value);
  }

  private JsonNode callDevToolsMethod(String method, ObjectNode arguments) {
    calls++;
    ObjectNode call = JSON.createObjectNode().put("id", calls).put("method", method);
    call.set("params", arguments);
    if (!session.isEmpty()) {
      call.put("sessionId", session);
    }
    try {
      process.getOutputStream().write(JSON.writeValueAsBytes(call));
      process.getOutputStream().write(0);
      process.getOutputStream().flush();
      JsonNode response = readMessage();
      while (response.path("id").asInt() != calls) {
        recordIfPageError(response);
        response = readMessage();
      }
      if (response.has("error")) {
        throw new IllegalStateException(method + ": " + response.path("error"));
      }
      return response.path("result");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private JsonNode readMessage() throws IOException {
    ByteArrayOutputStream message = new ByteArrayOutputStream();
    for (int b = responses.read(); b != 0; b = responses.read()) {
      if (b < 0) {
        throw new IOException("the browser has ended");
      }
      message.write(b);
    }
    return JSON.readTree(message.toByteArray());
  }

  /**
   * Records script exceptions and console entries. Network errors are ignored, because an
   * unreachable daemon is not a fault of the page.
   */
  private void recordIfPageError(JsonNode event) {
    boolean isPageError =
        switch (event.path("method").asText()) {
          case "Runtime.exceptionThrown" -> true;
          case "Log.entryAdded" ->
              !event.path("params").path("entry").path("source").asText().equals("network");
          default -> false;
        };
    if (isPageError) {
      pageErrors.add(event.path("params").toString());
    }
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly().onExit().join();
  }
}
