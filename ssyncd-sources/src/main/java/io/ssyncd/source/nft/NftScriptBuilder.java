package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Builds an nft script that adds or deletes elements. Each element has its own line, so that the
 * line number in an error identifies the element.
 */
final class NftScriptBuilder {
  private static final Pattern ERROR_LINE =
      Pattern.compile("/dev/stdin:(\\d+):[-0-9]+: Error: (?:Could not process rule: )?(.*)");

  /**
   * Limits the size of one nft command. If a command exceeds one 64 KB netlink message, nft's error
   * messages name the wrong element.
   */
  private static final int MAX_ELEMENTS_PER_COMMAND = 300;

  private final StringBuilder text = new StringBuilder();
  private final List<@Nullable Bytes> keysByLine = new ArrayList<>();
  private String command = "";
  private int elementsInCommand;

  /**
   * Appends an element to a command such as {@code delete element inet shop clients}, starting a
   * new command if necessary.
   */
  void appendElementToCommand(String commandPrefix, Bytes key, String element) {
    if (elementsInCommand == 0
        || elementsInCommand == MAX_ELEMENTS_PER_COMMAND
        || !commandPrefix.equals(command)) {
      endCommand();
      command = commandPrefix;
      appendLine(null, commandPrefix + " {");
    }
    elementsInCommand++;
    appendLine(key, element + ",");
  }

  private void appendLine(@Nullable Bytes key, String line) {
    text.append(line).append('\n');
    keysByLine.add(key);
  }

  /** Closes the current command, so that the next element starts a new one. */
  void endCommand() {
    if (elementsInCommand > 0) {
      appendLine(null, "}");
      elementsInCommand = 0;
    }
  }

  boolean isEmpty() {
    return keysByLine.isEmpty();
  }

  /** Closes the current command and returns the script text. */
  String build() {
    endCommand();
    return text.toString();
  }

  /**
   * Parses nft's error output into the key and the reason for each rejected element. Errors without
   * a script line number are ignored.
   */
  List<Refusal> parseRefusals(List<String> errorLines) {
    List<Refusal> refused = new ArrayList<>();
    for (String errorLine : errorLines) {
      Matcher matcher = ERROR_LINE.matcher(errorLine);
      if (matcher.matches()) {
        Bytes key = keysByLine.get(Integer.parseInt(matcher.group(1)) - 1);
        refused.add(new Refusal(key, refusalReasonForErrorText(matcher.group(2))));
      }
    }
    return refused;
  }

  private static Refusal.Why refusalReasonForErrorText(String text) {
    return switch (text) {
      case "No such file or directory" -> Refusal.Why.GONE;
      case "File exists" -> Refusal.Why.THERE;
      case "Too many open files in system" -> Refusal.Why.FULL;
      default -> Refusal.Why.OTHER;
    };
  }
}
