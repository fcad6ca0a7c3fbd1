package io.ssyncd.ctl;

import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.Column.Overflow;
import picocli.CommandLine.Help.TextTable;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Renders the command list in the help output, grouped under headings. */
final class GroupedCommandListRenderer implements IHelpSectionRenderer {
  private static final int INDENT = 2;

  static void replaceDefaultCommandList(CommandLine line) {
    Map<String, IHelpSectionRenderer> sections = line.getHelpSectionMap();
    sections.put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING, unused -> "%n".formatted());
    sections.put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, new GroupedCommandListRenderer());
  }

  @Override
  public String render(Help help) {
    int names =
        CommandGroup.allCommandsByName().keySet().stream().mapToInt(String::length).max().orElse(0)
            + INDENT
            + 2;
    int width = help.commandSpec().usageMessage().width();
    StringBuilder out = new StringBuilder();
    for (CommandGroup group : CommandGroup.values()) {
      out.append(help.colorScheme().text("@|bold " + group.heading() + ":|@%n".formatted()));
      TextTable table =
          TextTable.forColumns(
              help.colorScheme(),
              new Column(names, INDENT, Overflow.SPAN),
              new Column(width - names, 0, Overflow.WRAP));
      Map<String, CommandLine> commands = help.commandSpec().subcommands();
      for (String commandName : group.commandNames()) {
        CommandLine command = commands.get(commandName);
        if (command != null) {
          table.addRowValues(
              help.colorScheme().commandText(commandName),
              help.colorScheme().text(command.getCommandSpec().usageMessage().description()[0]));
        }
      }
      out.append(table);
    }
    return out.toString();
  }
}
