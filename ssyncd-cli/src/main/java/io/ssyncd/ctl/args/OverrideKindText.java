package io.ssyncd.ctl.args;

import io.ssyncd.session.Kind;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.ResourceBundle;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The wording for one kind of overrides. All help texts and messages that list those kinds derive
 * from {@link #ALL}.
 *
 * @param scopeLabel the name of the argument that selects a scope
 * @param subject what the overrides change
 */
public record OverrideKindText(
    Kind kind, String scopeLabel, String containerNoun, String recordsNoun, String subject) {
  static final List<OverrideKindText> ALL =
      List.of(
          new OverrideKindText(
              Kind.HAPROXY_SERVER, "BACKEND", "backend", "server overrides", "servers"),
          new OverrideKindText(Kind.HAPROXY_MAP, "FILE", "map", "map overrides", "maps and ACLs"),
          new OverrideKindText(
              Kind.HAPROXY_CERT, "FILE", "file", "certificate overrides", "certificates"));

  /** Returns the kinds' names as "a, b or c". */
  public static String alternatives() {
    return join(each -> each.kind.word(), " or ");
  }

  private static String join(Function<OverrideKindText, String> text, String lastSeparator) {
    List<String> parts = ALL.stream().map(text).toList();
    int last = parts.size() - 1;
    return String.join(", ", parts.subList(0, last)) + lastSeparator + parts.get(last);
  }

  private static @Nullable String expand(String variable) {
    String command = variable.substring(variable.indexOf('.') + 1) + " ";
    return switch (variable.split("\\.", 2)[0]) {
      case "overrideKinds" -> alternatives();
      case "overrideChoices" -> join(each -> each.kind.word(), ", ") + " or several";
      case "overrideDescriptions" ->
          join(each -> each.kind.word() + " (overrides of " + each.subject + ")", " or ");
      case "overrideForms" -> join(each -> command + each.kind.word(), ", ");
      case "overrideScopeForms" ->
          join(each -> command + each.kind.word() + " [" + each.scopeLabel + "]", ", ");
      default -> null;
    };
  }

  /**
   * Supplies the variables {@code ${bundle:override...}} of help texts. Each is computed on demand,
   * so a command that prints no help does not pay for them.
   */
  public static final class HelpVariables extends ResourceBundle {
    @Override
    protected @Nullable Object handleGetObject(String key) {
      return key.startsWith("override") ? expand(key) : null;
    }

    @Override
    public Enumeration<String> getKeys() {
      return Collections.emptyEnumeration();
    }
  }
}
