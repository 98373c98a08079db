using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>
/// Saves what can be read from a corrupted directory. It runs a <see cref="DirectoryBackup"/> up to three times, each time on a new copy, and each attempt
/// gives up more data than the one before. Not thread-safe.
/// </summary>
internal sealed class Salvage
{
    private const int CopyBytes = 1 << 20, BlockBytes = 4096;

    private readonly Dictionary<SnapshotRestore, LostKeys> _loaded = [];
    private readonly SortedSet<string> _unreadable = new(StringComparer.Ordinal);
    private Attempt _attempt;
    private bool _isWriting;

    private enum Attempt : byte
    {
        /// <summary>Succeeds if another file still has the data that is corrupted.</summary>
        Whole,
        WithoutLostKeys,

        /// <summary>Omits the log, for the case that it cannot be opened at all.</summary>
        WithoutLog,
    }

    /// <summary>The keys of the key-value store that are missing from the backup or uncertain.</summary>
    public LostKeys Keys { get; private set; } = new();

    /// <summary>Whether a checkpoint with a corrupted page is loaded through <see cref="Load"/> instead of being skipped.</summary>
    public bool LeavesKeysOut => _attempt != Attempt.Whole;

    /// <summary>Whether the copy lacks the log, because an earlier attempt could not open it.</summary>
    public bool OmitsLog => _attempt == Attempt.WithoutLog;

    /// <param name="save">Makes a copy with <see cref="Copy"/>, and writes a <see cref="DirectoryBackup"/> of it that uses this salvage.</param>
    /// <returns>The reason why acknowledged entries may be missing, apart from <see cref="Keys"/>, or an empty string if none are.</returns>
    /// <exception cref="IOException">Nothing can be saved.</exception>
    public string Run(Func<string> save)
    {
        string missing = SaveWithLeastLoss(save);
        return _unreadable.Count == 0 ? missing : $"The disk cannot read parts of {string.Join(", ", _unreadable)}. {missing}".TrimEnd(' ', '.');
    }

    /// <summary>
    /// Copies the files that the current attempt uses. Blocks that the disk cannot read become zeros, which the checksums then detect as corruption.
    /// </summary>
    public void Copy(IDisk source, IReadOnlyList<string> names, IDisk copy)
    {
        foreach (string name in names.Where(name => !OmitsLog || !IsLogFile(name))) CopyFile(source, name, copy);
        if (!copy.List().Any(static name => IsLogFile(name) && name != HardStateFile.Name)) ReinstateNewest(copy);
    }

    /// <summary>Loads a checkpoint's file, omitting the history and the keys that its pages no longer have.</summary>
    public SnapshotId Load(IDisk copy, string name, SnapshotId snapshot, SnapshotRestore restore) =>
        new SalvagedCheckpoint(copy, restore, _loaded[restore] = new LostKeys()).Load(name, snapshot.Last);

    /// <exception cref="StorageDamagedException">This attempt has lost something that the next one may save.</exception>
    public void OnRead(NodeRecovery found)
    {
        if (!LeavesKeysOut && found.Storage is { Recovery: RecoveryReason.Damaged, Damage: [_, ..] corruption }) throw new StorageDamagedException(corruption);
        Keys = (found.Restore is { } restore ? _loaded.GetValueOrDefault(restore) : null) ?? new LostKeys();
        _loaded.Clear();
    }

    /// <summary>Called when output begins. Bytes of the backup cannot be taken back, so any later failure is final.</summary>
    public void OnWriting() => _isWriting = true;

    private static bool IsLogFile(string name) =>
        name.StartsWith("wal-", StringComparison.Ordinal) || name.StartsWith("faster-log.", StringComparison.Ordinal)
            || name.StartsWith(HardStateFile.Name, StringComparison.Ordinal);

    /// <summary>Reinstates the newest snapshot if it was set aside. Without a log, nothing else would show that this snapshot is missing.</summary>
    private static void ReinstateNewest(IDisk copy)
    {
        LogPosition newest = default;
        foreach (string name in copy.List())
        {
            if ((SnapshotName.TryParse(name, out LogPosition last) || SnapshotName.TryParseCorrupted(name, out last)) && last > newest) newest = last;
        }

        if (newest.Index > 0 && !copy.Exists(SnapshotName.Of(newest))) copy.Rename(SnapshotName.Corrupted(newest), SnapshotName.Of(newest));
    }

    private string SaveWithLeastLoss(Func<string> save)
    {
        try
        {
            return save();
        }
        catch (IOException) when (!_isWriting)
        {
            _attempt = Attempt.WithoutLostKeys;
        }

        try
        {
            return save();
        }
        catch (IOException rejection) when (!_isWriting && rejection is StorageDamagedException or ForeignStorageException)
        {
            _attempt = Attempt.WithoutLog;
            return save();
        }
    }

    private void CopyFile(IDisk source, string name, IDisk copy)
    {
        using IDiskFile? from = TryOpen(source, name);
        if (from is null) return;
        using IDiskFile to = copy.Create(name);
        long length = from.Length;
        byte[] buffer = new byte[Math.Min(CopyBytes, length)];
        for (long offset = 0; offset < length; offset += CopyBytes)
        {
            Span<byte> bytes = buffer.AsSpan(0, (int)Math.Min(CopyBytes, length - offset));
            bool isRead = TryRead(from, offset, bytes);
            for (int at = 0; !isRead && at < bytes.Length; at += BlockBytes)
            {
                if (!TryRead(from, offset + at, bytes[at..Math.Min(at + BlockBytes, bytes.Length)])) _unreadable.Add(name);
            }

            to.Write(offset, bytes);
        }
    }

    /// <summary>
    /// Opens a file, or returns null if the disk cannot open it, so that it counts as missing. A permission error is still thrown, because the operator can fix
    /// it.
    /// </summary>
    private IDiskFile? TryOpen(IDisk source, string name)
    {
        try
        {
            return source.Open(name);
        }
        catch (IOException error) when (!DiskErrors.LacksDescriptor(error))
        {
            _unreadable.Add(name);
            return null;
        }
    }

    private static bool TryRead(IDiskFile file, long offset, Span<byte> bytes)
    {
        try
        {
            bytes[file.Read(offset, bytes)..].Clear();
            return true;
        }
        catch (IOException)
        {
            bytes.Clear();
            return false;
        }
    }
}
