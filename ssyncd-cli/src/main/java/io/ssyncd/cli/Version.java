package io.ssyncd.cli;

import picocli.CommandLine.IVersionProvider;

/** Supplies the text for {@code --version} from the jar's manifest. */
public final class Version implements IVersionProvider {
  @Override
  public String[] getVersion() {
    String version = Version.class.getPackage().getImplementationVersion();
    return new String[] {"ssyncd " + (version == null ? "(not packaged)" : version)};
  }
}
