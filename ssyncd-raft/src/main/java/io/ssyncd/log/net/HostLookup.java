package io.ssyncd.log.net;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resolves host names past the JVM's cache, which by default keeps an address for 30 s and a
 * failure for 10 s. The cache's settings are global, so a library must not change them. If the
 * program has set a time to live, this class simply uses the cache. Thread-safe.
 *
 * <p>The cache is keyed by the exact string, while DNS ignores letter case (RFC 4343). Lookups
 * therefore cycle through the spellings of a name, and reuse one only after it has expired. The
 * hosts file is read directly, because the JDK's own reader of that file is case-sensitive. A name
 * such as {@code lb1} has too few spellings, so it is passed to the program {@code getent}.
 */
public final class HostLookup {
  private static final Logger log = LoggerFactory.getLogger(HostLookup.class);

  private static final Pattern LITERAL = Pattern.compile("[0-9.]+|[0-9A-Fa-f.:%]*:.*");

  /** Slightly more than the JVM's default time to live. */
  private static final long CYCLE_NANOS = TimeUnit.SECONDS.toNanos(31);

  /** Six letters give 63 spellings, which allows two fresh lookups a second. */
  private static final int MAX_VARIED_LETTERS = 6;

  /** Four letters give 15 spellings, which allows a fresh lookup about every two seconds. */
  private static final int MIN_VARIED_LETTERS = 4;

  private static final Duration GETENT_TIMEOUT = Duration.ofSeconds(5);

  /** The current spelling of each name. It is static because the JVM's cache is. */
  private static final Map<String, Spelling> spellings = new ConcurrentHashMap<>();

  /** Bit n of {@code upperCase} capitalises the name's nth letter. */
  private record Spelling(int upperCase, long sinceNanos) {}

  private HostLookup() {}

  /** Returns whether the host is an IP address, which {@link #resolve} parses without blocking. */
  public static boolean isLiteral(String host) {
    return LITERAL.matcher(host).matches();
  }

  /** Returns at least one address of the host, the preferred one first. May block for seconds. */
  public static List<InetAddress> resolve(String host) throws UnknownHostException {
    if (!isLiteral(host) && !isCacheConfigured()) {
      String onlyFile = System.getProperty("jdk.net.hosts.file");
      List<InetAddress> listed =
          findInHostsFile(host, Path.of(onlyFile == null ? "/etc/hosts" : onlyFile));
      if (!listed.isEmpty()) {
        return listed;
      }
      if (onlyFile != null && !host.equalsIgnoreCase("localhost")) {
        throw new UnknownHostException(host + " is not listed in " + onlyFile);
      }
      if (host.chars().filter(Character::isLetter).count() < MIN_VARIED_LETTERS) {
        List<InetAddress> found = askGetent(host);
        if (!found.isEmpty()) {
          return found;
        }
      }
      try {
        return List.of(InetAddress.getAllByName(spell(host, System.nanoTime())));
      } catch (UnknownHostException e) {
        log.trace("Retrying {} as written, in case the resolver is case-sensitive.", host, e);
      }
    }
    return List.of(InetAddress.getAllByName(host));
  }

  /** Returns whether the program has chosen how long the JVM caches addresses. */
  public static boolean isCacheConfigured() {
    return Security.getProperty("networkaddress.cache.ttl") != null
        || System.getProperty("sun.net.inetaddr.ttl") != null;
  }

  /**
   * Returns the spelling to look up at the given time. It is never all lower case, because the
   * embedding program may have put that spelling into the cache.
   */
  static String spell(String host, long nowNanos) {
    String name = host.toLowerCase(Locale.ROOT);
    char[] text = name.toCharArray();
    List<Integer> letters = new ArrayList<>();
    for (int i = 0; i < text.length && letters.size() < MAX_VARIED_LETTERS; i++) {
      if (text[i] >= 'a' && text[i] <= 'z') {
        letters.add(i);
      }
    }
    int count = Math.max(1, (1 << letters.size()) - 1);
    Spelling current =
        spellings.merge(
            name,
            new Spelling(1, nowNanos),
            (last, first) ->
                nowNanos - last.sinceNanos() < CYCLE_NANOS / count
                    ? last
                    : new Spelling(last.upperCase() % count + 1, nowNanos));
    for (int bit = 0; bit < letters.size(); bit++) {
      if ((current.upperCase() >> bit & 1) != 0) {
        text[letters.get(bit)] = Character.toUpperCase(text[letters.get(bit)]);
      }
    }
    return new String(text);
  }

  private static List<InetAddress> findInHostsFile(String host, Path file) {
    List<InetAddress> found = new ArrayList<>();
    try {
      for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
        String[] fields = line.replaceFirst("#.*", "").strip().split("\\s+", -1);
        if (Arrays.stream(fields).skip(1).anyMatch(host::equalsIgnoreCase)
            && isLiteral(fields[0])) {
          found.add(InetAddress.getByName(fields[0]));
        }
      }
    } catch (IOException e) {
      log.trace("Cannot look up {} in {}.", host, file, e);
    }
    return preferredFirst(found);
  }

  /** Returns nothing if the name does not resolve, or if the host lacks the program. */
  static List<InetAddress> askGetent(String host) {
    List<InetAddress> found = new ArrayList<>();
    try (ChildProcess getent =
        new ProcessLauncher(List.of("getent", "ahosts", host))
            .readInputFromDevNull()
            .mergeErrorsIntoOutput()
            .start()) {
      getent.killAfter(GETENT_TIMEOUT);
      byte[] output = getent.process().getInputStream().readAllBytes();
      for (String line : new String(output, StandardCharsets.ISO_8859_1).lines().toList()) {
        String[] fields = line.split("\\s+", -1);
        if (fields.length > 1 && fields[1].equals("STREAM") && isLiteral(fields[0])) {
          found.add(InetAddress.getByName(fields[0]));
        }
      }
    } catch (IOException e) {
      log.trace("Cannot look up {} with getent.", host, e);
    }
    return preferredFirst(found);
  }

  private static List<InetAddress> preferredFirst(List<InetAddress> found) {
    boolean ipv6First = Boolean.getBoolean("java.net.preferIPv6Addresses");
    found.sort(Comparator.comparing(address -> (address instanceof Inet6Address) != ipv6First));
    return List.copyOf(found);
  }
}
