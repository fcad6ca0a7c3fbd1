package io.ssyncd.daemon.control.json;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.node.DigestReport;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Builds the output of {@code ssyncdctl digest -o json}. Scripts depend on this format (version 1),
 * so it must stay compatible.
 */
public final class DigestJson {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private DigestJson() {}

  /**
   * Converts a digest report to JSON.
   *
   * @param digestFormatter converts each digest to the text that the client may see
   */
  public static ObjectNode toJson(DigestReport report, UnaryOperator<String> digestFormatter) {
    ObjectNode node = JSON.objectNode();
    node.put("version", 1);
    node.put("result", report.equal() ? "equal" : report.differs() ? "differs" : "incomplete");
    node.put("index", report.index());
    node.put("digest", formatDigest(report.digest(), digestFormatter));
    ArrayNode members = node.putArray("members");
    for (DigestReport.Member member : report.members()) {
      members
          .addObject()
          .put("name", member.name())
          .put("result", member.result().word())
          .put("index", member.index())
          .put("digest", formatDigest(member.digest(), digestFormatter));
    }
    ArrayNode scopes = node.putArray("scopes");
    for (DigestReport.ScopeDigests scope : report.scopes()) {
      ArrayNode on =
          scopes
              .addObject()
              .put("kind", scope.scope().kind().word())
              .put("scope", scope.scope().name())
              .putArray("members");
      for (DigestReport.ScopeDigest member : scope.members()) {
        on.addObject()
            .put("name", member.member())
            .put("result", member.result().word())
            .put("records", member.records())
            .put("digest", formatDigest(member.digest(), digestFormatter));
      }
    }
    return node;
  }

  private static @Nullable String formatDigest(
      @Nullable String digest, UnaryOperator<String> digestFormatter) {
    return digest == null ? null : digestFormatter.apply(digest);
  }

  /**
   * Returns the exit code of {@code ssyncdctl digest}. The code is {@link ExitCode#TRY_AGAIN} if no
   * digests differ but at least one member could not be compared.
   */
  public static int exitCode(DigestReport report) {
    if (report.differs()) {
      return ExitCode.REFUSED;
    }
    return report.equal() ? ExitCode.OK : ExitCode.TRY_AGAIN;
  }
}
