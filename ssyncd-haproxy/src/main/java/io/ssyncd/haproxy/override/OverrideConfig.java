package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.nio.file.Path;

/**
 * The settings for one kind of overrides.
 *
 * @param perHostAddresses selects the backends whose servers are identified by their names alone
 * @param directory holds the {@link StartFile} and the {@link CertificateStore}
 */
public record OverrideConfig(
    OverrideKind descriptor,
    AdminAddress adminSocket,
    MapGlobs perHostAddresses,
    Path directory,
    Connector connector) {
  Kind kind() {
    return descriptor.recordKind();
  }

  AdminSocket connect(MemberRuntime runtime) throws IOException, InterruptedException {
    return AdminSocket.open(runtime, connector, adminSocket);
  }
}
