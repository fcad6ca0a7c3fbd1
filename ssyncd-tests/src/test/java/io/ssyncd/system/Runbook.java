package io.ssyncd.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Extracts the shell commands from manual pages and groups them into steps by section heading. */
public final class Runbook {
  private static final Pattern HEADING = Pattern.compile("## (.*)");
  private static final Pattern COMMAND = Pattern.compile(" {4,}(lb\\d|all|ca|web\\d?)# (.*)");

  private final Map<String, List<Line>> steps = new LinkedHashMap<>();

  /** A command and the host to run it on. The host {@code all} means every balancer. */
  public record Line(String host, String command) {}

  /** Reads pages from the {@code docs} directory as one procedure, in the given order. */
  public static Runbook read(String... pages) {
    Runbook runbook = new Runbook();
    for (String page : pages) {
      runbook.add(Path.of("..", "docs", page));
    }
    return runbook;
  }

  private void add(Path file) {
    String step = "";
    try {
      for (String line : Files.readAllLines(file)) {
        Matcher heading = HEADING.matcher(line);
        Matcher command = COMMAND.matcher(line);
        if (heading.matches()) {
          step = heading.group(1);
          steps.put(step, new ArrayList<>());
        } else if (command.matches()) {
          steps.get(step).add(new Line(command.group(1), command.group(2)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the names of all steps, in order. */
  public List<String> steps() {
    return List.copyOf(steps.keySet());
  }

  public List<Line> commands(String step) {
    return steps.getOrDefault(step, List.of());
  }

  /** Returns the commands of all steps, in order. */
  public List<Line> commands() {
    return steps.values().stream().flatMap(List::stream).toList();
  }
}
