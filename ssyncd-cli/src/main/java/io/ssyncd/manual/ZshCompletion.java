package io.ssyncd.manual;

import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * Generates a zsh completion script, with one shell function per command and a description for each
 * option and subcommand.
 */
final class ZshCompletion {
  private final StringBuilder out = new StringBuilder();

  private ZshCompletion() {}

  static String generate(CommandLine line) {
    ZshCompletion generator = new ZshCompletion();
    String name = line.getCommandName();
    generator.out.append("#compdef ").append(name).append("\n# Made by the build of ssyncd.\n\n");
    generator.appendFunction(line, "_" + name);
    return generator.out.append("_").append(name).append(" \"$@\"\n").toString();
  }

  private void appendFunction(CommandLine line, String functionName) {
    Map<String, CommandLine> subcommands = line.getSubcommands();
    subcommands.forEach((name, sub) -> appendFunction(sub, functionName + "_" + name));
    CommandSpec command = line.getCommandSpec();
    out.append(functionName).append("() {\n  local state line curcontext=$curcontext\n");
    out.append("  _arguments -C");
    command.options().stream().filter(o -> !o.hidden()).forEach(this::appendOption);
    if (subcommands.isEmpty()) {
      command.positionalParameters().stream()
          .filter(p -> !p.hidden())
          .forEach(this::appendParameter);
      out.append("\n}\n\n");
      return;
    }
    out.append(" \\\n    '1: :->verb' '*:: :->words'\n");
    out.append("  case $state in\n    verb)\n      local -a verbs=(\n");
    subcommands.forEach(
        (name, sub) ->
            out.append("        ")
                .append(shellQuote(name + ":" + shortDescription(sub.getCommandSpec())))
                .append('\n'));
    out.append("      )\n      _describe verb verbs ;;\n    words)\n      case $words[1] in\n");
    for (String name : subcommands.keySet()) {
      out.append("        ").append(name).append(") ");
      out.append(functionName).append('_').append(name).append(" ;;\n");
    }
    out.append("      esac ;;\n  esac\n}\n\n");
  }

  private void appendOption(OptionSpec option) {
    String allNames = String.join(" ", option.names());
    String description = escapeDescription(shortDescription(option));
    String argument = option.arity().max() > 0 ? labelAndAction(option) : "";
    for (String name : option.names()) {
      appendSpec("(%s)%s[%s]%s".formatted(allNames, name, description, argument));
    }
  }

  private void appendParameter(PositionalParamSpec parameter) {
    String position = (parameter.index().min() + 1) + (parameter.required() ? "" : ":");
    appendSpec((parameter.arity().max() > 1 ? "*" : position) + labelAndAction(parameter));
  }

  private void appendSpec(String spec) {
    out.append(" \\\n    ").append(shellQuote(spec));
  }

  /**
   * Returns the zsh action that completes an argument: a list of choices, a file, a directory, or
   * nothing.
   */
  private static String completionAction(ArgSpec argument) {
    String label = argument.paramLabel();
    if (label.matches("[a-z]+(\\|[a-z]+)+")) {
      return "(" + label.replace('|', ' ') + ")";
    }
    return label.matches("FILE|PATH") ? "_files" : label.equals("DIR") ? "_files -/" : " ";
  }

  private static String labelAndAction(ArgSpec argument) {
    return ":" + argument.paramLabel().replace(":", "\\:") + ":" + completionAction(argument);
  }

  private static String shortDescription(ArgSpec argument) {
    return String.join(" ", argument.description()).replaceAll(" ?\\(?\\$\\{[^}]*}\\)?", "");
  }

  private static String shortDescription(CommandSpec command) {
    return command.usageMessage().description()[0];
  }

  private static String escapeDescription(String text) {
    return text.replaceAll("([\\[\\]:])", "\\\\$1");
  }

  private static String shellQuote(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
