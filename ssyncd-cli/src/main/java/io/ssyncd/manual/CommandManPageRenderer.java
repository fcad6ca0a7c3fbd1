package io.ssyncd.manual;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Renders a command's picocli help as parts of a man page. */
final class CommandManPageRenderer {
  private static final String EXAMPLE_INDENT = "  ";

  /**
   * Columns available for an example. On an 80-column terminal, man indents by 14 and leaves a
   * right margin of 2.
   */
  static final int EXAMPLE_WIDTH = 80 - 14 - 2;

  private static final Pattern COMMENTED = Pattern.compile("(.*?\\S) {2,}(\\S.*)");

  private final TroffWriter page;

  CommandManPageRenderer(TroffWriter page) {
    this.page = page;
  }

  void appendOptions(List<OptionSpec> options) {
    for (OptionSpec option : options) {
      page.appendDefinitionTerm(formatOptionNames(option)).appendText(formatDescription(option));
    }
  }

  /**
   * Appends a command's synopsis, description, options and examples. For a command group, appends
   * each subcommand instead.
   */
  void appendCommand(CommandLine line) {
    CommandSpec command = line.getCommandSpec();
    if (!line.getSubcommands().isEmpty()) {
      line.getSubcommands().values().forEach(this::appendCommand);
      return;
    }
    page.appendDefinitionTerm(synopsis(command));
    String[] description = command.usageMessage().description();
    for (int i = 0; i < description.length; i++) {
      if (i == 0) {
        page.appendText(description[i]);
      } else {
        page.appendIndentedParagraph(description[i]);
      }
    }
    visibleNonInheritedArguments(command).forEach(this::appendArgument);
    appendFooter(command);
  }

  /** Appends the footer of a command's help, which contains the examples. */
  void appendFooter(CommandSpec command) {
    List<String> verbatim = new ArrayList<>();
    StringBuilder text = new StringBuilder();
    for (String line : command.usageMessage().footer()) {
      if (line.startsWith(EXAMPLE_INDENT)) {
        appendBufferedParagraph(text);
        verbatim.addAll(wrapExample(line.substring(EXAMPLE_INDENT.length())));
      } else {
        if (!verbatim.isEmpty()) {
          page.appendPreformattedBlock(verbatim);
          verbatim.clear();
        }
        if (line.isBlank()) {
          appendBufferedParagraph(text);
        } else {
          text.append(text.isEmpty() ? "" : " ").append(line);
        }
      }
    }
    if (!verbatim.isEmpty()) {
      page.appendPreformattedBlock(verbatim);
    }
    appendBufferedParagraph(text);
  }

  /** Moves an example's trailing explanation to a comment line above it if the line is too wide. */
  private static List<String> wrapExample(String line) {
    Matcher both = COMMENTED.matcher(line);
    return line.length() > EXAMPLE_WIDTH && both.matches()
        ? List.of("# " + both.group(2), both.group(1))
        : List.of(line);
  }

  private void appendBufferedParagraph(StringBuilder text) {
    page.appendIndentedParagraph(text.toString());
    text.setLength(0);
  }

  private void appendArgument(ArgSpec argument) {
    String name =
        argument instanceof OptionSpec option ? formatOptionNames(option) : argument.paramLabel();
    page.appendIndentedParagraph(name + ": " + formatDescription(argument));
  }

  private static List<ArgSpec> visibleNonInheritedArguments(CommandSpec command) {
    List<ArgSpec> own = new ArrayList<>();
    command.positionalParameters().stream().filter(p -> !p.hidden()).forEach(own::add);
    command.options().stream().filter(o -> !o.inherited() && !o.hidden()).forEach(own::add);
    return own;
  }

  /** Returns a command's usage line, without the global options. */
  static String synopsis(CommandSpec command) {
    StringBuilder out = new StringBuilder(command.qualifiedName());
    for (ArgSpec argument : visibleNonInheritedArguments(command)) {
      if (argument instanceof OptionSpec option) {
        String text =
            option.longestName() + (option.arity().max() > 0 ? " " + option.paramLabel() : "");
        out.append(option.required() ? " " + text : " [" + text + "]");
      }
    }
    for (PositionalParamSpec parameter : command.positionalParameters()) {
      if (!parameter.hidden()) {
        String text = parameter.paramLabel() + (parameter.arity().max() > 1 ? "..." : "");
        out.append(parameter.required() ? " " + text : " [" + text + "]");
      }
    }
    return out.toString();
  }

  private static String formatOptionNames(OptionSpec option) {
    String names = String.join(", ", option.names());
    return option.arity().max() > 0 ? names + " " + option.paramLabel() : names;
  }

  private static String formatDescription(ArgSpec argument) {
    String text = String.join(" ", argument.description()).replace("%%", "%");
    String fallback = argument.defaultValue();
    return text.replace("${DEFAULT-VALUE}", fallback == null ? "" : stripEnvPlaceholder(fallback));
  }

  /**
   * Reduces {@code ${env:NAME:-value}} to {@code value}, so that the page does not depend on the
   * build environment.
   */
  private static String stripEnvPlaceholder(String defaultValue) {
    return defaultValue.replaceFirst("^\\$\\{env:[^:}]*:-(.*)}$", "$1");
  }
}
