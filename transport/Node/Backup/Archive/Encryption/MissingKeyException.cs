namespace DEngine.Archive;

/// <summary>A file of the archive is encrypted with a key that the reader does not have.</summary>
internal sealed class MissingKeyException(string message, string keyId) : IOException(message)
{
    public string KeyId => keyId;
}
