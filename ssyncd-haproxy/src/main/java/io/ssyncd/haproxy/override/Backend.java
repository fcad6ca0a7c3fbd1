package io.ssyncd.haproxy.override;

import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One read of a backend, and what its servers were before their overrides. Not thread-safe. */
final class Backend {
  /** The target of a DNS slot, whose address is in the key of its override. */
  static final String SLOT = "slot";

  /** The guard of a server that no file has. */
  private static final String NO_ADDRESS = "-";

  final Scope scope;
  final List<ServerRow> rows;

  private final Pass pass;
  private final boolean perHost;
  private final Map<String, ServerRow> byName = new HashMap<>();
  private final Map<String, String> identities;

  /**
   * @param perHost whether the addresses differ between the balancers on purpose
   */
  Backend(Pass pass, Scope scope, boolean perHost) throws IOException, InterruptedException {
    this.pass = pass;
    this.scope = scope;
    this.perHost = perHost;
    List<ServerRow> listed = ServerRow.read(pass.socket, OverrideKind.nameOf(scope));
    this.rows = listed.isEmpty() || isEnabled(pass, listed.get(0)) ? listed : List.of();
    this.identities = ServerRow.identify(rows);
    rows.forEach(row -> byName.put(row.name(), row));
  }

  /** A disabled backend has servers, but neither statistics nor commands for them. */
  private static boolean isEnabled(Pass pass, ServerRow row)
      throws IOException, InterruptedException {
    return pass.socket.call("show stat #" + row.backendId() + " 2 -1").lines().count() > 1;
  }

  /** Returns the address that an entry's server had before its overrides. */
  static String addressOf(Applied entry) {
    return entry.guard();
  }

  Backend readAgain() throws IOException, InterruptedException {
    return new Backend(pass, scope, perHost);
  }

  @Nullable ServerRow row(String server) {
    return byName.get(server);
  }

  String fullName(String server) {
    return OverrideKind.nameOf(scope) + "/" + server;
  }

  /** See {@link ServerRow#identify}. */
  @Nullable String identityOf(ServerRow row) {
    return identities.get(row.name());
  }

  boolean usesDns() {
    return rows.stream().anyMatch(row -> !row.dnsName().isEmpty());
  }

  @Nullable Applied entry(String server, String word) {
    return pass.ledger.get(scope, ServerSetting.keyOf(server, word));
  }

  /** Returns the definition of a server that no file has. */
  static Loaded absent(String server) {
    return Loaded.of(List.of(), server, NO_ADDRESS);
  }

  /** Takes from a record what HAProxy no longer shows since that record was written. */
  static Loaded beforeWrite(
      ServerRow row, ServerSetting setting, Loaded shown, OverrideRecord record) {
    if (setting.configured(row, /* added= */ false) != null) {
      return shown;
    }
    List<String> base = record.configured();
    boolean moved = setting == ServerSetting.ADDRESS || setting == ServerSetting.HOST_NAME;
    return new Loaded(
        base,
        base,
        moved && !record.target().isEmpty() ? record.target() : shown.target(),
        shown.subject(),
        setting == ServerSetting.ADDRESS ? base.get(0) : shown.guard(),
        /* hasValue= */ true);
  }

  /**
   * Recognises a server whose address is overridden, although a server-state-file has restored the
   * override's port without its host.
   */
  void recogniseRestoredPort(ServerRow row) {
    String key = ServerSetting.keyOf(row.name(), ServerSetting.ADDRESS.word);
    Applied move = pass.ledger.getEarlier(scope, key);
    if (move == null || !move.isInForce() || pass.ledger.get(scope, key) != null) {
      return;
    }
    String from = move.base().get(0);
    String to = move.values().get(0);
    String mixed =
        from.substring(0, from.lastIndexOf(':') + 1) + to.substring(to.lastIndexOf(':') + 1);
    if (row.address().equals(mixed) && !mixed.equals(from) && !mixed.equals(to)) {
      pass.ledger.put(move.with(move.status(), /* isWritten= */ false));
    }
  }

  /** Returns whether the files have a server of this name, and which. */
  Loaded loadDefinition(String server) {
    Applied entry = entry(server, ServerSetting.DEFINITION);
    if (entry != null && entry.hasChangedHaproxy()) {
      return Loaded.of(entry.base(), server, entry.guard());
    }
    ServerRow row = row(server);
    if (row == null) {
      return absent(server);
    }
    Applied moved = firstMove(row);
    return Loaded.of(
        List.of(moved != null ? moved.target() : targetOf(row)),
        server,
        moved != null ? moved.guard() : row.address());
  }

  /**
   * @param slot whether the override belongs to the row's address instead of its name
   */
  Loaded load(ServerRow row, ServerSetting setting, boolean slot)
      throws IOException, InterruptedException {
    Applied definition = entry(row.name(), ServerSetting.DEFINITION);
    boolean added = definition != null && definition.isInForce() && !definition.values().isEmpty();
    Applied entry = entry(row.name(), setting.word);
    String configured = setting.configured(row, added);
    List<String> base =
        configured != null
            ? List.of(configured)
            : entry != null && entry.hasChangedHaproxy()
                ? entry.base()
                : List.of(setting.read(pass.socket, row));
    if (definition != null && added) {
      String target = "+" + Long.toHexString(definition.changeId());
      return new Loaded(base, base, target, row.name(), NO_ADDRESS, false);
    }
    Applied moved = firstMove(row);
    return moved == null || slot
        ? new Loaded(base, base, slot ? SLOT : targetOf(row), row.name(), row.address(), false)
        : new Loaded(base, base, moved.target(), row.name(), moved.guard(), false);
  }

  private String targetOf(ServerRow row) {
    return perHost ? Loaded.ANY_TARGET : row.target();
  }

  /** A server keeps its identity if the cluster socket changes its address. */
  private @Nullable Applied firstMove(ServerRow row) {
    return Stream.of(ServerSetting.ADDRESS, ServerSetting.HOST_NAME)
        .flatMap(setting -> Stream.ofNullable(entry(row.name(), setting.word)))
        .filter(Applied::hasChangedHaproxy)
        .findFirst()
        .orElse(null);
  }

  /** Call when a server is created or deleted, because that resets its settings. */
  void forgetSettings(String server) {
    for (ServerSetting setting : ServerSetting.values()) {
      Optional.ofNullable(entry(server, setting.word)).ifPresent(pass.ledger::remove);
    }
  }
}
