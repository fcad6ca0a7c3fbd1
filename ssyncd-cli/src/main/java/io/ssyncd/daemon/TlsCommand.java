package io.ssyncd.daemon;

import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.tls.Authority;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements {@code ssyncd tls}, which creates member certificates for operators who have no
 * certificate authority of their own.
 */
@Command(
    name = "tls",
    mixinStandardHelpOptions = true,
    subcommands = {TlsCommand.InitSubcommand.class, TlsCommand.MemberSubcommand.class},
    description = {
      "Creates the TLS certificates with which members authenticate each other. Existing files are"
          + " never overwritten.",
      ""
    },
    footer = {
      "",
      "Examples:",
      "  ssyncd tls init --cluster prod --member lb1 --member lb2 --member lb3",
      "  ssyncd tls member lb4                   add a member, using the same CA",
      "  ssyncd tls member lb1 --out renewed     renew an expiring certificate",
      "",
      "You can use your own CA instead. Each certificate needs the subject alternative",
      "name URI:ssyncd://CLUSTER/MEMBER. If a certificate has an extended key usage,",
      "the usage must include clientAuth and serverAuth."
    })
final class TlsCommand implements Callable<Integer> {
  private static final String DEFAULT_DIRECTORY = "ssyncd-tls";
  private static final String DEFAULT_VALIDITY_DAYS = "825";

  @Spec private @Nullable CommandSpec spec;

  @Override
  public Integer call() {
    throw new CommandLine.ParameterException(
        Objects.requireNonNull(spec).commandLine(), "Specify a subcommand: init or member.");
  }

  /** Implements {@code ssyncd tls init}, which creates a CA and the first member certificates. */
  @Command(
      name = "init",
      mixinStandardHelpOptions = true,
      sortOptions = false,
      description = "Creates a CA for a cluster and a certificate for each member.")
  static final class InitSubcommand extends IssuingSubcommand {
    @Option(
        names = "--cluster",
        required = true,
        paramLabel = "NAME",
        description =
            "The cluster's name, as set by cluster.name in ssyncd.conf. If that key is not set, the"
                + " name is \"ssyncd\".")
    private String cluster = "";

    @Option(
        names = "--member",
        required = true,
        paramLabel = "NAME",
        description = "A member's name. Repeat the option for each member.")
    private List<String> members = List.of();

    @Option(
        names = "--dir",
        defaultValue = DEFAULT_DIRECTORY,
        paramLabel = "DIR",
        description = "The output directory, created if missing (default: ${DEFAULT-VALUE}).")
    private Path dir = Path.of(DEFAULT_DIRECTORY);

    @Option(
        names = "--days",
        defaultValue = DEFAULT_VALIDITY_DAYS,
        paramLabel = "N",
        description =
            "Days for which the members' certificates are valid (default: ${DEFAULT-VALUE}).")
    private int days;

    @Override
    void run(PrintWriter output) throws IOException {
      Set<String> names = validateNames(members);
      validateNames(List.of(cluster));
      printProgress("Creating the CA of cluster " + cluster + ".");
      issueCertificates(Authority.create(dir, cluster), names, days, dir);
      printSetupInstructions(output, dir, names);
    }
  }

  /**
   * Implements {@code ssyncd tls member}, which issues or renews member certificates with an
   * existing CA.
   */
  @Command(
      name = "member",
      mixinStandardHelpOptions = true,
      sortOptions = false,
      description = "Creates a certificate for a new member, or renews a member's certificate.")
  static final class MemberSubcommand extends IssuingSubcommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "1..*",
        description = "The names of one or more members.")
    private List<String> members = List.of();

    @Option(
        names = "--dir",
        defaultValue = DEFAULT_DIRECTORY,
        paramLabel = "DIR",
        description =
            "The directory in which ssyncd tls init created the CA (default: ${DEFAULT-VALUE}).")
    private Path dir = Path.of(DEFAULT_DIRECTORY);

    @Option(
        names = "--out",
        paramLabel = "DIR",
        description = "The output directory, created if missing (default: the CA's directory).")
    private @Nullable Path out;

    @Option(
        names = "--days",
        defaultValue = DEFAULT_VALIDITY_DAYS,
        paramLabel = "N",
        description = "Days for which the certificate is valid (default: ${DEFAULT-VALUE}).")
    private int days;

    @Override
    void run(PrintWriter output) throws IOException {
      Path to = out == null ? dir : out;
      Set<String> names = validateNames(members);
      issueCertificates(Authority.open(dir), names, days, to);
      output.println("Created in " + to.toAbsolutePath() + ":");
      printWhereToCopyMemberCertificates(output, names);
      output.println("A running daemon loads replaced certificate files automatically.");
    }
  }

  /** A subcommand that issues certificates, and reports an I/O error with an exit code. */
  @Command
  private abstract static class IssuingSubcommand implements Callable<Integer> {
    @Spec private CommandSpec spec = CommandSpec.create();

    abstract void run(PrintWriter output) throws IOException;

    @Override
    public Integer call() {
      try {
        run(spec.commandLine().getOut());
        return ExitCode.OK;
      } catch (IOException e) {
        spec.commandLine().getErr().println(e.getMessage());
        return ExitCode.REFUSED;
      }
    }

    void issueCertificates(
        Authority authority, Set<String> members, int validityDays, Path directory)
        throws IOException {
      int number = 0;
      for (String member : members) {
        number++;
        printProgress(
            "Creating the key and certificate of %s (%s of %s)."
                .formatted(member, number, members.size()));
        authority.issue(member, validityDays, directory);
      }
    }

    /**
     * Prints a progress line and flushes it, because the following key generation takes seconds.
     */
    void printProgress(String step) {
      spec.commandLine().getErr().println(step);
      spec.commandLine().getErr().flush();
    }

    Set<String> validateNames(List<String> names) {
      for (String each : names) {
        if (!SettingsFile.isValidClusterOrMemberName(each)) {
          throw new CommandLine.ParameterException(
              spec.commandLine(),
              "\""
                  + each
                  + "\" is not a valid name. Use up to 63 letters, digits, dots and hyphens.");
        }
      }
      return new LinkedHashSet<>(names);
    }
  }

  private static void printSetupInstructions(
      PrintWriter out, Path certificateDirectory, Set<String> memberNames) {
    out.println("Created in " + certificateDirectory.toAbsolutePath() + ":");
    out.println("  " + Authority.CERTIFICATE + "   copy to every member");
    out.println(
        "  "
            + Authority.KEY
            + "   do not copy; keep it secret, because it can certify new members");
    printWhereToCopyMemberCertificates(out, memberNames);
    out.println();
    out.println("Copy the files to /etc/ssyncd on each member.");
    out.println("Make each key file readable only by the daemon's user.");
    out.println("Put this block in the cluster section of every ssyncd.conf:");
    out.println();
    out.println("    tls {");
    out.println("      certificate = /etc/ssyncd/${ssyncd.node}.crt");
    out.println("      key = /etc/ssyncd/${ssyncd.node}.key");
    out.println("      ca = /etc/ssyncd/" + Authority.CERTIFICATE);
    out.println("    }");
  }

  private static void printWhereToCopyMemberCertificates(PrintWriter out, Set<String> names) {
    names.forEach(
        each -> out.println("  " + each + ".crt, " + each + ".key   copy to " + each + " only"));
  }
}
