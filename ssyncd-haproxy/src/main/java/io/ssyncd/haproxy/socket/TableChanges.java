package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.haproxy.link.ClientKeys;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.link.PeerWriter;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Commits what {@code set table} and {@code clear table} have done on the reachable balancers.
 * HAProxy reports a new value itself. A deletion is committed like one by {@code ssyncdctl}, so
 * that it needs no evidence from the balancers.
 */
final class TableChanges {
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(5);

  /** HAProxy escapes blanks in a key. */
  private static final Pattern LISTED_KEY =
      Pattern.compile("(?m)^0x\\S+ key=((?:[^\\\\ ]++|\\\\.)*+) ");

  private static final Pattern ESCAPE = Pattern.compile("\\\\(x\\p{XDigit}{2}|.)");
  private static final Logger log = LoggerFactory.getLogger(TableChanges.class);

  /** Runs after the command. */
  interface Commit {
    /** Returns false if the outcome is unknown. */
    boolean run(PeerEndpoints peers) throws InterruptedException;
  }

  private interface Deletion {
    void run(PeerEndpoints.Deletions deletions)
        throws LogUnavailableException, InterruptedException;
  }

  private final HaproxyConfig config;
  private final HaproxyLink link;

  TableChanges(HaproxyConfig config, HaproxyLink link) {
    this.config = config;
    this.link = link;
  }

  /** Call before the command, while HAProxy still has the entries that its filter selects. */
  Commit prepare(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    String name = tableName(socket, command);
    LocalTables tables = link.tables();
    if (tables == null) {
      throw new RefusedCommandException("ssyncd is not connected to HAProxy's peers section");
    }
    boolean summed = config.isSummed(name);
    Scope table = tables.sharedNames().contains(name) ? new Scope(Kind.HAPROXY, name) : null;
    TableLayout layout =
        table == null ? null : summed ? tables.summed().layout(table) : tables.layout(table);
    if (table == null || layout == null || !(summed || config.isReplicated(name))) {
      throw new RefusedCommandException("it names no table that ssyncd replicates or sums");
    }
    if (command.word(3).equals("ptr")) {
      throw new RefusedCommandException("a pointer means nothing on the other balancers");
    }
    if (command.word(0).equals("set")) {
      return peers -> summed || awaitCommit();
    } else if (command.word(3).isEmpty()) {
      return delete(deletions -> deletions.clear(table));
    }
    List<String> clients =
        command.word(3).equals("key") ? List.of(command.word(4)) : listKeys(socket, command);
    List<SessionKey> keys = new ArrayList<>();
    for (String client : clients) {
      Bytes bytes = Bytes.of(client.getBytes(StandardCharsets.ISO_8859_1));
      ClientKeys.inTable(bytes, table, layout).ifPresent(keys::add);
    }
    return keys.isEmpty() ? peers -> true : delete(deletions -> deletions.delete(keys));
  }

  /**
   * Like {@link #prepare}, for another balancer's command. A filter on a summed table sees only the
   * local share, so each balancer commits the keys that it selects. The sender commits the rest.
   */
  Commit prepareRelayed(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    return command.word(3).startsWith("data.")
            && link.tables() != null
            && config.isSummed(tableName(socket, command))
        ? prepare(socket, command)
        : peers -> true;
  }

  /** The peers protocol omits the section's name from a table that is declared in it. */
  private static String tableName(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException {
    String name = command.word(2);
    return name.indexOf('/') > 0 && name.startsWith(socket.findConnectedSection().name() + "/")
        ? name.substring(name.indexOf('/'))
        : name;
  }

  private static List<String> listKeys(AdminSocket socket, CliCommand clear)
      throws IOException, InterruptedException {
    List<String> keys = new ArrayList<>();
    socket.stream(
        clear.withWord(0, "show").encode(),
        lines ->
            lines.stream()
                .map(LISTED_KEY::matcher)
                .filter(Matcher::find)
                .forEach(line -> keys.add(unescape(line.group(1)))));
    return keys;
  }

  private static String unescape(String key) {
    return ESCAPE
        .matcher(key)
        .replaceAll(
            found -> {
              String code = found.group(1);
              int named = "tnre".indexOf(code);
              return Matcher.quoteReplacement(
                  code.length() > 1
                      ? Character.toString(HexFormat.fromHexDigits(code.substring(1)))
                      : named >= 0 ? "\t\n\r\033".substring(named, named + 1) : code);
            });
  }

  private static Commit delete(Deletion deletion) {
    return peers -> {
      try {
        deletion.run(peers.deletions());
        return true;
      } catch (LogUnavailableException e) {
        log.info("The outcome of \"clear table\" is unknown: {}", e.getMessage());
        return false;
      }
    };
  }

  private boolean awaitCommit() throws InterruptedException {
    try (PeerWriter haproxy = link.openWriter()) {
      // HAProxy's update precedes its response to the barrier.
      haproxy.awaitEndOfRead();
      haproxy.flush();
    } catch (IOException e) {
      log.info("The outcome of \"set table\" is unknown: {}", e.getMessage());
      return false;
    }
    return link.member.proposer.awaitCommits(COMMIT_TIMEOUT);
  }
}
