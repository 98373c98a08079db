using System.Buffers.Binary;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Identity;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Migration;

/// <summary>
/// Rewrites a data directory of release 0.1.0-preview in the current formats (docs/internals/wal-format.md): its newest snapshot, the entries after it, the
/// term, the vote and the identity. The old files stay untouched until the new ones are durable, and after a crash at any step the next run succeeds.
/// </summary>
internal static class DirectoryMigration
{
    private const int BatchBytes = 1 << 20;

    /// <summary>Whether the directory is from release 0.1.0-preview, or its migration is unfinished. It changes nothing.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="hasLog">False for a directory that was restored from a backup and never started, which has only a snapshot.</param>
    public static bool IsDue(IDisk disk, bool hasLog)
    {
        if (new StagedFiles(disk).ReadCommitted() is not null) return true;
        if (hasLog) return !ReadOldIdentity(disk).IsNone;
        if (FindNewestSnapshot(disk) is not { } name) return false;
        using IDiskFile file = disk.Open(name);
        Span<byte> header = stackalloc byte[64];
        return OldSnapshot.TryReadHeader(header[..file.Read(0, header)], out _, out _);
    }

    /// <summary>Migrates a directory for which <see cref="IsDue"/> is true. This method blocks.</summary>
    /// <param name="disk">The directory, locked.</param>
    /// <param name="owner">The node that the directory belongs to from now on, which the old release did not store.</param>
    /// <param name="log">The directory's log, or null if it has none.</param>
    /// <exception cref="StorageDamagedException">The old files cannot be read completely. They are unchanged.</exception>
    /// <exception cref="DiskFullException">There is no space for the new files next to the old ones, which are unchanged.</exception>
    /// <exception cref="WrongDirectoryException">The membership lists the directory as another node's. It is unchanged.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static void Run(IDisk disk, DirectoryOwner owner, IOldLog? log)
    {
        using var staged = new StagedFiles(disk);
        if (staged.ReadCommitted() is null) Stage(disk, staged, owner, log);
        staged.Install(staged.ReadCommitted()
            ?? throw new IOException("The data directory's migration failed: its list of new files could not be read back as written."), IsOfOldRelease);
    }

    private static void Stage(IDisk disk, StagedFiles staged, DirectoryOwner owner, IOldLog? log)
    {
        // The old release may have run since an earlier attempt.
        staged.Clear();
        try
        {
            Write(disk, staged, owner, log);
            staged.Commit();
        }
        catch (InvalidDataException corruption)
        {
            staged.Clear();
            throw new StorageDamagedException(
                $"This data directory from release 0.1.0-preview cannot be migrated: {corruption.Message}. Its files are unchanged. Run the cluster with "
                + "0.1.0-preview, which repairs corruption, until this node has saved a new snapshot, and then start the newer release again. "
                + $"Alternatively, do the following. {ResetAdvice.Text}");
        }
        catch (IOException full) when (full is DiskFullException || full.InnerException is DiskFullException)
        {
            staged.Clear();
            throw new DiskFullException(
                "This data directory from release 0.1.0-preview cannot be migrated: the disk is full. Its files are unchanged. Free somewhat more space than "
                + "the newest snapshot and the log occupy, and then restart the node.", full);
        }
        catch (WrongDirectoryException)
        {
            staged.Clear();
            throw;
        }
    }

    private static void Write(IDisk disk, StagedFiles staged, DirectoryOwner owner, IOldLog? log)
    {
        NodeIdentity identity = ReadOldIdentity(disk);
        var content = new OldContent();
        LogPosition snapshot = LogPosition.Origin;
        if (FindNewestSnapshot(disk) is { } name)
        {
            using IDiskFile file = disk.Open(name);
            using var snapshots = new SnapshotFiles(staged) { MayUseReserve = true };
            snapshot = OldSnapshot.Translate(name, file.Read, content, snapshots).Last;
        }

        // A backup names no members. A node's own snapshot does, and the log that belongs to it may still be restored.
        if (log is null && content.Members is not null) throw new InvalidDataException("it contains a node's snapshot, but the log files are missing");
        if (log is not null)
        {
            var entries = new SurvivingEntries(log);
            using ILogStorage successor = log.CreateSuccessor(staged, identity);
            WriteLog(entries, snapshot, content, successor);
        }

        ThrowIfOwnedByOtherNode(content.Members, identity, owner);
        byte[] record = new byte[IdentityRecord.Bytes];
        new IdentityRecord(owner, identity, Incarnation.None, default).Write(record);
        using IDiskFile target = staged.Create(DirectoryIdentity.FileName);
        target.Write(0, [.. record, .. record]);
        target.Sync();
    }

    private static void WriteLog(SurvivingEntries entries, LogPosition snapshot, OldContent content, ILogStorage log)
    {
        log.Open(_ => { });
        var batch = new PersistBatch { HardState = entries.End.HardState, TruncateFrom = snapshot.Index > 0 ? 1 : null, RestartsAfter = snapshot.Index };
        long bytes = 0;
        Flush();
        entries.ReadAfter(snapshot, entry =>
        {
            batch.Add(content.Translate(entry));
            if ((bytes += entry.Size) >= BatchBytes) Flush();
        });
        if (entries.End.Recovery != RecoveryReason.None) batch.Recovery = entries.End.Recovery;
        Flush();
        log.Finish();

        void Flush()
        {
            log.Write(batch);
            batch.Reset();
            bytes = 0;
        }
    }

    /// <summary>
    /// Throws if the membership lists the directory as another node's. The owner is stored permanently, so a directory that was put in another node's place
    /// must not get that node as its owner.
    /// </summary>
    private static void ThrowIfOwnedByOtherNode(Membership? members, NodeIdentity identity, DirectoryOwner owner)
    {
        if (members is null || identity.IsNone || owner.Node.IsNone) return;
        foreach (Member member in members.Members)
        {
            if (member.Identity != identity || member.Id == owner.Node) continue;
            DirectoryOwner found = owner with { Node = member.Id };
            throw new WrongDirectoryException($"The data directory belongs to {found}, so {owner} cannot use it. Nothing has been changed.", found, owner);
        }
    }

    /// <summary>
    /// Reads the old identity file, which has two copies, 512 bytes apart, of a magic number, a u64 identity and a CRC-32C. Returns none if neither copy has
    /// that format.
    /// </summary>
    private static NodeIdentity ReadOldIdentity(IDisk disk)
    {
        if (!disk.Exists(DirectoryIdentity.FileName)) return NodeIdentity.None;
        using IDiskFile file = disk.Open(DirectoryIdentity.FileName);
        Span<byte> copy = stackalloc byte[20];
        foreach (int offset in (ReadOnlySpan<int>)[0, 512])
        {
            if (file.Read(offset, copy) == copy.Length && copy.StartsWith("DENGIID1"u8)
                && BinaryPrimitives.ReadUInt32LittleEndian(copy[16..]) == Crc32C.Compute(copy[..16]))
                return new NodeIdentity(BinaryPrimitives.ReadUInt64LittleEndian(copy[8..]));
        }

        return NodeIdentity.None;
    }

    /// <summary>Returns the name of the newest snapshot, or null if there is none. The names sort by index.</summary>
    private static string? FindNewestSnapshot(IDisk disk) => disk.List().LastOrDefault(IsCompleteSnapshot);

    private static bool IsCompleteSnapshot(string name) => SnapshotName.TryParse(name, out _) || SnapshotName.TryParseTemporary(name, out _);

    private static bool IsOfOldRelease(string name) =>
        IsCompleteSnapshot(name) || SnapshotName.IsPart(name) || SegmentName.TryParse(name, out _) || SegmentName.IsLeftover(name)
        || name is SnapshotName.New or HardStateFile.Name || name.StartsWith("faster-log.", StringComparison.Ordinal);
}
