package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SharedFileSetDependenciesTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "lb2: ",
        "lb2: the request failed on lb2: ",
        "the request failed on lb2: java.util.concurrent.CompletionException: java.io.IOException: "
      })
  void stripsMemberPrefixesAndExceptionNamesFromRemoteError(String prefix) {
    Exception failure = new CompletionException(new IOException(prefix + "/srv/lb2: disk full"));
    assertThat(SharedFileSetDependencies.remoteErrorMessage("lb2", failure))
        .isEqualTo("/srv/lb2: disk full");
  }

  @Test
  void fileErrorMessageIncludesPathAndReason() {
    assertThat(SharedFileSetDependencies.errorMessage(new NoSuchFileException("/srv/a")))
        .isEqualTo("/srv/a: no such file or directory");
    assertThat(SharedFileSetDependencies.errorMessage(new AccessDeniedException("/srv/a")))
        .isEqualTo("/srv/a: permission denied");
  }
}
