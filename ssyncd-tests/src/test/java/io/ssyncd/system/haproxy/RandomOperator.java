package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.OverrideBalancer.SERVER_NAMES;
import static io.ssyncd.system.haproxy.OverrideBalancer.escape;
import static io.ssyncd.system.haproxy.OverrideBalancer.noun;
import static io.ssyncd.system.haproxy.RuntimeState.ACL;
import static io.ssyncd.system.haproxy.RuntimeState.FILES;
import static io.ssyncd.system.haproxy.RuntimeState.REGEX_MAP;
import static io.ssyncd.system.haproxy.RuntimeState.SERVERS;
import static io.ssyncd.system.haproxy.RuntimeState.valuesOf;

import io.ssyncd.system.haproxy.RuntimeState.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;

/** Sends random commands and edits the files, and tells the oracle what each of them did. */
final class RandomOperator {
  /** A map file cannot contain a key with a blank, so only commands use the last two. */
  private static final List<String> KEY_SUFFIXES =
      List.of("", "", "", ";x", "\\.x", "<<", " x", " <<x");

  private static final List<String> VALUE_SUFFIXES =
      List.of("", "", "", " two  blanks", "; disable server shop/a", "\\", "\\ x", " <<", " <<EOF");

  private final Random random;
  private final Consumer<String> history;
  private final OverrideOracle oracle;
  private RuntimeState configured;

  /** Makes values and new keys unique, so that each can be traced to its command. */
  private int serial;

  RandomOperator(Random random, Consumer<String> history) {
    this.random = random;
    this.history = history;
    List<Entry> servers = new ArrayList<>();
    for (String server : SERVER_NAMES) {
      servers.add(new Entry(server + " state", server.equals("shop/c") ? "maint" : "ready"));
      servers.add(new Entry(server + " weight", Integer.toString(1 + random.nextInt(100))));
    }
    servers.sort(Comparator.comparing(Entry::key));
    Map<String, List<Entry>> lists = new HashMap<>(Map.of(SERVERS, servers));
    for (String file : FILES) {
      List<Entry> entries = new ArrayList<>();
      for (int i = 0; i < 6; i++) {
        entries.add(new Entry(newKey(file, false), newValue(file)));
      }
      if (!file.equals(ACL)) {
        entries.add(4, new Entry(entries.get(1).key(), newValue(file)));
      }
      lists.put(file, entries);
    }
    configured = new RuntimeState(lists);
    oracle = new OverrideOracle(configured);
  }

  OverrideOracle oracle() {
    return oracle;
  }

  RuntimeState configured() {
    return configured;
  }

  void sendCommand(OverrideBalancer to) throws IOException {
    String file = pick(FILES);
    String target = noun(file) + " " + to.path(file) + " ";
    List<Entry> entries = to.read(file);
    int choice = random.nextInt(20);
    if (choice < 5) {
      changeServer(List.of(to));
    } else if (choice < 8 || (choice < 17 && entries.isEmpty())) {
      add(to, file, newKey(file, true));
    } else if (choice < 10) {
      add(to, file, pick(choice == 8 ? configured.list(file) : entries).key());
    } else if (choice < 13 && !file.equals(ACL)) {
      String key = pick(entries).key();
      List<String> original = valuesOf(configured.list(file), key);
      String value = original.size() == 1 && choice == 12 ? original.get(0) : newValue(file);
      change(to, file, key, "set " + target + escape(key) + " " + escape(value));
    } else if (choice < 15) {
      String key = pick(entries).key();
      change(to, file, key, "del " + target + escape(key));
    } else if (choice < 17) {
      deleteByReference(to, file);
    } else if (choice == 17 && random.nextBoolean()) {
      run(to, file, "clear " + target.strip());
      oracle.replaced(to.name(), file, List.of());
    } else {
      commit(to, file, random.nextInt(3) == 0 ? configured.list(file) : entries);
    }
  }

  /** Sends one command to each of the balancers. An added entry must then exist exactly once. */
  void sendToEach(List<OverrideBalancer> balancers) throws IOException {
    if (balancers.size() > 1 && random.nextBoolean()) {
      changeServer(balancers);
      return;
    }
    String file = pick(FILES);
    Entry entry = new Entry(newKey(file, true), newValue(file));
    for (OverrideBalancer to : balancers) {
      run(to, file, addCommand(file, to.path(file).toString(), entry));
      oracle.changed(to.name(), file, entry.key(), List.of(entry.value()));
    }
  }

  private void changeServer(List<OverrideBalancer> balancers) throws IOException {
    String server = pick(SERVER_NAMES);
    String original = valuesOf(configured.list(SERVERS), server + " weight").get(0);
    String command =
        pick(
            List.of(
                "set server # state ready",
                "set server # state drain",
                "set server # state maint",
                "disable server #",
                "enable server #",
                "set server # weight " + original,
                "set server # weight 0",
                "set server # weight " + random.nextInt(257),
                "set weight # 50%"));
    for (OverrideBalancer to : balancers) {
      String key = server + (command.contains("weight") ? " weight" : " state");
      change(to, SERVERS, key, command.replace("#", server));
    }
  }

  private void add(OverrideBalancer to, String file, String key) throws IOException {
    List<Entry> after =
        change(
            to,
            file,
            key,
            addCommand(file, to.path(file).toString(), new Entry(key, newValue(file))));
    if (file.equals(ACL) && valuesOf(after, key).size() > 1) {
      // ssyncd drops the exact repetition of an entry that another member has added.
      oracle.changed(
          to.name(), file, key, valuesOf(after, key).subList(1, valuesOf(after, key).size()));
      oracle.mayDrop(file, key);
    }
  }

  private void deleteByReference(OverrideBalancer to, String file) throws IOException {
    String listing = to.haproxy().command(to.showCommand(file));
    List<String> lines = listing.lines().filter(line -> !line.isEmpty()).toList();
    if (!lines.isEmpty()) {
      String line = pick(lines);
      String key = OverrideBalancer.parse(file, line).get(0).key();
      change(
          to, file, key, "del " + noun(file) + " " + to.path(file) + " #" + line.split(" ", 2)[0]);
    }
  }

  private void commit(OverrideBalancer to, String file, List<Entry> base) throws IOException {
    List<Entry> entries = new ArrayList<>(base);
    for (int edits = random.nextInt(4); edits > 0; edits--) {
      editList(file, entries, true);
    }
    String prepared = to.haproxy().command("prepare " + noun(file) + " " + to.path(file));
    String version = "@" + prepared.replaceAll("\\D", "") + " " + to.path(file);
    for (Entry entry : entries) {
      to.runAndRead(addCommand(file, version, entry), file);
    }
    String response = to.haproxy().command("commit " + noun(file) + " " + version);
    history.accept(to.name() + ": commit " + version + " " + entries + " " + response.strip());
    // HAProxy refuses the commit if the daemon has committed a later version meanwhile.
    if (response.isBlank()) {
      oracle.replaced(to.name(), file, entries);
    }
  }

  /** Edits the servers or one map. The caller writes the files and reloads the balancers. */
  void editConfiguration() {
    String list = random.nextInt(3) == 0 ? SERVERS : pick(FILES);
    List<Entry> entries = new ArrayList<>(configured.list(list));
    if (list.equals(SERVERS)) {
      for (int edits = 1 + random.nextInt(3); edits > 0; edits--) {
        int index = random.nextInt(entries.size());
        Entry old = entries.get(index);
        String state = old.value().equals("ready") ? "maint" : "ready";
        String weight = Integer.toString(1 + random.nextInt(100));
        entries.set(index, new Entry(old.key(), old.key().endsWith("state") ? state : weight));
      }
    } else {
      editList(list, entries, false);
    }
    history.accept("edit " + list + " from " + configured.list(list) + " to " + entries);
    oracle.edited(list, configured.list(list), entries, OverrideBalancer.NAMES);
    configured = configured.with(list, entries);
  }

  /** Inserts, deletes, changes or moves one entry. */
  private void editList(String file, List<Entry> entries, boolean byCommand) {
    int choice = entries.size() < 3 ? 0 : random.nextInt(4);
    int index = random.nextInt(Math.max(1, entries.size()));
    switch (choice) {
      case 0 -> entries.add(index, new Entry(newKey(file, byCommand), newValue(file)));
      case 1 -> entries.remove(index);
      case 2 -> entries.set(index, new Entry(entries.get(index).key(), newValue(file)));
      default -> Collections.swap(entries, index, random.nextInt(entries.size()));
    }
  }

  private List<Entry> change(OverrideBalancer to, String list, String key, String command)
      throws IOException {
    List<Entry> after = run(to, list, command);
    oracle.changed(to.name(), list, key, valuesOf(after, key));
    oracle.ordered(to.name(), list, after);
    return after;
  }

  private List<Entry> run(OverrideBalancer to, String list, String command) throws IOException {
    List<Entry> after = to.runAndRead(command, list);
    history.accept(to.name() + ": " + command + (list.equals(SERVERS) ? "" : "  => " + after));
    return after;
  }

  private static String addCommand(String file, String target, Entry entry) {
    String value = file.equals(ACL) ? "" : " " + escape(entry.value());
    return "add " + noun(file) + " " + target + " " + escape(entry.key()) + value;
  }

  private String newKey(String file, boolean byCommand) {
    int suffixes = KEY_SUFFIXES.size() - (byCommand || file.equals(ACL) ? 0 : 2);
    String prefix = file.equals(REGEX_MAP) ? "^/k" : "k";
    return prefix + ++serial + KEY_SUFFIXES.get(random.nextInt(suffixes));
  }

  private String newValue(String file) {
    return file.equals(ACL) ? "" : "v" + ++serial + pick(VALUE_SUFFIXES);
  }

  <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
