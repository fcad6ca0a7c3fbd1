package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** One command on its way from the local HAProxy to the log. Not thread-safe. */
final class Change {
  final CliCall call;
  final Scope scope;

  /** Tells this command from an equal one. It is not 0. */
  final long id;

  /** The results in the order of their commit. None if the command needs no commit. */
  final List<OverrideRecord> records = new ArrayList<>();

  String response = "";

  Change(CliCall call, Scope scope, long id) {
    this.call = call;
    this.scope = scope;
    this.id = id;
  }

  /** Runs the command in the local HAProxy, and returns the message of its response. */
  String runOn(AdminSocket socket) throws IOException, InterruptedException {
    response = call.runOn(socket);
    return CliCall.messageOf(response);
  }
}
