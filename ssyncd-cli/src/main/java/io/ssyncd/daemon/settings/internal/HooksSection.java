package io.ssyncd.daemon.settings.internal;

import io.ssyncd.daemon.hooks.HookConfig;
import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.source.program.ProgramFile;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.time.Duration;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads the configuration section {@code hooks}, which names the programs to run when this member's
 * state changes.
 */
final class HooksSection {
  static final SettingGroup SETTINGS = new SettingGroup("hooks", Reload.HOOKS);

  static {
    for (HookEvent event : HookEvent.values()) {
      SETTINGS.add(ConfigSection.command(event.configKey()), event.helpText());
    }
  }

  private static final Setting<Duration> TIMEOUT =
      SETTINGS.add(
          Setting.duration(
              "timeout", Duration.ofSeconds(10), Duration.ofMillis(100), Duration.ofMinutes(10)),
          "Sets how long a hook may run before ssyncd kills it and its child processes.");

  private HooksSection() {}

  static HookConfig read(ConfigSection hooks) {
    SortedMap<HookEvent, List<String>> commands = new TreeMap<>();
    for (HookEvent event : HookEvent.values()) {
      Setting<List<String>> setting = ConfigSection.command(event.configKey());
      if (setting.isSet(hooks)) {
        List<String> command = setting.read(hooks);
        if (command.isEmpty() || command.get(0).isEmpty()) {
          setting.reject(
              hooks, "must be the path of a program, or a list of that path and its arguments");
          continue;
        }
        ProgramFile.objection(command.get(0))
            .ifPresent(why -> setting.reject(hooks, "cannot be run: " + why));
        commands.put(event, command);
      }
    }
    Duration timeout = TIMEOUT.read(hooks);
    hooks.reportUnknownKeys();
    return new HookConfig(commands, timeout);
  }
}
