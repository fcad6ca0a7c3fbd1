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
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Opens the endpoint for one kind of overrides, and defines how they are displayed. */
public final class OverrideEndpoints implements EndpointFactory {
  private final MemberRuntime runtime;
  private final OverrideConfig config;

  public OverrideEndpoints(MemberRuntime runtime, OverrideConfig config) {
    this.runtime = runtime;
    this.config = config;
  }

  @Override
  public Kind kind() {
    return config.kind();
  }

  @Override
  public Endpoint open(Feed feed) {
    return new OverrideEndpoint(runtime, config);
  }

  @Override
  public boolean takesNewClients(Feed feed, TableView table) {
    return false;
  }

  @Override
  public boolean forgets() {
    return true;
  }

  @Override
  public Fields identityOf(SessionKey key) {
    String text = ((OpaqueKey) key).key().latin1();
    if (kind() == Kind.HAPROXY_SERVER && text.indexOf(' ') > 0) {
      return Fields.of(
          "key",
          text,
          "server",
          ServerSetting.serverOf(text),
          "setting",
          ServerSetting.wordOf(text));
    }
    return Fields.of(
        "key",
        text.equals(MapVersions.HEAD)
            ? "(all)"
            : MapVersions.isPart(text) ? "(part " + text.strip() + ")" : text);
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    OverrideRecord override = OverrideRecord.of(record);
    if (override == null) {
      return Fields.of("text", "(written by a newer ssyncd release)", "usedMs", record.usedMs());
    }
    List<String> values = override.values();
    List<String> configured = override.configured();
    String change = describeChange(override);
    if (MapVersions.isHeadOrPart(override.key())) {
      values =
          List.of(change.equals("part") ? "(entries)" : MapVersions.size(override) + " entries");
      configured = List.of("(the file)");
    }
    String summary =
        kind().hasSecretContents()
            ? change
            : Objects.requireNonNullElse(join(values), change)
                + " (configured: "
                + Objects.requireNonNullElse(join(configured), "none")
                + ")";
    return Fields.of(
        "text",
        summary + " on " + Bytes.utf8(override.member()).latin1(),
        "change",
        change,
        "value",
        join(values),
        "configured",
        join(configured),
        "member",
        override.member(),
        "user",
        override.sent() == null ? null : override.sent().user(),
        "supersededOn",
        override.isReversion() ? "" : String.join(", ", override.supersededOn()),
        "usedMs",
        record.usedMs());
  }

  private static String describeChange(OverrideRecord override) {
    List<String> values = override.values();
    if (MapVersions.isPart(override.key())) {
      return "part";
    } else if (override.isReversion() && override.alsoReplaces().isEmpty()) {
      return "reverted";
    } else if (values.isEmpty() || override.configured().isEmpty()) {
      return values.isEmpty() ? "deleted" : "added";
    }
    return override.scope().kind() == Kind.HAPROXY_MAP
            && values.equals(override.configured())
            && !override.isReversion()
        ? "moved"
        : "changed";
  }

  private static @Nullable String join(List<String> values) {
    return values.isEmpty() ? null : String.join(", ", values);
  }
}
