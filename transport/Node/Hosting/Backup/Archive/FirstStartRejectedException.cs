namespace DEngine.Archive;

/// <summary>The exception that is thrown when a new cluster does not start, because its archive has a later state or cannot be listed.</summary>
internal sealed class FirstStartRejectedException(string message) : IOException(message);
