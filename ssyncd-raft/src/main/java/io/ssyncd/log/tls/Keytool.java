package io.ssyncd.log.tls;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The JDK's {@code keytool}, which every Java run-time of a distribution has, as a process. */
final class Keytool {
  private static final long PATIENCE_SECONDS = 60;

  /** The password is in the environment, where other users do not see it, unlike arguments. */
  private static final String VARIABLE = "SSYNCD_STORE_PASSWORD";

  private final Path store;
  private final String password;

  /**
   * @param store the PKCS#12 file that it works on
   */
  Keytool(Path store, char[] password) {
    this.store = store;
    this.password = new String(password);
  }

  /**
   * Makes a key and its certificate.
   *
   * @param arguments beside the store: who it is for, who signs, how long
   * @throws IOException if there is no keytool, or with what it said
   */
  void generate(String... arguments) throws IOException {
    Path program = Path.of(System.getProperty("java.home"), "bin", "keytool");
    if (!Files.isExecutable(program)) {
      throw new IOException(
          "Cannot create certificates because "
              + program
              + " does not exist. Use a Java runtime that includes keytool.");
    }
    List<String> command = new ArrayList<>();
    command.add(program.toString());
    command.addAll(
        List.of("-J-Duser.language=en", "-J-XX:TieredStopAtLevel=1", "-genkeypair", "-noprompt"));
    command.addAll(List.of("-storetype", "PKCS12", "-keystore", store.toString()));
    command.addAll(List.of("-storepass:env", VARIABLE));
    command.addAll(List.of("-keyalg", "EC", "-groupname", "secp256r1"));
    command.addAll(List.of("-sigalg", "SHA256withECDSA"));
    command.addAll(List.of(arguments));
    run(command);
  }

  private void run(List<String> command) throws IOException {
    Path said = Files.createTempFile(store.getParent(), "keytool", ".out");
    try (ChildProcess child =
        new ProcessLauncher(command)
            .mergeErrorsIntoOutput()
            .outputTo(said)
            .variable(VARIABLE, password)
            .editEnvironment(environment -> environment.remove("JDK_JAVA_OPTIONS"))
            .start()) {
      child.process().getOutputStream().close();
      if (!child.awaitExit(Duration.ofSeconds(PATIENCE_SECONDS))) {
        throw new IOException("keytool did not finish within " + PATIENCE_SECONDS + " s.");
      }
      if (child.process().exitValue() != 0) {
        throw new IOException(
            "keytool failed: " + Files.readString(said, StandardCharsets.UTF_8).strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("The command was interrupted while keytool was running.", e);
    }
  }
}
