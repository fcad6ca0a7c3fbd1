package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import org.junit.jupiter.api.Test;

class ErrorTextTest {
  @Test
  void appendsFailureReasonWhenExceptionMessageIsOnlyAPath() {
    assertThat(ErrorText.describe(new AccessDeniedException("/a")))
        .isEqualTo("/a: permission denied");
    assertThat(ErrorText.describe(new FileSystemException("/a", null, "Read-only file system")))
        .isEqualTo("/a: Read-only file system");
  }

  @Test
  void errorMessageOmitsExceptionClassNames() {
    assertThat(ErrorText.describe(new IOException(new IOException("Broken pipe"))))
        .isEqualTo("Broken pipe");
    assertThat(ErrorText.describe(new ClosedChannelException()))
        .doesNotContain("Exception", "null");
  }

  @Test
  void syntaxErrorForMissingBraceDoesNotMentionParentheses() {
    assertThatThrownBy(() -> SettingsFile.parse("ssyncd {\n  node = a\n", "test.conf"))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("closing }")
        .hasMessageNotContaining("parenthes");
  }
}
