namespace DEngine.Storage.Backups;

/// <summary>The backup of a directory needs a value that is damaged in its page. No byte of the backup has been given out.</summary>
/// <param name="damage">Names the file.</param>
/// <param name="key">Of the value.</param>
/// <param name="lastIndex">Where the backup would have ended.</param>
internal sealed class LostValueException(string damage, ReadOnlyMemory<byte> key, long lastIndex) : IOException(damage)
{
    public ReadOnlyMemory<byte> Key => key;

    public long LastIndex => lastIndex;
}
