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

/** Runs the Java runtime's {@code keytool} program as a child process. */
final class Keytool {
  private static final long TIMEOUT_SECONDS = 60;

  /**
   * The key store password is passed in this environment variable, because other users can see
   * command-line arguments.
   */
  private static final String PASSWORD_ENV_VARIABLE = "SSYNCD_STORE_PASSWORD";

  private Keytool() {}

  /**
   * Generates a key pair and its certificate in the key store.
   *
   * @param store the PKCS#12 key store file that keytool modifies
   * @param arguments additional keytool arguments, such as the subject, signer and validity
   * @throws IOException if keytool is missing or fails; the message includes its output
   */
  static void generateKeyPair(Path store, char[] password, String... arguments) throws IOException {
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
    command.addAll(List.of("-storepass:env", PASSWORD_ENV_VARIABLE));
    command.addAll(List.of("-keyalg", "EC", "-groupname", "secp256r1"));
    command.addAll(List.of("-sigalg", "SHA256withECDSA"));
    command.addAll(List.of(arguments));

    Path outputFile = Files.createTempFile(store.getParent(), "keytool", ".out");
    try (ChildProcess child =
        new ProcessLauncher(command)
            .mergeErrorsIntoOutput()
            .redirectOutputTo(outputFile)
            .withEnvironmentVariable(PASSWORD_ENV_VARIABLE, new String(password))
            .editEnvironment(environment -> environment.remove("JDK_JAVA_OPTIONS"))
            .start()) {
      child.process().getOutputStream().close();
      if (!child.awaitExit(Duration.ofSeconds(TIMEOUT_SECONDS))) {
        throw new IOException("keytool did not finish within " + TIMEOUT_SECONDS + " s.");
      }
      if (child.process().exitValue() != 0) {
        throw new IOException(
            "keytool failed: " + Files.readString(outputFile, StandardCharsets.UTF_8).strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("The command was interrupted while keytool was running.", e);
    }
  }
}
