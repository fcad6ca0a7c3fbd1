package io.ssyncd.daemon.hooks;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The configured hook programs and their timeout.
 *
 * @param commands the program and arguments for each event, which run without a shell
 * @param timeout the time after which a hook and its child processes are killed
 */
public record HookConfig(SortedMap<HookEvent, List<String>> commands, Duration timeout) {
  public HookConfig {
    SortedMap<HookEvent, List<String>> copy = new TreeMap<>();
    commands.forEach((event, command) -> copy.put(event, List.copyOf(command)));
    commands = Collections.unmodifiableSortedMap(copy);
  }
}
