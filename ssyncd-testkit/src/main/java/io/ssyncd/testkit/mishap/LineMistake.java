package io.ssyncd.testkit.mishap;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * A configuration file in which one random line was changed or deleted. The mistake never makes a
 * program use a path outside the testbed's directory.
 *
 * @param text the whole file with the mistake
 */
record LineMistake(String text, String description) {
  private static final Pattern TOKEN =
      Pattern.compile("/[a-zA-Z][\\w./-]*|\\d+(?:\\.\\d+){3}|[a-zA-Z_][\\w-]*|\\d+");

  /** Without one of these settings, the program would use a path on the real host. */
  private static final Pattern PROTECTS_HOST =
      Pattern.compile("data-dir|socket|Control|unix-bind|\\bpeer = ");

  private static final Map<String, String> OPPOSITES =
      Map.of(
          "true", "false",
          "false", "true",
          "strict", "priority",
          "BACKUP", "MASTER",
          "http", "tcp",
          "admin", "user");

  /**
   * Deletes a line, or changes one of its numbers, addresses, words or paths.
   *
   * @param testbed the directory whose paths may be changed
   */
  static LineMistake make(String original, Path testbed, Random random) {
    List<String> lines = new ArrayList<>(original.lines().toList());
    List<Integer> candidates =
        IntStream.range(0, lines.size())
            .filter(i -> !lines.get(i).strip().startsWith("#"))
            .filter(i -> !changeableTokens(lines.get(i), testbed).isEmpty())
            .boxed()
            .toList();
    int index = pick(candidates, random);
    String line = lines.get(index);
    String description;
    if (random.nextBoolean() && !PROTECTS_HOST.matcher(line).find()) {
      lines.remove(index);
      description = "deleted `" + line.strip() + "`";
    } else {
      List<MatchResult> tokens = changeableTokens(line, testbed);
      // Of two draws, the later token is more often a value. A mistyped keyword is easy to detect.
      int position = Math.max(random.nextInt(tokens.size()), random.nextInt(tokens.size()));
      MatchResult token = tokens.get(position);
      String changed =
          line.substring(0, token.start())
              + mistype(token.group(), random)
              + line.substring(token.end());
      lines.set(index, changed);
      description = "changed `" + line.strip() + "` to `" + changed.strip() + "`";
    }
    return new LineMistake(String.join("\n", lines) + "\n", description.replace(testbed + "/", ""));
  }

  private static List<MatchResult> changeableTokens(String line, Path testbed) {
    return TOKEN
        .matcher(line)
        .results()
        .filter(token -> !token.group().startsWith("/") || token.group().startsWith(testbed + "/"))
        .toList();
  }

  private static String mistype(String token, Random random) {
    String opposite = OPPOSITES.get(token);
    if (opposite != null) {
      return opposite;
    }
    String stem = token.substring(0, token.length() - 1);
    char last = token.charAt(token.length() - 1);
    if (!Character.isDigit(last)) {
      return token + last;
    }
    boolean isNumber = token.chars().allMatch(Character::isDigit);
    return switch (isNumber ? random.nextInt(3) : 0) {
      case 1 -> token + last;
      case 2 -> stem.isEmpty() ? "1" + token : stem;
      default -> stem + (last - '0' + 1 + random.nextInt(9)) % 10;
    };
  }

  static <T> T pick(List<T> choices, Random random) {
    return choices.get(random.nextInt(choices.size()));
  }
}
