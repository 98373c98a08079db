namespace DEngine.Tls;

/// <summary>The exception that is thrown when a file with certificates, a key, a password or a secret cannot be used.</summary>
internal sealed class TlsFileException(string? path, string message, Exception? cause = null) : IOException(message, cause)
{
    /// <summary>The path of the file that is at fault.</summary>
    public string? Path => path;
}
