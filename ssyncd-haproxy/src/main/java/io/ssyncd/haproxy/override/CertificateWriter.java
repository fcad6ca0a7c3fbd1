package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * Applies the overrides of certificates and of {@code crt-list} entries. A certificate's value is
 * its fingerprint, and its anchor is the hash of its bundle in the {@link CertificateStore}. An
 * entry's key is the certificate's name, and its values are the lines that name it.
 */
final class CertificateWriter implements Subjects {
  /** No certificate in a list has this name, because the lists have no quoting. */
  static final String CERTIFICATE = "ssl cert";

  private static final Duration INTERVAL = Duration.ofSeconds(10);
  private static final Duration INTERVAL_PER_SCOPE = Duration.ofMillis(100);

  private final CertificateStore store;
  private final CertificateChanges changes;

  /** Whether the store may have bundles that no override needs. */
  private boolean untidy = true;

  CertificateWriter(CertificateStore store) {
    this.store = store;
    this.changes = new CertificateChanges(store);
  }

  /** Returns null if HAProxy lacks the list. */
  private static @Nullable List<String> read(Pass pass, Scope scope, String key)
      throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    if (key.equals(CERTIFICATE)) {
      return ssl.read(OverrideKind.nameOf(scope));
    }
    List<SslCommands.Line> lines = ssl.readList(OverrideKind.nameOf(scope));
    return lines == null ? null : textsOf(lines, key);
  }

  static List<String> textsOf(List<SslCommands.Line> lines, String certificate) {
    return lines.stream()
        .filter(line -> line.certificate().equals(certificate))
        .map(SslCommands.Line::text)
        .toList();
  }

  /**
   * @param current what HAProxy had before the change
   * @param bundle the hash of the change's bundle, or empty
   */
  static Loaded load(Pass pass, Scope scope, String key, List<String> current, String bundle) {
    Applied entry = pass.ledger.get(scope, key);
    CertificateFile file =
        key.equals(CERTIFICATE) ? CertificateFile.read(scope, pass.process.started()) : null;
    // HAProxy's own socket may have replaced the certificate that the process has loaded.
    List<String> base =
        entry != null && entry.hasChangedHaproxy()
            ? entry.base()
            : file == null || file.changed() || !isFromFile(current)
                ? current
                : List.of(file.fingerprint());
    return Loaded.of(
        base,
        bundle,
        file != null && !bundle.isEmpty() && base.contains(file.fingerprint()) ? file.body() : "");
  }

  private static boolean isFromFile(List<String> current) {
    return !current.isEmpty() && !current.contains(SslCommands.EMPTY);
  }

  /** Returns the lines as they were sent, by their listed text, which omits some options. */
  static Map<String, String> sourcesOf(@Nullable OverrideRecord record) {
    Map<String, String> sources = new HashMap<>();
    if (record != null) {
      record.occurrences().forEach(each -> sources.put(each.value(), each.anchor().key()));
    }
    return sources;
  }

  static String bundleOf(OverrideRecord record) {
    return record.occurrences().isEmpty() || !record.key().equals(CERTIFICATE)
        ? ""
        : record.occurrences().get(0).anchor().key();
  }

  @Override
  public void sync(Pass pass, Scope scope, @Nullable Set<String> changed)
      throws IOException, InterruptedException {
    untidy = true;
    Set<String> keys =
        new LinkedHashSet<>(changed != null ? changed : pass.records(scope).keySet());
    if (changed == null) {
      keys.addAll(pass.ledger.entriesOf(scope).keySet());
    }
    for (String key : keys) {
      OverrideRecord record = pass.record(scope, key);
      if (record == null) {
        pass.withdraw(scope, key);
      } else if (!pass.isJudged(key, record)) {
        List<String> current = read(pass, scope, key);
        if (current == null) {
          pass.lack(record);
        } else {
          boolean written = pass.mayHaveWritten(key, record) && current.equals(record.values());
          List<String> before = written ? record.configured() : current;
          pass.judge(
              key, record, load(pass, scope, key, before, bundleOf(record)), record.values());
        }
      }
      Applied entry = pass.ledger.get(scope, key);
      if (entry != null && !entry.written()) {
        pass.ledger.save();
        pass.ledger.onAttempted(
            entry,
            key.equals(CERTIFICATE) ? writeCertificate(pass, entry) : writeLines(pass, entry));
      }
      if (record != null) {
        pass.report(key, record);
      }
    }
  }

  /** Returns why HAProxy lacks the result, or an empty text. */
  private String writeCertificate(Pass pass, Applied entry)
      throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    String name = OverrideKind.nameOf(entry.scope());
    List<String> current = ssl.read(name);
    if (entry.values().isEmpty()) {
      return current.isEmpty() ? "" : ssl.delete(name);
    }
    if (entry.values().contains(SslCommands.EMPTY)) {
      return current.isEmpty() ? ssl.create(name) : "";
    }
    SortedMap<String, String> parts;
    if (entry.isInForce()) {
      parts = store.find(entry.subject());
      if (parts == null) {
        return "no reachable balancer has its private key";
      }
    } else {
      CertificateFile file = CertificateFile.read(entry.scope(), pass.process.started());
      if (file == null || !entry.base().contains(file.fingerprint())) {
        return current.equals(entry.base()) ? "" : ServerWriter.NEEDS_RELOAD;
      }
      parts = file.parts();
    }
    if (!changes.clearTransaction(pass)) {
      return "another transaction for a certificate is open";
    }
    String failure = current.isEmpty() ? ssl.create(name) : "";
    return failure.isEmpty() ? ssl.replace(name, parts) : failure;
  }

  /** Additions precede deletions, so that no name loses its certificate in between. */
  private static String writeLines(Pass pass, Applied entry)
      throws IOException, InterruptedException {
    SslCommands ssl = new SslCommands(pass.socket);
    String list = OverrideKind.nameOf(entry.scope());
    List<String> missing = new ArrayList<>(entry.values());
    List<SslCommands.Line> surplus = new ArrayList<>();
    for (SslCommands.Line line :
        Objects.requireNonNullElse(ssl.readList(list), List.<SslCommands.Line>of())) {
      if (line.certificate().equals(entry.key()) && !missing.remove(line.text())) {
        surplus.add(line);
      }
    }
    Map<String, String> sources =
        sourcesOf(entry.isInForce() ? pass.record(entry.scope(), entry.key()) : null);
    String failure = "";
    for (String text : missing) {
      failure = failure.isEmpty() ? ssl.addLine(list, sources.getOrDefault(text, text)) : failure;
    }
    for (SslCommands.Line line : surplus) {
      failure = failure.isEmpty() ? ssl.deleteLine(list, line) : failure;
    }
    return failure;
  }

  @Override
  public Comparison compare(Pass pass, Scope scope) throws IOException, InterruptedException {
    List<SslCommands.Line> lines = null;
    List<Applied> contradicted = new ArrayList<>();
    for (Applied entry : pass.ledger.entriesOf(scope).values()) {
      if (!entry.isInForce() || !entry.written()) {
        continue;
      }
      if (lines == null && !entry.key().equals(CERTIFICATE)) {
        lines = new SslCommands(pass.socket).readList(OverrideKind.nameOf(scope));
      }
      List<String> current =
          lines == null || entry.key().equals(CERTIFICATE)
              ? read(pass, scope, entry.key())
              : textsOf(lines, entry.key());
      if (current == null || !Set.copyOf(current).equals(Set.copyOf(entry.values()))) {
        contradicted.add(entry);
      }
    }
    return new Comparison(
        contradicted, INTERVAL.plus(INTERVAL_PER_SCOPE.multipliedBy(pass.ledger.scopes().size())));
  }

  @Override
  public void onTick(Pass pass) {
    if (untidy) {
      Set<String> needed = new HashSet<>();
      for (Scope scope : pass.replica().counts().keySet()) {
        OverrideRecord record =
            scope.kind() == Kind.HAPROXY_CERT ? pass.record(scope, CERTIFICATE) : null;
        if (record != null) {
          needed.add(bundleOf(record));
        }
      }
      untidy = store.retainOnly(needed, pass.nowMs);
    }
  }

  @Override
  public boolean needsTick() {
    return untidy && store.isUsed();
  }

  @Override
  public Scope scopeOf(Pass pass, CliCommand command) throws RefusedCommandException {
    // HAProxy ignores the slashes at the end of a directory's name.
    return OverrideKind.CERTIFICATES.scopeOf(command.word(3).replaceFirst("(?<=[^/])/+$", ""));
  }

  @Override
  public void run(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    untidy = true;
    changes.run(pass, change);
  }
}
