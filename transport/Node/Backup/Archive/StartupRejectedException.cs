namespace DEngine.Archive;

/// <summary>The exception that is thrown when a node does not start, because its archive has, or may have, a later state.</summary>
internal sealed class StartupRejectedException(string message) : IOException(message);
