namespace DEngine.Directories;

/// <summary>The exception that is thrown when a node cannot start on its data directory until an operator intervenes. A restart does not help.</summary>
internal sealed class UnusableDirectoryException(string message, Exception? cause = null) : IOException(message, cause);
