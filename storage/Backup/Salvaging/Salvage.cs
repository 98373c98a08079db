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
/// Saves what can be read of a damaged directory. It makes up to three attempts of a <see cref="DirectoryBackup"/>, each on a new copy, and each gives up more
/// than the one before. One thread.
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
        /// <summary>Succeeds if another file still has whatever is damaged.</summary>
        Whole,
        WithoutLostKeys,

        /// <summary>For a log that cannot be opened at all.</summary>
        WithoutLog,
    }

    /// <summary>What the backup lacks of the key-value store.</summary>
    public LostKeys Keys { get; private set; } = new();

    /// <summary>A checkpoint with a damaged page is loaded through <see cref="Load"/>, and not passed over.</summary>
    public bool LeavesKeysOut => _attempt != Attempt.Whole;

    /// <param name="save">Makes a copy by <see cref="Copy"/>, and writes a <see cref="DirectoryBackup"/> of it that has this salvage.</param>
    /// <returns>Why acknowledged entries may be missing, apart from <see cref="Keys"/>; empty: none is.</returns>
    /// <exception cref="IOException">Nothing can be saved.</exception>
    public string Run(Func<string> save)
    {
        string missing = SaveWithLeastLoss(save);
        return _unreadable.Count == 0 ? missing : $"The disk cannot read parts of {string.Join(", ", _unreadable)}. {missing}".TrimEnd(' ', '.');
    }

    /// <summary>Copies the files that the present attempt uses. Blocks that the disk cannot read become zeros, which checksums then show as damage.</summary>
    public void Copy(IDisk source, IReadOnlyList<string> names, IDisk copy)
    {
        foreach (string name in names.Where(name => _attempt != Attempt.WithoutLog || !IsOfLog(name))) CopyFile(source, name, copy);
        if (!copy.List().Any(static name => IsOfLog(name) && name != HardStateFile.Name)) TakeBackNewest(copy);
    }

    /// <summary>Loads a checkpoint's file. It leaves out the history, and the keys that its pages no longer have.</summary>
    public SnapshotId Load(IDisk copy, string name, SnapshotId snapshot, SnapshotRestore restore) =>
        new SalvagedCheckpoint(copy, restore, _loaded[restore] = new LostKeys()).Load(name, snapshot.Last);

    /// <exception cref="StorageDamagedException">This attempt has lost something that the next one may save.</exception>
    public void OnRead(NodeRecovery found)
    {
        if (!LeavesKeysOut && found.Storage is { Recovery: RecoveryReason.Damaged, Damage: [_, ..] damage }) throw new StorageDamagedException(damage);
        Keys = (found.Restore is { } restore ? _loaded.GetValueOrDefault(restore) : null) ?? new LostKeys();
        _loaded.Clear();
    }

    /// <summary>Bytes of the backup cannot be taken back, so a failure from here on is final.</summary>
    public void OnWriting() => _isWriting = true;

    private static bool IsOfLog(string name) =>
        name.StartsWith("wal-", StringComparison.Ordinal) || name.StartsWith("faster-log.", StringComparison.Ordinal) || name.StartsWith(HardStateFile.Name, StringComparison.Ordinal);

    /// <summary>Without a log, nothing would say that a snapshot which was set aside is missed.</summary>
    private static void TakeBackNewest(IDisk copy)
    {
        LogPosition newest = default;
        foreach (string name in copy.List())
        {
            if ((SnapshotName.TryParse(name, out LogPosition last) || SnapshotName.TryParseDamaged(name, out last)) && last > newest) newest = last;
        }

        if (newest.Index > 0 && !copy.Exists(SnapshotName.Of(newest))) copy.Rename(SnapshotName.Damaged(newest), SnapshotName.Of(newest));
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
        catch (IOException refusal) when (!_isWriting && refusal is StorageDamagedException or ForeignStorageException)
        {
            _attempt = Attempt.WithoutLog;
            _ = save();
            return "The log cannot be opened, so every write after the newest snapshot is left out";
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

    /// <summary>A file that the disk cannot open counts as missing. A lack of permission is still thrown, because the operator can mend that.</summary>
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
