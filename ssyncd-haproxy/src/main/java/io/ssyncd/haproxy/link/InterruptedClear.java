package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes a {@code clear table} that ran while a {@link KeyScan} was listing the table. HAProxy
 * does not clear the entry at which a listing has paused, nor the entry before it. Without ssyncd,
 * both would be gone.
 *
 * <p>They are deleted only if the listing ended early with them, and if no other entry from before
 * the scan is left. Any other remainder may be due to a filter or to clients, and stays. An
 * instance serves one listing.
 */
final class InterruptedClear {
  private static final int SPARED_ENTRIES = 2;
  static final String EXPIRY = " exp=";
  private static final Pattern KEY = Pattern.compile(" key=(.*) use=");
  private static final Pattern FLAG = Pattern.compile(" gp[ct]\\d+=[1-9]");
  private static final Logger log = LoggerFactory.getLogger(InterruptedClear.class);

  private final MemberRuntime runtime;
  private final String table;
  private final KeyType keyType;
  private final long expireMs;
  private final Pattern header;
  private final long startNanos;

  /** The last listed entries that no client has used since the start, newest first. */
  private final Deque<String> lastIdle = new ArrayDeque<>();

  private long announced;
  private long listed;

  InterruptedClear(MemberRuntime runtime, String table, KeyType keyType, long expireMs) {
    this.runtime = runtime;
    this.startNanos = runtime.nanoTime();
    this.table = table;
    this.keyType = keyType;
    this.expireMs = expireMs;
    header = Pattern.compile("# table: " + Pattern.quote(table) + ",.* used:(\\d+)");
  }

  /** Accepts each line of the listing. */
  void onLine(String line) {
    if (line.startsWith("#")) {
      announced = entryCount(line);
    } else if (!line.isEmpty()) {
      listed++;
      rememberIfIdle(line, lastIdle);
    }
  }

  /** Call after the listing. */
  void complete(AdminSocket admin) throws IOException, InterruptedException {
    if (listed >= announced
        || lastIdle.size() <= SPARED_ENTRIES
        // Entries that expire together also leave a table almost empty.
        || (expireMs != 0 && remainingMs(lastIdle.getLast()) <= elapsedMs())
        || entryCount(admin.run("show table")) > announced / 10) {
      return;
    }
    Deque<String> remaining = new ArrayDeque<>();
    admin.stream(
        "show table " + table, lines -> lines.forEach(line -> rememberIfIdle(line, remaining)));
    List<String> keys = keysOf(remaining);

    // A filter such as "data.gpc0 eq 0" keeps the bans on purpose.
    boolean clearedFlags = FLAG.matcher(lastIdle.getLast()).find();
    if (keys.size() > SPARED_ENTRIES
        || !keys.equals(keysOf(lastIdle).subList(0, keys.size()))
        || (!clearedFlags && remaining.stream().anyMatch(FLAG.asPredicate()))) {
      warn();
      return;
    }
    for (String key : keys) {
      String text =
          keyType == KeyType.STRING
              ? new String(KeyScan.parseKey(keyType, key), StandardCharsets.ISO_8859_1).substring(1)
              : key;
      if (!AdminSocket.isQuotable(text)
          || !admin.run("clear table " + table + " key " + AdminSocket.quote(text)).isBlank()) {
        warn();
      }
    }
  }

  private void warn() {
    log.warn(
        "\"clear table {}\" ran while ssyncd was listing that table, and may have missed some"
            + " entries. Repeat the command.",
        table);
  }

  private long entryCount(String headers) {
    Matcher found = header.matcher(headers);
    return found.find() ? Long.parseLong(found.group(1)) : 0;
  }

  private void rememberIfIdle(String line, Deque<String> to) {
    if (line.contains(EXPIRY) && (expireMs == 0 || expireMs - remainingMs(line) >= elapsedMs())) {
      to.addFirst(line);
      if (to.size() > SPARED_ENTRIES + 1) {
        to.removeLast();
      }
    }
  }

  static long remainingMs(String line) {
    int start = line.indexOf(EXPIRY) + EXPIRY.length();
    int end = line.indexOf(' ', start);
    return Long.parseLong(line, start, end < 0 ? line.length() : end, 10);
  }

  private long elapsedMs() {
    return TimeUnit.NANOSECONDS.toMillis(runtime.nanoTime() - startNanos);
  }

  private static List<String> keysOf(Deque<String> lines) {
    return lines.stream()
        .flatMap(line -> KEY.matcher(line).results())
        .map(key -> key.group(1))
        .toList();
  }
}
