package io.ssyncd.manual;

import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Generates docs/reference/configuration.md. */
public final class ConfigurationPage {
  /** Shell command that regenerates the configuration reference when run in the repository root. */
  static final String COMMAND =
      "mvn -q package -DskipTests -Dssyncd.lint.skip -Dssyncd.packages.skip -pl ssyncd-cli -am &&"
          + " java -cp 'ssyncd-cli/target/ssyncd/lib/*:ssyncd-cli/target/test-classes'"
          + " io.ssyncd.manual.ConfigurationPage docs/reference/configuration.md";

  private ConfigurationPage() {}

  /** Writes the configuration reference to the file given as the only argument. */
  public static void main(String[] args) throws IOException {
    if (args.length != 1) {
      throw new IllegalArgumentException("Usage: " + COMMAND);
    }
    Files.writeString(Path.of(args[0]), renderMarkdown());
  }

  static String renderMarkdown() {
    StringBuilder page = new StringBuilder();
    page.append("<!-- Generated from the settings that SettingCatalog.java lists. Do not edit.")
        .append(" To regenerate, run:\n")
        .append(COMMAND)
        .append("\n-->\n# Configuration\n\n");
    ConfigurationReference.INTRODUCTION.forEach(paragraph -> page.append(paragraph).append("\n\n"));
    page.append("## Example\n\n")
        .append(ConfigurationReference.EXAMPLE_TITLE)
        .append("\n\n```hocon\n");
    page.append(ConfigurationReference.EXAMPLE).append("```\n");
    ConfigurationReference.sections()
        .forEach((title, entries) -> appendSection(page, title, entries));
    return page.toString();
  }

  private static void appendSection(
      StringBuilder page, String title, List<SettingGroup.Entry> entries) {
    page.append("\n## ")
        .append(title.isEmpty() ? "Top-level keys" : title)
        .append(
            title.equals(ConfigurationReference.TUNING_TITLE)
                ? "\n\n" + ConfigurationReference.TUNING_INTRODUCTION
                : "")
        .append("\n\n| key | type | default | applied by | description |\n")
        .append("|---|---|---|---|---|\n");
    for (SettingGroup.Entry entry : entries) {
      String row =
          String.join(
              " | ",
              "`" + entry.path() + "`",
              entry.setting().type(),
              escapeMarkdown(describeDefault(entry.setting())),
              entry.reload() != Reload.NONE ? "reload" : "restart",
              escapeMarkdown(entry.helpText()));
      page.append("| ").append(row).append(" |\n");
    }
  }

  private static String describeDefault(Setting<?> setting) {
    if (setting.required()) {
      return "required";
    }
    return setting.defaultValue().isEmpty() ? "not set" : setting.defaultValue();
  }

  private static String escapeMarkdown(String text) {
    return text.replaceAll("[*_|<]", "\\\\$0");
  }
}
