package io.ssyncd.manual;

import io.ssyncd.cli.Version;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.SettingGroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.AutoComplete;
import picocli.CommandLine;

/** Writes the man pages and shell completions into a {@code share} directory. */
public final class ManPageGenerator {

  private final String date;
  private final String version = new Version().getVersion()[0];

  ManPageGenerator(String date) {
    this.date = date;
  }

  /**
   * Writes the generated files. The arguments are the output directory and the build timestamp. A
   * fixed timestamp makes the output reproducible.
   */
  public static void main(String[] args) throws IOException {
    LocalDate day = LocalDate.ofInstant(Instant.parse(args[1]), ZoneOffset.UTC);
    for (Map.Entry<String, String> file :
        new ManPageGenerator(day.toString()).generateFiles().entrySet()) {
      Path to = Path.of(args[0]).resolve(file.getKey());
      Files.createDirectories(to.getParent());
      Files.writeString(to, file.getValue());
    }
  }

  /** Returns the content of each generated file, indexed by its path relative to {@code share}. */
  Map<String, String> generateFiles() {
    CommandLine tool = io.ssyncd.ctl.Main.commandLine();
    CommandLine daemon = io.ssyncd.daemon.Main.commandLine();
    Map<String, String> files = new LinkedHashMap<>();
    files.put("man/man1/ssyncdctl.1", renderSsyncdctlPage(tool));
    files.put("man/man8/ssyncd.8", renderDaemonPage(daemon));
    files.put("man/man5/ssyncd.conf.5", renderConfigPage());
    for (CommandLine each : List.of(tool, daemon)) {
      String name = each.getCommandName();
      // Remove the shebang line, because the completion script is sourced and never executed.
      String bash = AutoComplete.bash(name, each).replaceFirst("^#!.*\n", "");
      files.put("bash-completion/completions/" + name, bash);
      files.put("zsh/site-functions/_" + name, ZshCompletion.generate(each));
    }
    return files;
  }

  private String renderSsyncdctlPage(CommandLine line) {
    TroffWriter page = new TroffWriter("ssyncdctl", 1, date, version);
    page.appendSectionHeading("NAME")
        .appendText("ssyncdctl - inspect and control the ssyncd on this host");
    page.appendSectionHeading("SYNOPSIS")
        .appendText("ssyncdctl [--socket PATH] [-o text|json] COMMAND [ARGUMENT...]");
    page.appendSectionHeading("DESCRIPTION");
    page.appendText(
        "Sends a command to the ssyncd on this host through its control socket, and prints the"
            + " response. Errors and progress reports go to standard error. In a terminal,"
            + " destructive commands ask for confirmation. ssyncdctl COMMAND --help describes a"
            + " single command.");
    CommandManPageRenderer commands = new CommandManPageRenderer(page);
    page.appendSectionHeading("OPTIONS");
    commands.appendOptions(line.getCommandSpec().options());
    page.appendSectionHeading("COMMANDS");
    Map<String, CommandLine> subcommands = line.getSubcommands();
    io.ssyncd.ctl.Main.commandNamesByHeading()
        .forEach(
            (words, names) -> {
              page.appendSubsectionHeading(words);
              for (String name : names) {
                CommandLine subcommand = subcommands.get(name);
                if (subcommand != null) {
                  commands.appendCommand(subcommand);
                }
              }
            });
    page.appendSectionHeading("EXAMPLES AND EXIT STATUS");
    page.appendText("Further examples are listed under each command above.");
    commands.appendFooter(line.getCommandSpec());
    page.appendSectionHeading("ENVIRONMENT");
    page.appendDefinitionTerm("SSYNCD_SOCKET")
        .appendText("The path of the daemon's control socket. --socket overrides this variable.");
    page.appendDefinitionTerm("NO_COLOR")
        .appendText(
            "If this variable is set, output is not coloured. Output that does not go to a terminal"
                + " is never coloured.");
    page.appendDefinitionTerm("JAVA_HOME")
        .appendText("The Java installation to use. The default is the java on PATH.");
    page.appendDefinitionTerm("SSYNCDCTL_JAVA_OPTS")
        .appendText("Additional options for the Java virtual machine.");
    page.appendSectionHeading("FILES");
    page.appendDefinitionTerm("/run/ssyncd/ssyncd.sock").appendText("The control socket.");
    return page.appendSectionHeading("SEE ALSO").appendText("ssyncd(8), ssyncd.conf(5)").toString();
  }

  private String renderDaemonPage(CommandLine line) {
    TroffWriter page = new TroffWriter("ssyncd", 8, date, version);
    page.appendSectionHeading("NAME")
        .appendText("ssyncd - replicate HAProxy stick tables between load balancers");
    page.appendSectionHeading("SYNOPSIS").appendText("ssyncd [OPTION...]");
    page.appendParagraph("ssyncd COMMAND [ARGUMENT...]");
    page.appendSectionHeading("DESCRIPTION");
    page.appendText(
        "ssyncd replicates sticky sessions between load balancers through a Raft log. It supports"
            + " HAProxy's stick tables, Pound's HTTP sessions, xt_recent tables and nftables maps."
            + " The leader reads new sessions from its proxy and kernel. The other balancers write"
            + " those sessions to their own proxy and kernel, so that clients keep their backends"
            + " after a failover. ssyncd can also replicate file sets, large shared directories,"
            + " and ZFS or btrfs datasets.");
    page.appendParagraph(
        "By default, the daemon runs in the foreground and logs to standard error. Use ssyncdctl(1)"
            + " to inspect and control it.");
    CommandManPageRenderer commands = new CommandManPageRenderer(page);
    page.appendSectionHeading("OPTIONS");
    commands.appendOptions(io.ssyncd.daemon.Main.generalOptions(line.getCommandSpec()));
    page.appendSectionHeading("PAIR MODE OPTIONS");
    page.appendText(
        "Pair mode runs two members without a configuration file, and accepts the flags of the C++"
            + " ssyncd.");
    commands.appendOptions(io.ssyncd.daemon.Main.pairModeOptions(line.getCommandSpec()));
    page.appendSectionHeading("COMMANDS");
    line.getSubcommands().values().forEach(commands::appendCommand);
    page.appendSectionHeading("EXAMPLES AND EXIT STATUS");
    page.appendText("The following examples show the usual ways to start ssyncd.");
    commands.appendFooter(line.getCommandSpec());
    page.appendSectionHeading("FILES");
    page.appendDefinitionTerm("/etc/ssyncd/ssyncd.conf")
        .appendText("The configuration file; see ssyncd.conf(5).");
    page.appendDefinitionTerm("/var/lib/ssyncd")
        .appendText(
            "The Raft log and its snapshots. They contain session keys, so only the daemon's user"
                + " can read them.");
    page.appendDefinitionTerm("/run/ssyncd/ssyncd.sock").appendText("The control socket.");
    return page.appendSectionHeading("SEE ALSO")
        .appendText("ssyncdctl(1), ssyncd.conf(5)")
        .toString();
  }

  private String renderConfigPage() {
    TroffWriter page = new TroffWriter("ssyncd.conf", 5, date, version);
    page.appendSectionHeading("NAME").appendText("ssyncd.conf - configuration file of ssyncd");
    page.appendSectionHeading("DESCRIPTION");
    page.appendText("This page describes every key of the configuration file of ssyncd(8).");
    ConfigurationReference.INTRODUCTION.forEach(
        text -> page.appendParagraph(text.replace("`", "")));
    page.appendSectionHeading("EXAMPLE").appendText(ConfigurationReference.EXAMPLE_TITLE);
    page.appendPreformattedBlock(ConfigurationReference.EXAMPLE.lines().toList());
    page.appendSectionHeading("KEYS");
    for (var section : ConfigurationReference.sections().entrySet()) {
      if (!section.getKey().isEmpty()) {
        page.appendSubsectionHeading(section.getKey());
      }
      for (SettingGroup.Entry entry : section.getValue()) {
        page.appendDefinitionTerm(entry.path())
            .appendText(entry.helpText())
            .appendIndentedParagraph(entry.setting().describeTypeAndDefault());
        page.appendText(
            entry.reload() != Reload.NONE
                ? "Applied by ssyncdctl reload."
                : "A change needs a restart.");
      }
    }
    page.appendSectionHeading("FILES")
        .appendDefinitionTerm("/etc/ssyncd/ssyncd.conf")
        .appendText("The default configuration file.");
    return page.appendSectionHeading("SEE ALSO").appendText("ssyncd(8), ssyncdctl(1)").toString();
  }
}
