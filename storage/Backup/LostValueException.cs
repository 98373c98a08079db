namespace DEngine.Storage.Backups;

/// <summary>Thrown when the backup of a directory needs a value that is corrupted in its page. No byte of the backup has been output yet.</summary>
/// <param name="corruption">A description that names the file.</param>
/// <param name="key">The key of the value.</param>
/// <param name="lastIndex">The index at which the backup would have ended.</param>
internal sealed class LostValueException(string corruption, ReadOnlyMemory<byte> key, long lastIndex) : IOException(corruption)
{
    public ReadOnlyMemory<byte> Key => key;

    public long LastIndex => lastIndex;
}
