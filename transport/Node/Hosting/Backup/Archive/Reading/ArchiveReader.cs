using DEngine.Storage.Archive;

namespace DEngine.Archive;

/// <summary>What stands between a reader and the place of an archive: keys, and patience with an outage.</summary>
/// <param name="place">Stays the caller's.</param>
/// <param name="keys">Null: the reader has none.</param>
/// <param name="warn">See <see cref="BackupArchive.OnWarning"/>.</param>
internal sealed class ArchiveReader(IArchive place, KeyFile? keys, Action<string>? warn)
{
    private int _hasMetClearFile;

    /// <summary>The files for one piece of work. They need no disposal.</summary>
    public EncryptedArchive FilesUntil(CancellationToken cancellationToken) =>
        new(new PatientArchive(place, warn, cancellationToken), keys, "--archive-key FILE, or EncryptionKeyPath in C#") { OnClearFile = WarnOnce };

    private void WarnOnce(string name)
    {
        if (Interlocked.Exchange(ref _hasMetClearFile, 1) != 0) return;
        warn?.Invoke(
            $"{name} is not encrypted, and other files may not be either. The key cannot verify that the cluster wrote these files. "
            + "This is expected for files that were written before backup.encryption_key_path was set on every node");
    }
}
