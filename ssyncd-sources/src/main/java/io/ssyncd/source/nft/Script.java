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
final class Script {
  private static final Pattern COMPLAINT =
      Pattern.compile("/dev/stdin:(\\d+):[-0-9]+: Error: (?:Could not process rule: )?(.*)");

  /** nft blames the wrong element for an error if a command exceeds one 64 KB netlink message. */
  private static final int IN_A_COMMAND = 300;

  private final StringBuilder text = new StringBuilder();
  private final List<@Nullable Bytes> keys = new ArrayList<>();
  private String command = "";
  private int inCommand;

  /**
   * Appends an element to a command such as {@code delete element inet shop clients}, starting a
   * new command if necessary.
   */
  void add(String to, Bytes key, String element) {
    if (inCommand == 0 || inCommand == IN_A_COMMAND || !to.equals(command)) {
      end();
      command = to;
      line(null, to + " {");
    }
    inCommand++;
    line(key, element + ",");
  }

  private void line(@Nullable Bytes key, String line) {
    text.append(line).append('\n');
    keys.add(key);
  }

  /** Closes the current command, so that the next element starts a new one. */
  void end() {
    if (inCommand > 0) {
      line(null, "}");
      inCommand = 0;
    }
  }

  boolean isEmpty() {
    return keys.isEmpty();
  }

  /** Closes the current command and returns the script text. */
  String text() {
    end();
    return text.toString();
  }

  /**
   * Converts nft's error lines to refusals. Lines that do not refer to a line of the script are
   * ignored.
   */
  List<Refusal> refusals(List<String> complaints) {
    List<Refusal> refused = new ArrayList<>();
    for (String complaint : complaints) {
      Matcher matcher = COMPLAINT.matcher(complaint);
      if (matcher.matches()) {
        Bytes key = keys.get(Integer.parseInt(matcher.group(1)) - 1);
        refused.add(new Refusal(key, why(matcher.group(2))));
      }
    }
    return refused;
  }

  private static Refusal.Why why(String text) {
    return switch (text) {
      case "No such file or directory" -> Refusal.Why.GONE;
      case "File exists" -> Refusal.Why.THERE;
      case "Too many open files in system" -> Refusal.Why.FULL;
      default -> Refusal.Why.OTHER;
    };
  }
}
