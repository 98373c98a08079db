namespace DEngine.Directories;

/// <summary>A node does not start on this directory until an operator has acted, so a restart does not help.</summary>
internal sealed class UnusableDirectoryException(string message, Exception? cause = null) : IOException(message, cause);
