package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.Foreign;
import java.util.ArrayList;
import java.util.List;

/** {@code files diff} for people: as {@code diff -u}, with what else differs in words. */
final class FilesDiffText {
  private FilesDiffText() {}

  static String of(JsonNode diff) {
    if (!diff.hasNonNull("withheld")) {
      return files(diff);
    }
    String withheld =
        Prose.of(
            "",
            "  ",
            "These files were not compared, because this host cannot replicate them: "
                + diff.path("withheld").asText());
    return diff.path("files").isEmpty() ? withheld : files(diff) + "\n" + withheld;
  }

  private static String files(JsonNode diff) {
    String against = diff.path("against").asText();
    if (diff.path("files").isEmpty()) {
      return "No differences" + (against.isEmpty() ? "" : " from " + name(against)) + ".\n";
    }
    StringBuilder out = new StringBuilder();
    out.append("- ").append(against.isEmpty() ? "(no version has been published)" : name(against));
    out.append("\n+ this host\n");
    for (JsonNode file : diff.path("files")) {
      out.append('\n').append(Prose.of("", "  ", headline(file)));
      for (JsonNode line : file.path("lines")) {
        // Not cut: it is to be read, and to be copied.
        out.append(Foreign.shown(line.asText().replace("\t", "    "))).append('\n');
      }
    }
    if (diff.path("more").asLong() > 0) {
      out.append("\nand ").append(diff.path("more").asLong()).append(" more files\n");
    }
    return out.toString();
  }

  private static String name(String against) {
    return against.matches("\\d+") ? "version " + against : Foreign.shown(against);
  }

  private static String headline(JsonNode file) {
    List<String> said = new ArrayList<>();
    for (JsonNode what : file.path("what")) {
      String field = what.asText();
      said.add(
          field.equals("content")
              ? field
              : field
                  + " "
                  + file.path("before").path(field).asText("-")
                  + " -> "
                  + file.path("after").path(field).asText("-"));
    }
    String hidden =
        switch (file.path("hidden").asText("")) {
          case "" -> "";
          case "private" -> "; private file, content hidden (use --reveal as root)";
          case "binary" -> "; binary file";
          case "large" -> "; too large to show";
          case "elsewhere" ->
              "; content unavailable, because the other member has not published this file";
          default -> "; content omitted, because the output limit was reached";
        };
    return file.path("path").asText()
        + ": "
        + file.path("change").asText()
        + (said.isEmpty() ? "" : ": " + String.join(", ", said))
        + hidden;
  }
}
