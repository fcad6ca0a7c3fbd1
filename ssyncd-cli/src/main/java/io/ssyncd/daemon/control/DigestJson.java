package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.DigestReport;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Builds the output of {@code ssyncdctl digest -o json}. Scripts depend on this format (version 1),
 * so it must stay compatible.
 */
final class DigestJson {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private DigestJson() {}

  /**
   * Converts a digest report to JSON.
   *
   * @param shown converts each digest to the text that the client may see
   */
  static ObjectNode of(DigestReport report, UnaryOperator<String> shown) {
    ObjectNode node = JSON.objectNode();
    node.put("version", 1);
    node.put("result", report.equal() ? "equal" : report.differs() ? "differs" : "incomplete");
    node.put("index", report.index());
    node.put("digest", text(report.digest(), shown));
    ArrayNode members = node.putArray("members");
    for (DigestReport.Member member : report.members()) {
      members
          .addObject()
          .put("name", member.name())
          .put("result", member.result().word())
          .put("index", member.index())
          .put("digest", text(member.digest(), shown));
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
            .put("digest", text(member.digest(), shown));
      }
    }
    return node;
  }

  private static @Nullable String text(@Nullable String digest, UnaryOperator<String> shown) {
    return digest == null ? null : shown.apply(digest);
  }

  /**
   * Returns the exit code of {@code ssyncdctl digest}. If no digests differ but a member could not
   * be compared, the code means "try again".
   */
  static int exit(DigestReport report) {
    if (report.differs()) {
      return Exit.REFUSED;
    }
    return report.equal() ? Exit.OK : Exit.TRY_AGAIN;
  }
}
