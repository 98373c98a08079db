using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Pages;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Backups;

/// <summary>Creates the data directory for a node of a new cluster from a backup.</summary>
internal static class BackupRestore
{
    public const string WitnessMessage =
        "This data directory or snapshot belongs to a witness, which stores no data. Use the data directory or a backup of another node.";

    private const string NodeSnapshotMessage =
        "This file is a node's internal snapshot, which refers to the data directories of the old cluster. "
        + "Convert it to a backup first: put it in an empty directory under its original name, and run 'dengine snapshot save FILE --data-dir DIRECTORY'.";

    private const string BackupChangedMessage = "The backup changed while it was being read.";

    /// <summary>
    /// Restores a backup in the way that a node receives a leader's snapshot: every byte is verified, and the file gets its name only when all of it is
    /// durable. This method blocks.
    /// </summary>
    /// <param name="source">A seekable stream at the beginning of the backup. A backup from release 0.1.0-preview is converted.</param>
    /// <param name="snapshot">The backup's ID, as determined by an earlier read.</param>
    /// <param name="disk">The target disk, which must contain no files of a node. It contains none after a failure either.</param>
    /// <param name="directory">The name of the disk in messages.</param>
    /// <param name="machine">An empty state machine, which validates the content.</param>
    /// <param name="bump">Added to the backup's index: see <see cref="RevisionBump"/>.</param>
    public static void Restore(Stream source, SnapshotId snapshot, IDisk disk, string directory, IStateMachine machine, long bump = 0)
    {
        using DirectoryChange change = DirectoryChange.BeginRestore(disk, directory);
        Write(source, snapshot, disk, machine, bump);
        change.Commit();
    }

    /// <summary>Restores a backup like <see cref="Restore"/>, but within the caller's <see cref="DirectoryChange"/>, which cleans up after a failure.</summary>
    public static void Write(Stream source, SnapshotId snapshot, IDisk disk, IStateMachine machine, long bump = 0)
    {
        if (Receive(source, snapshot, disk, machine, bump) is { } problem) throw new InvalidDataException($"Nothing was restored. {problem}");
    }

    /// <summary>
    /// Whether a node would lack the space to write its pages in addition to the backup, and the backup's feature level allows <see cref="WriteAsPages"/>.
    /// </summary>
    /// <param name="source">A seekable stream at the beginning of the backup.</param>
    /// <param name="snapshot">The backup's ID, as determined by an earlier read.</param>
    /// <param name="freeBytes">The free space that the disk would have with the backup on it.</param>
    /// <param name="options">The sizes of pages.</param>
    public static bool NeedsPages(Stream source, SnapshotId snapshot, long freeBytes, PageOptions options)
    {
        Span<byte> header = stackalloc byte[SnapshotFormat.HeaderBytes];
        source.ReadExactly(header);
        source.Position -= header.Length;
        return SnapshotPageConverter.IsNeeded(
            snapshot.Bytes, freeBytes, options) && !IsOld(source) && EntryRules.Of(SnapshotFormat.LevelIn(header)).RecordsOrigin;
    }

    /// <summary>
    /// Restores a backup like <see cref="Write"/>, but produces pages and a checkpoint, from which a node starts without a second copy of the data.
    /// </summary>
    /// <param name="source">A stream at the beginning of the backup, or null if the disk already has the file as <see cref="SnapshotName.Part"/>.</param>
    /// <param name="snapshot">The backup's ID, as determined by an earlier read.</param>
    /// <param name="disk">As for <see cref="Write"/>.</param>
    /// <param name="options">The sizes of pages.</param>
    /// <param name="createMachine">Creates the empty state machine that validates the content, around a given store.</param>
    public static void WriteAsPages(Stream? source, SnapshotId snapshot, IDisk disk, PageOptions options, Func<IStateMachine, IStateMachine> createMachine)
    {
        var pages = new PageFiles(disk, new DiskPageReads(disk), options);
        var store = new PagedStore(pages);
        IStateMachine machine = createMachine(store);
        using var owned = machine as IDisposable;
        using var files = new PagedSnapshots(new SnapshotFiles(disk) { PortionBytes = options.PortionBytes }, pages, store) { PrefersPages = true };
        _ = files.Open();
        using SnapshotRestore restore = new Applier(machine, new SessionOptions()).BeginRestore();
        long present = files.BeginReceive(snapshot);
        bool isComplete = source is null ? present == snapshot.Bytes : TryCopy(source, snapshot, files);
        if ((isComplete ? Finish(files, restore) : BackupChangedMessage) is { } problem) throw new InvalidDataException($"Nothing was restored. {problem}");
    }

    /// <returns>The reason why the backup cannot be used, or null if it has been restored.</returns>
    private static string? Receive(Stream source, SnapshotId snapshot, IDisk disk, IStateMachine machine, long bump)
    {
        using SnapshotFiles files = new(disk);
        _ = files.Open();
        using SnapshotRestore restore = new Applier(machine, new SessionOptions()).BeginRestore();
        if (bump != 0)
        {
            using var values = new ScratchValues(disk);
            if (RevisionBump.Write(source, snapshot, bump, files, values) is not { } bumped) return BackupChangedMessage;
            _ = files.Load(bumped, restore);
            return restore.LacksData ? WitnessMessage : restore.Membership is null ? null : NodeSnapshotMessage;
        }

        if (IsOld(source))
        {
            _ = files.Load(OldSnapshot.Translate("the backup", (_, bytes) => source.Read(bytes), new OldContent(), files), restore);
            return restore.Membership is null ? null : NodeSnapshotMessage;
        }

        _ = files.BeginReceive(snapshot);
        return TryCopy(source, snapshot, files) ? Finish(files, restore) : BackupChangedMessage;
    }

    /// <returns>False if the source's length differs from the snapshot's.</returns>
    private static bool TryCopy(Stream source, SnapshotId snapshot, ISnapshotStorage files)
    {
        byte[] buffer = new byte[64 << 10];
        long left = snapshot.Bytes;
        for (int count; (count = source.Read(buffer, 0, (int)Math.Min(left, buffer.Length))) > 0; left -= count) files.Receive(buffer.AsSpan(0, count));
        if (left != 0) return false;
        int rest = source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        return rest == 0 || EtcdTrailer.Is(buffer.AsSpan(0, rest), snapshot.Bytes);
    }

    private static string? Finish(ISnapshotStorage files, SnapshotRestore restore)
    {
        SnapshotCheck check;
        do check = files.FinishReceive(restore);
        while (check == SnapshotCheck.GoesOn);
        if (restore.HasLackedSpace) throw new DiskFullException("There is not enough disk space to unpack the backup's keys and values into page files.");
        return restore.LacksData ? WitnessMessage : check == SnapshotCheck.Wrong ? restore.Problem ?? BackupChangedMessage
            : restore.Membership is null ? null : NodeSnapshotMessage;
    }

    private static bool IsOld(Stream source)
    {
        Span<byte> header = stackalloc byte[SnapshotFormat.HeaderBytes];
        int count = source.ReadAtLeast(header, header.Length, throwOnEndOfStream: false);
        source.Position -= count;
        return OldSnapshot.TryReadHeader(header[..count], out _, out _);
    }
}
