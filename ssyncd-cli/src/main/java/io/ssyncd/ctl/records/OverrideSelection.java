package io.ssyncd.ctl.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.client.CliContext;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The arguments with which the {@code overrides} subcommands select overrides. */
final class OverrideSelection {
  @Parameters(
      paramLabel = "TARGET",
      description =
          "BACKEND, BACKEND/SERVER, or the file of a map, ACL, certificate or crt-list as named in"
              + " haproxy.cfg.")
  List<String> targets = List.of();

  @Option(
      names = "--key",
      paramLabel = "KEY",
      description =
          "For servers, a setting such as state or weight. For maps and ACLs, a key or its"
              + " hidden-... name. Write non-printable bytes as \\xNN.")
  private @Nullable String key;

  ObjectNode newRequest(String commandName) {
    ObjectNode request = CliContext.newRequest(commandName).put("key", key);
    targets.forEach(request.putArray("targets")::add);
    return request;
  }

  String describeEmptyResult() {
    return targets.isEmpty() && key == null
        ? "ssyncdctl: The cluster holds no overrides."
        : "ssyncdctl: No override matches. Run ssyncdctl overrides to list all of them.";
  }
}
