package io.ssyncd.haproxy.override;

import com.google.common.collect.Sets;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs commands for certificates in one HAProxy process, and turns their results into records. A
 * transaction exists only in that process until its commit. Not thread-safe.
 */
public final class CertificateChanges {
  private static final List<String> COMMANDS =
      List.of(
          "new ssl cert",
          "set ssl cert",
          "commit ssl cert",
          "abort ssl cert",
          "del ssl cert",
          "add ssl crt-list",
          "del ssl crt-list");

  private static final Pattern PRIVATE_KEY =
      Pattern.compile("(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----");

  private static final Duration ABANDONED = Duration.ofSeconds(10);

  private final CertificateStore store;

  /** The certificate of the open transaction, if this object knows all its payloads. */
  private String stagedName = "";

  private long stagedMs;
  private final SortedMap<String, String> staged = new TreeMap<>();

  CertificateChanges(CertificateStore store) {
    this.store = store;
  }

  /** Returns whether a command changes a certificate or a {@code crt-list}. */
  public static boolean isChange(CliCommand command) {
    return COMMANDS.stream().anyMatch(command::startsWith);
  }

  void run(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    CliCommand command = change.call.command();
    if (command.word(2).equals("crt-list")) {
      editList(pass, change);
    } else if (command.word(0).equals("set")) {
      stage(pass, change);
    } else if (command.word(0).equals("commit")) {
      commit(pass, change);
    } else if (!command.word(0).equals("abort")) {
      createOrDelete(pass, change);
    } else if (change.runOn(pass.socket).startsWith("Transaction aborted")) {
      forgetTransaction();
    }
  }

  /**
   * Aborts a transaction that a client of the cluster socket has abandoned. Returns false if
   * another one is open, which a write would join.
   */
  boolean clearTransaction(Pass pass) throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    String open = ssl.readTransaction();
    if (open.isEmpty()) {
      return true;
    } else if (!open.equals(stagedName) || Math.abs(pass.nowMs - stagedMs) < ABANDONED.toMillis()) {
      return false;
    }
    ssl.abort(open);
    forgetTransaction();
    return true;
  }

  private void forgetTransaction() {
    stagedName = "";
    staged.clear();
  }

  private void stage(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    if (!store.canShare()) {
      throw new RefusedCommandException(
          "the members do not use TLS (cluster.tls), so a private key would travel in clear text");
    }
    CliCommand command = change.call.command();
    Matcher transaction = SslCommands.TRANSACTION.matcher(change.runOn(pass.socket));
    if (transaction.find()) {
      String name = transaction.group(2);
      if (transaction.group(1).equals("created")) {
        forgetTransaction();
        stagedName = name;
      }
      stagedMs = pass.nowMs;
      String file = command.word(3);
      String extension = file.equals(name) ? "" : file.substring(file.lastIndexOf('.') + 1);
      staged.put(extension, Objects.requireNonNullElse(command.payload(), ""));
    }
  }

  private void commit(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    String name = change.call.command().word(3);
    if (!name.equals(stagedName)) {
      throw new RefusedCommandException(
          "no \"set ssl cert\" on this socket has begun a transaction for this certificate");
    }
    SortedMap<String, String> parts = withEarlierParts(pass, change.scope);
    byte[] bundle = CertificateStore.encode(parts);
    if (bundle.length > CertificateStore.MAX_BYTES) {
      throw new RefusedCommandException(
          "the certificate exceeds " + (CertificateStore.MAX_BYTES >> 10) + " KiB");
    }
    String hash;
    try {
      hash = store.add(bundle);
    } catch (IOException e) {
      throw new RefusedCommandException("the certificate cannot be saved (" + e + ")");
    }
    SslCommands ssl = new SslCommands(pass.socket);
    Loaded loaded = load(pass, change, ssl.read(name), hash);
    if (change.runOn(pass.socket).endsWith(SslCommands.SUCCESS)) {
      forgetTransaction();
      Occurrence.Anchor anchor = new Occurrence.Anchor(hash, 0, 0);
      // An equal fingerprint does not show an equal chain.
      CertificateFile file = CertificateFile.read(change.scope, pass.process.started());
      long rank = file != null && file.equalsPayloads(parts) ? Occurrence.IN_FILE : 0;
      add(
          pass,
          change,
          CertificateWriter.CERTIFICATE,
          Lists.map(
              ssl.read(name),
              value -> new Occurrence(value, anchor, Occurrence.Anchor.NONE, 0, rank)),
          loaded);
    }
  }

  /** A transaction starts from the current certificate, which a new process does not have. */
  private SortedMap<String, String> withEarlierParts(Pass pass, Scope scope)
      throws InterruptedException {
    Applied entry = pass.ledger.get(scope, CertificateWriter.CERTIFICATE);
    SortedMap<String, String> earlier =
        entry != null && entry.isInForce() && !entry.subject().isEmpty()
            ? store.find(entry.subject())
            : null;
    SortedMap<String, String> parts = new TreeMap<>();
    if (earlier != null && !staged.containsKey("")) {
      parts.putAll(earlier);
    } else if (earlier != null && !PRIVATE_KEY.matcher(String.join("", staged.values())).find()) {
      PRIVATE_KEY
          .matcher(String.join("\n", earlier.values()))
          .results()
          .forEach(key -> parts.put("key", key.group()));
    }
    parts.putAll(staged);
    return parts;
  }

  private static void createOrDelete(Pass pass, Change change)
      throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    String name = change.call.command().word(3);
    List<String> before = ssl.read(name);
    Loaded loaded = load(pass, change, before, "");
    var unused = change.runOn(pass.socket);
    List<String> after = ssl.read(name);
    if (!after.equals(before)) {
      List<Occurrence> result = Lists.map(after, value -> Occurrence.appended(value, 0));
      add(pass, change, CertificateWriter.CERTIFICATE, result, loaded);
    }
  }

  private static Loaded load(Pass pass, Change change, List<String> current, String bundle) {
    return CertificateWriter.load(
        pass, change.scope, CertificateWriter.CERTIFICATE, current, bundle);
  }

  /** Compares the whole list, because HAProxy completes a relative name with {@code crt-base}. */
  private static void editList(Pass pass, Change change) throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    String list = OverrideKind.nameOf(change.scope);
    List<SslCommands.Line> before = ssl.readList(list);
    var unused = change.runOn(pass.socket);
    List<SslCommands.Line> after = ssl.readList(list);
    if (before == null || after == null) {
      return;
    }
    Set<String> certificates = new TreeSet<>();
    Sets.symmetricDifference(Set.copyOf(before), Set.copyOf(after))
        .forEach(line -> certificates.add(line.certificate()));
    for (String key : certificates) {
      List<String> current = CertificateWriter.textsOf(before, key);
      Map<String, String> sources = CertificateWriter.sourcesOf(pass.record(change.scope, key));
      String payload = change.call.command().payload();
      List<Occurrence> result = new ArrayList<>();
      for (String text : CertificateWriter.textsOf(after, key)) {
        String source =
            payload == null || current.contains(text) ? sources.getOrDefault(text, text) : payload;
        result.add(
            new Occurrence(
                text,
                new Occurrence.Anchor(source, 0, 0),
                Occurrence.Anchor.NONE,
                0,
                Occurrence.IN_FILE));
      }
      add(pass, change, key, result, CertificateWriter.load(pass, change.scope, key, current, ""));
    }
  }

  private static void add(
      Pass pass, Change change, String key, List<Occurrence> result, Loaded loaded) {
    OverrideRecord record = pass.newRecord(change, key, result, loaded, null);
    change.records.add(record);
    pass.adopt(key, record, loaded, record.values());
  }
}
