package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;
import org.jspecify.annotations.Nullable;

/**
 * What one balancer tells the others about its HAProxy. The encoding is compressed. A later release
 * may append fields, which this one ignores.
 *
 * @param tableSizes the replicated tables, each with its {@code size} or {@link Integer#MAX_VALUE}
 * @param servers null without a working admin socket
 * @param formerServers servers that this balancer lacks, but that replicated entries still name
 * @param rules the rules of the replicated tables; null if they are unknown
 * @param activeActive whether {@code haproxy.mode} is active-active
 * @param establishedServices see {@link LocalServices}; omitted from the encoding if it is empty
 *     and no field follows
 * @param backends null from release 1.3.0, and if HAProxy has no commands for backends
 */
public record Inventory(
    SortedMap<String, Integer> tableSizes,
    @Nullable List<Server> servers,
    List<Server> formerServers,
    @Nullable StickRules rules,
    boolean activeActive,
    Set<String> establishedServices,
    @Nullable Backends backends) {
  private static final int MAX_DECODED_BYTES = 16 << 20;
  private static final List<Server.Health> HEALTHS = List.of(Server.Health.values());

  public Inventory withoutServers() {
    return new Inventory(tableSizes, null, List.of(), null, activeActive, Set.of(), null);
  }

  public byte[] encode() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream to =
        new DataOutputStream(new BufferedOutputStream(new DeflaterOutputStream(bytes)))) {
      to.writeInt(tableSizes.size());
      for (Map.Entry<String, Integer> table : tableSizes.entrySet()) {
        to.writeUTF(table.getKey());
        to.writeInt(table.getValue());
      }
      to.writeBoolean(servers != null);
      writeServers(servers == null ? List.of() : servers, to);
      writeServers(formerServers, to);
      to.writeBoolean(rules != null);
      writeRules(rules == null ? StickRules.NONE : rules, to);
      to.writeBoolean(activeActive);
      if (!establishedServices.isEmpty() || backends != null) {
        writeNames(establishedServices, to);
      }
      if (backends != null) {
        writeNames(backends.published(), to);
        writeNames(backends.added(), to);
        writeNames(backends.withdrawn(), to);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static void writeNames(Set<String> names, DataOutputStream to) throws IOException {
    to.writeInt(names.size());
    for (String name : new TreeSet<>(names)) {
      to.writeUTF(name);
    }
  }

  private static void writeServers(List<Server> servers, DataOutputStream to) throws IOException {
    to.writeInt(servers.size());
    for (Server server : servers) {
      to.writeUTF(server.backend());
      to.writeUTF(server.name());
      to.writeInt(server.id());
      to.writeUTF(server.address());
      to.writeByte(HEALTHS.indexOf(server.health()));
    }
  }

  private static void writeRules(StickRules rules, DataOutputStream to) throws IOException {
    to.writeInt(rules.byBackend().size());
    for (Map.Entry<String, List<StickRules.Rule>> backend : rules.byBackend().entrySet()) {
      to.writeUTF(backend.getKey());
      to.writeInt(backend.getValue().size());
      for (StickRules.Rule rule : backend.getValue()) {
        to.writeUTF(rule.action());
        to.writeUTF(rule.key());
        to.writeUTF(rule.table());
        to.writeUTF(rule.mode());
      }
    }
  }

  public static Inventory decode(byte[] encoded) throws IOException {
    DataInputStream from;
    try (InputStream inflated = new InflaterInputStream(new ByteArrayInputStream(encoded))) {
      from = new DataInputStream(new ByteArrayInputStream(inflated.readNBytes(MAX_DECODED_BYTES)));
    }
    SortedMap<String, Integer> tableSizes = new TreeMap<>();
    for (int left = from.readInt(); left > 0; left--) {
      tableSizes.put(from.readUTF(), from.readInt());
    }
    boolean hasServers = from.readBoolean();
    List<Server> servers = readServers(from);
    List<Server> formerServers = readServers(from);
    boolean hasRules = from.readBoolean();
    StickRules rules = readRules(from);
    boolean activeActive = from.readBoolean();
    Set<String> established = from.available() > 0 ? readNames(from) : Set.of();
    Backends backends =
        from.available() > 0
            ? new Backends(readNames(from), readNames(from), readNames(from))
            : null;
    return new Inventory(
        tableSizes,
        hasServers ? servers : null,
        formerServers,
        hasRules ? rules : null,
        activeActive,
        established,
        backends);
  }

  private static Set<String> readNames(DataInputStream from) throws IOException {
    Set<String> names = new HashSet<>();
    for (int left = from.readInt(); left > 0; left--) {
      names.add(from.readUTF());
    }
    return names;
  }

  private static StickRules readRules(DataInputStream from) throws IOException {
    SortedMap<String, List<StickRules.Rule>> byBackend = new TreeMap<>();
    for (int backends = from.readInt(); backends > 0; backends--) {
      List<StickRules.Rule> rules = new ArrayList<>();
      byBackend.put(from.readUTF(), rules);
      for (int left = from.readInt(); left > 0; left--) {
        rules.add(
            new StickRules.Rule(from.readUTF(), from.readUTF(), from.readUTF(), from.readUTF()));
      }
    }
    return new StickRules(byBackend);
  }

  private static List<Server> readServers(DataInputStream from) throws IOException {
    List<Server> servers = new ArrayList<>();
    for (int left = from.readInt(); left > 0; left--) {
      String backend = from.readUTF();
      String name = from.readUTF();
      int id = from.readInt();
      String address = from.readUTF();
      int health = from.readUnsignedByte();
      servers.add(
          new Server(
              backend,
              name,
              id,
              address,
              health < HEALTHS.size() ? HEALTHS.get(health) : Server.Health.UNCONFIRMED));
    }
    return servers;
  }
}
