package io.ssyncd.log.io;

import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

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
    if (error instanceof FileSystemException file && file.getReason() == null) {
      return message + ": " + describeFileSystemError(file);
    }
    return message == null ? "no reason was given" : message;
  }

  /** Returns a reason for the file system exceptions whose JDK message contains only the path. */
  private static String describeFileSystemError(FileSystemException error) {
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
    return "file system error";
  }
}
