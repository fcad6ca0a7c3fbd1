package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCommand;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The admin socket's commands for certificates. A failure is a text without key material. */
record SslCommands(AdminSocket socket) {
  /** The value of a certificate that {@code new ssl cert} has created. */
  static final String EMPTY = "empty";

  static final String SUCCESS = "Success!";
  static final Pattern TRANSACTION =
      Pattern.compile("Transaction (created|updated) for certificate (.*)!");

  private static final Pattern FINGERPRINT = Pattern.compile("(?m)^SHA1 FingerPrint: (\\w+)");
  private static final Pattern LISTED = Pattern.compile("(?md)^([^# ]\\S*):(\\d+)(.*)$");

  /** One line of a {@code crt-list}. Its text starts with the certificate's name. */
  record Line(String certificate, String number, String text) {}

  private String run(String... words) throws IOException, InterruptedException {
    return run(CliCommand.of(words));
  }

  private String run(CliCommand command) throws IOException, InterruptedException {
    return socket.call(command.encode()).strip();
  }

  private static String failureUnless(boolean success, String response) {
    return success ? "" : response.replace('\n', ' ');
  }

  /** Returns the fingerprint or {@link #EMPTY}, or nothing if the name is unknown. */
  List<String> read(String name) throws IOException, InterruptedException {
    String response = run("show", "ssl", "cert", name);
    Matcher fingerprint = FINGERPRINT.matcher(response);
    return fingerprint.find()
        ? List.of(fingerprint.group(1))
        : response.startsWith("Filename: ") ? List.of(EMPTY) : List.of();
  }

  /** Returns the certificate of the open transaction, or an empty text. */
  String readTransaction() throws IOException, InterruptedException {
    return run("show", "ssl", "cert")
        .lines()
        .filter(line -> line.startsWith("*"))
        .findFirst()
        .orElse("*")
        .substring(1);
  }

  void abort(String name) throws IOException, InterruptedException {
    var unused = run("abort", "ssl", "cert", name);
  }

  String create(String name) throws IOException, InterruptedException {
    String response = run("new", "ssl", "cert", name);
    return failureUnless(response.startsWith("New empty"), response);
  }

  String delete(String name) throws IOException, InterruptedException {
    String response = run("del", "ssl", "cert", name);
    return failureUnless(response.startsWith("Certificate '"), response);
  }

  /**
   * @param parts the payloads by extension. The main one comes first, because it resets the key.
   */
  String replace(String name, SortedMap<String, String> parts)
      throws IOException, InterruptedException {
    boolean ownsTransaction = false;
    String failure = "";
    for (Map.Entry<String, String> part : parts.entrySet()) {
      String file = part.getKey().isEmpty() ? name : name + "." + part.getKey();
      String response = run(CliCommand.of("set", "ssl", "cert", file).withPayload(part.getValue()));
      failure = failureUnless(TRANSACTION.matcher(response).find(), response);
      if (!failure.isEmpty()) {
        break;
      }
      ownsTransaction = true;
    }
    if (failure.isEmpty()) {
      String response = run("commit", "ssl", "cert", name);
      failure = failureUnless(response.endsWith(SUCCESS), response);
    }
    if (!failure.isEmpty() && ownsTransaction) {
      abort(name);
    }
    return failure;
  }

  /** Returns null if the list is unknown. */
  @Nullable List<Line> readList(String list) throws IOException, InterruptedException {
    // HAProxy prints a NUL after the protocols of "alpn".
    String response = run("show", "ssl", "crt-list", "-n", list).replace("\0", "");
    return !response.startsWith("# ")
        ? null
        : LISTED
            .matcher(response)
            .results()
            .map(line -> new Line(line.group(1), line.group(2), line.group(1) + line.group(3)))
            .toList();
  }

  String addLine(String list, String text) throws IOException, InterruptedException {
    String response = run(CliCommand.of("add", "ssl", "crt-list", list).withPayload(text));
    return failureUnless(response.endsWith(SUCCESS), response);
  }

  String deleteLine(String list, Line line) throws IOException, InterruptedException {
    String response = run("del", "ssl", "crt-list", list, line.certificate() + ":" + line.number());
    return failureUnless(response.contains(" deleted in "), response);
  }
}
