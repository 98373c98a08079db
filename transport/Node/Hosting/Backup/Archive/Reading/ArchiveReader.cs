using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>Gives a reader access to an archive, with decryption and with retries during an outage.</summary>
/// <param name="place">The underlying archive. The caller keeps ownership of it.</param>
/// <param name="keys">The decryption keys, or null if the reader has none.</param>
/// <param name="warn">See <see cref="BackupArchive.OnWarning"/>.</param>
internal sealed class ArchiveReader(IArchive place, KeyFile? keys, Action<string>? warn)
{
    private int _hasMetClearFile;

    /// <summary>Returns the archive's files for one operation. The result does not need to be disposed.</summary>
    public EncryptedArchive CreateCancellableView(CancellationToken cancellationToken) =>
        new(new RetryingArchive(place, warn, cancellationToken), keys, "--archive-key FILE, or EncryptionKeyPath in C#") { OnClearFile = WarnOnce };

    private void WarnOnce(string name)
    {
        if (Interlocked.Exchange(ref _hasMetClearFile, 1) != 0) return;
        warn?.Invoke(
            $"{name} is not encrypted, and other files may not be either. The key cannot verify that the cluster wrote these files. "
            + "This is expected for files that were written before backup.encryption_key_path was set on every node");
    }
}
