package io.ssyncd.log.io;

import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.Objects;

/** Describes an exception to an operator, without Java class names. */
public final class ErrorText {
  private ErrorText() {}

  /** Describes the exception as a clause that can follow a colon in an error message. */
  public static String describe(Throwable error) {
    String message = error.getMessage();
    Throwable cause = error.getCause();
    if (cause != null && (message == null || message.equals(cause.toString()))) {
      return describe(cause);
    }
    return error instanceof FileSystemException file && file.getReason() == null
        ? message + ": " + reason(error)
        : Objects.requireNonNullElse(message, "no reason was given");
  }

  /** Like {@link #describe}, but without the file's name, which the caller gives. */
  public static String reason(Throwable error) {
    if (error instanceof NoSuchFileException) {
      return "no such file or directory";
    } else if (error instanceof AccessDeniedException) {
      return "permission denied";
    } else if (error instanceof FileAlreadyExistsException) {
      return "the file already exists";
    } else if (error instanceof NotDirectoryException) {
      return "not a directory";
    } else if (error instanceof DirectoryNotEmptyException) {
      return "the directory is not empty";
    }
    String reason =
        error instanceof FileSystemException file ? file.getReason() : error.getMessage();
    return Objects.requireNonNullElse(reason, "no reason was given");
  }
}
