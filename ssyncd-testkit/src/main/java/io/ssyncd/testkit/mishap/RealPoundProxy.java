package io.ssyncd.testkit.mishap;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.RealPound;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Runs the real Pound binary, given by the environment variable {@code SSYNCD_POUND}, in a
 * balancer's network namespace.
 */
final class RealPoundProxy implements Proxy {
  private final NetworkNamespace namespace;
  private final RealPound pound;

  RealPoundProxy(NetworkNamespace namespace, Path directory, Farm farm)
      throws IOException, InterruptedException {
    this.namespace = namespace;
    this.pound = namespace.callInNamespace(() -> RealPound.start(directory, farm));
  }

  @Override
  public void writeConfigFile(Farm farm) throws IOException {
    pound.writeConfigFile(farm);
  }

  @Override
  public void restart() throws IOException, InterruptedException {
    close();
    Void unused =
        namespace.callInNamespace(
            () -> {
              pound.restartWithCurrentConfig();
              return null;
            });
  }

  @Override
  public void killWorker() throws IOException {
    pound.restartWorker();
  }

  @Override
  public Optional<ProcessHandle> workerProcess() {
    return pound.isAlive() ? ProcessHandle.of(pound.pid()) : Optional.empty();
  }

  @Override
  public void close() {
    pound.close();
  }
}
