package io.ssyncd.haproxy.override;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Opens the endpoint for one kind of overrides, and defines how they are displayed. */
public final class OverrideEndpoints implements EndpointFactory {
  private final MemberRuntime runtime;
  private final OverrideKind descriptor;
  private final @Nullable OverrideConfig config;
  private final EndpointFactory stickTables;

  /**
   * @param config null if the settings select nothing
   * @param stickTables the factory for the same HAProxy's stick tables
   */
  public OverrideEndpoints(
      MemberRuntime runtime,
      OverrideKind descriptor,
      @Nullable OverrideConfig config,
      EndpointFactory stickTables) {
    this.runtime = runtime;
    this.descriptor = descriptor;
    this.config = config;
    this.stickTables = stickTables;
  }

  @Override
  public Kind kind() {
    return descriptor.recordKind();
  }

  public boolean isConfigured() {
    return config != null;
  }

  @Override
  public Endpoint open(Feed feed) {
    if (config == null) {
      throw new IllegalArgumentException("its setting, " + descriptor.settingName() + ", is empty");
    }
    return new OverrideEndpoint(runtime, config);
  }

  @Override
  public boolean takesNewClients(Feed feed, TableView table) throws IOException {
    return stickTables.takesNewClients(feed, table);
  }

  @Override
  public boolean forgets() {
    return true;
  }

  @Override
  public Fields identityOf(SessionKey key) {
    return descriptor.describeKey(((OpaqueKey) key).key().latin1());
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    OverrideRecord override = OverrideRecord.of(record);
    if (override == null) {
      return Fields.of("text", "(written by a newer ssyncd release)", "usedMs", record.usedMs());
    }
    List<String> values = Occurrence.valuesOf(override.occurrences());
    List<String> configured = override.configured();
    String change;
    if (override.isReversion() && override.alsoReplaces().isEmpty()) {
      change = "reverted";
    } else if (values.isEmpty() || configured.isEmpty()) {
      change = values.isEmpty() ? "deleted" : "added";
    } else {
      change = values.equals(configured) && !override.isReversion() ? "moved" : "changed";
    }
    String summary =
        kind().hasSecretContents()
            ? change
            : join(values) + " (configured: " + join(configured) + ")";
    return Fields.of(
        "text", summary + " on " + Bytes.utf8(override.member()).latin1(),
        "change", change,
        "value", join(values),
        "configured", join(configured),
        "member", override.member(),
        "supersededOn", override.isReversion() ? "" : String.join(", ", override.supersededOn()),
        "usedMs", record.usedMs());
  }

  private static @Nullable String join(List<String> values) {
    return values.isEmpty() ? null : String.join(", ", values);
  }
}
