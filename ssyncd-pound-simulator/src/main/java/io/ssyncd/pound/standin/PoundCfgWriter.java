package io.ssyncd.pound.standin;

import io.ssyncd.pound.standin.Farm.SimulatedBackend;
import io.ssyncd.pound.standin.Farm.SimulatedListener;
import io.ssyncd.pound.standin.Farm.SimulatedService;
import java.util.Locale;

/**
 * Renders a farm as a pound.cfg that Pound 2.8a.15 accepts, for tests and the demo. A service may
 * have an explicit path. Otherwise it matches URLs that start with {@code /sN/}, where N is the
 * service's number within its listener.
 */
public final class PoundCfgWriter {
  private final StringBuilder out = new StringBuilder();

  private PoundCfgWriter() {}

  /**
   * Returns the text of the farm's pound.cfg.
   *
   * @param globalDirectives global directives to put before the listeners, such as {@code Daemon 0}
   */
  public static String write(Farm farm, String... globalDirectives) {
    PoundCfgWriter writer = new PoundCfgWriter();
    writer.appendLine(0, "Name " + farm.name());
    for (String line : globalDirectives) {
      writer.appendLine(0, line);
    }
    farm.listeners().forEach(writer::appendListener);
    for (int s = 0; s < farm.globalServices().size(); s++) {
      SimulatedService global = farm.globalServices().get(s);
      writer.appendService(0, global, global.urlPrefixOfGlobalService(s));
    }
    return writer.out.toString();
  }

  private void appendListener(SimulatedListener listener) {
    appendLine(0, "ListenHTTP");
    appendLine(1, "Address " + listener.address());
    appendLine(1, "Port " + Math.max(1, listener.port()));
    for (int s = 0; s < listener.services().size(); s++) {
      SimulatedService service = listener.services().get(s);
      appendService(1, service, service.listenerScopedUrlPrefix(s));
    }
    appendLine(0, "End");
  }

  private void appendService(int indentLevel, SimulatedService service, String urlPrefix) {
    appendLine(
        indentLevel, service.name().isEmpty() ? "Service" : "Service \"" + service.name() + "\"");
    appendLine(indentLevel + 1, "URL \"^" + urlPrefix + "\"");
    if (service.type() != SimulatorSessionType.NONE) {
      appendLine(indentLevel + 1, "Session");
      appendLine(indentLevel + 2, "Type " + service.type().name().toUpperCase(Locale.ROOT));
      if (service.type().requiresIdDirective()) {
        appendLine(indentLevel + 2, "ID \"" + service.id() + "\"");
      }
      appendLine(indentLevel + 2, "TTL " + service.ttlSeconds());
      appendLine(indentLevel + 1, "End");
    }
    for (SimulatedBackend backend : service.backends()) {
      appendBackend(indentLevel + 1, "BackEnd", backend);
    }
    SimulatedBackend emergency = service.emergency();
    if (emergency != null) {
      appendBackend(indentLevel + 1, "Emergency", emergency);
    }
    appendLine(indentLevel, "End");
  }

  private void appendBackend(int depth, String blockKeyword, SimulatedBackend backend) {
    if (backend.isRedirect()) {
      appendLine(depth, "Redirect \"http://127.0.0.1/\"");
      return;
    }
    appendLine(depth, blockKeyword);
    appendLine(depth + 1, "Address " + backend.address());
    appendLine(depth + 1, "Port " + Math.max(1, backend.port()));
    if (backend.priority() != SimulatedBackend.DEFAULT_PRIORITY && blockKeyword.equals("BackEnd")) {
      appendLine(depth + 1, "Priority " + backend.priority());
    }
    if (backend.disabled()) {
      appendLine(depth + 1, "Disabled 1");
    }
    appendLine(depth, "End");
  }

  private void appendLine(int depth, String text) {
    out.append("    ".repeat(depth)).append(text).append('\n');
  }
}
