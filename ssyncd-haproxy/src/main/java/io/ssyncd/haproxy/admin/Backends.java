package io.ssyncd.haproxy.admin;

import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The effect of the commands {@code add}, {@code del}, {@code publish} and {@code unpublish
 * backend} on one process.
 *
 * @param published the backends that rules can select
 * @param added the published backends that are not in haproxy.cfg
 * @param withdrawn the backends that are unpublished or deleted
 */
public record Backends(Set<String> published, Set<String> added, Set<String> withdrawn) {
  /** The first release with those commands. */
  public static final String SINCE = "3.4";

  /** The column of {@code show stat}. Later releases only append columns. */
  private static final int STATUS = 17;

  /** Returns whether each running backend is published. Omits {@code disabled} ones. */
  public static Map<String, Boolean> list(AdminSocket socket)
      throws IOException, InterruptedException {
    return listProxies(socket, "show stat -1 2 -1");
  }

  /** Returns the names of all frontends and backends that are not {@code disabled}. */
  public static Set<String> listEnabledProxies(AdminSocket socket)
      throws IOException, InterruptedException {
    return listProxies(socket, "show stat -1 3 -1").keySet();
  }

  private static Map<String, Boolean> listProxies(AdminSocket socket, String command)
      throws IOException, InterruptedException {
    Map<String, Boolean> published = new HashMap<>();
    socket.stream(
        command,
        lines -> {
          for (String line : lines) {
            String[] columns = line.split(",", STATUS + 2);
            if (columns.length > STATUS && !line.startsWith("#")) {
              published.put(columns[0], !columns[STATUS].contains("UNPUB"));
            }
          }
        });
    return published;
  }

  /**
   * Compares a {@link #list} with the configuration.
   *
   * @param sections the proxies of haproxy.cfg, or none if it is unreadable
   * @param firstSeen the backends of the process's first listing, which then replace the sections
   */
  public static Backends of(
      Map<String, Boolean> running, List<ProxySection> sections, Set<String> firstSeen) {
    Set<String> published =
        running.keySet().stream().filter(running::get).collect(Collectors.toSet());
    Set<String> added = new HashSet<>(published);
    Set<String> withdrawn = new HashSet<>(running.keySet());
    withdrawn.addAll(firstSeen);
    if (sections.isEmpty()) {
      added.removeAll(firstSeen);
    }
    for (ProxySection section : sections) {
      if (section.isBackend()) {
        added.remove(section.name);
        if (section.isEnabled()) {
          withdrawn.add(section.name);
        }
      }
    }
    withdrawn.removeAll(published);
    return new Backends(published, added, withdrawn);
  }
}
