package io.ssyncd.haproxy.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One command in the language of HAProxy's admin socket. Its text is ISO-8859-1.
 *
 * @param words without their escapes; each is {@linkplain AdminSocket#isQuotable quotable}
 * @param payload lines that are not empty, without a final line feed
 */
public record CliCommand(List<String> words, @Nullable String payload) {
  public static CliCommand of(String... words) {
    return new CliCommand(List.of(words), null);
  }

  /**
   * Parses a line as HAProxy does. A semicolon ends a command, and a backslash protects any
   * character. The result is not empty, but a command may have no words.
   */
  public static List<CliCommand> split(String line) {
    List<CliCommand> commands = new ArrayList<>();
    List<String> words = new ArrayList<>();
    StringBuilder word = new StringBuilder();
    for (int i = 0; i <= line.length(); i++) {
      char next = i < line.length() ? line.charAt(i) : ';';
      if (next == '\\') {
        word.append(i + 1 < line.length() ? line.substring(++i, i + 1) : "");
      } else if (next != ' ' && next != '\t' && next != ';') {
        word.append(next);
      } else if (!word.isEmpty()) {
        words.add(word.toString());
        word.setLength(0);
      }
      if (next == ';') {
        commands.add(new CliCommand(List.copyOf(words), null));
        words.clear();
      }
    }
    return commands;
  }

  /** Drops empty lines, because HAProxy would run the lines after them as commands. */
  public CliCommand withPayload(String text) {
    return new CliCommand(
        words, text.lines().filter(line -> !line.isEmpty()).collect(Collectors.joining("\n")));
  }

  /** Returns an empty text after the last word. */
  public String word(int index) {
    return index < words.size() ? words.get(index) : "";
  }

  public CliCommand withWord(int index, String word) {
    List<String> changed = new ArrayList<>(words);
    changed.set(index, word);
    return new CliCommand(changed, payload);
  }

  /** Returns whether the first words are those of a phrase such as {@code set server}. */
  public boolean startsWith(String phrase) {
    List<String> start = List.of(phrase.split(" ", -1));
    return words.size() >= start.size() && words.subList(0, start.size()).equals(start);
  }

  /** Returns the text that HAProxy parses as exactly this command once a line feed follows. */
  public String encode() {
    String line = words.stream().map(AdminSocket::quote).collect(Collectors.joining(" "));
    return payload == null ? line : line + " <<\n" + (payload.isEmpty() ? "" : payload + "\n");
  }

  /** Omits the arguments, because they can be private keys or the contents of maps. */
  @Override
  public String toString() {
    return (word(0) + " " + word(1)).strip();
  }
}
