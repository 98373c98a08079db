using DEngine.Core.Persistence;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Identity;

/// <summary>
/// Manages the file that records a data directory's owner, its identity, and its current incarnation (Z8). The file has two copies, so that one corrupted
/// sector does not turn a member into an unknown node. An identity is valid only with the log in the same directory. If the log is gone, a new random
/// identity is generated, so that the other nodes do not mistake the empty directory for the old one (Z4).
/// </summary>
/// <remarks>
/// The copies in an existing file are overwritten in place, the second only after the first is durable. So startup needs no free disk space, and if a crash
/// destroys one copy, the other is intact. An incarnation counts only once both copies are durable, and nothing is sent to another node before then.
/// </remarks>
internal static class DirectoryIdentity
{
    /// <summary>The file's name.</summary>
    public const string FileName = "identity";

    private const string UnfinishedName = "identity.new";
    private const string TemporaryName = "identity.again";

    /// <summary>Whether a file with this name records the directory's owner. A file that still has its temporary name does not.</summary>
    internal static bool IsNameOf(string file) => file is FileName or TemporaryName;

    /// <summary>Durably begins a new incarnation of a directory. Call it once at startup, before anything else in the directory is used.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="owner">The node that is about to use it.</param>
    /// <param name="hasLog">Whether there is any part of a log in the directory.</param>
    /// <param name="draw">Generates a random number for a new identity.</param>
    /// <param name="nonce">A random number for the new incarnation.</param>
    /// <param name="isOnlyVoter">
    /// Whether the node is the only voter. A node that has lost its log normally counts as a non-member and waits to be replaced. The only voter would form a
    /// new cluster instead, so it is rejected.
    /// </param>
    /// <exception cref="WrongDirectoryException">The directory belongs to another node or cluster. Nothing has been changed.</exception>
    /// <exception cref="StorageDamagedException">
    /// There is a log and the identity file is missing or unreadable, or the only voter had a log and it is gone. Nothing has been changed.
    /// </exception>
    /// <exception cref="DiskFullException">There is no space for a new file. No partial file is left.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static DirectoryLife Begin(IDisk disk, DirectoryOwner owner, bool hasLog, Func<ulong> draw, uint nonce, bool isOnlyVoter = false)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(draw);
        bool isBetweenNames = !disk.Exists(FileName) && disk.Exists(TemporaryName);
        bool exists = isBetweenNames || disk.Exists(FileName);
        Found found = exists ? Read(disk, isBetweenNames ? TemporaryName : FileName, hasLog) : default;
        if (found.Record is { } other && other.Owner != owner) throw WrongDirectoryError(other.Owner, owner);
        if (hasLog && found.Record is null) throw CorruptionError(exists);
        if (!hasLog && isOnlyVoter && found.Record is { InLog: > 0 }) throw MissingLogError();
        if (isBetweenNames) disk.Rename(TemporaryName, FileName);

        IdentityRecord before = hasLog && found.Record is { } same
            ? same
            : new IdentityRecord(owner, new NodeIdentity(Math.Max(draw(), 1)), Incarnation.None, default);
        var next = before with
        {
            Incarnation = new Incarnation(checked(before.Incarnation.Starts + 1), nonce),
            Past = before.Past.After(before.Incarnation),
        };
        if (exists)
        {
            Overwrite(disk, next, found.Copy);
            RenameAndRestore(disk);
        }
        else
        {
            Create(disk, next);
        }

        disk.SyncDirectory();
        bool isRepaired = found is { IsCorrupted: true, Record: not null };
        return new DirectoryLife(next.Identity, next.Incarnation, next.Past, next.InLog, isRepaired, next.ProtectsMs)
        {
            AuthRequirement = next.AuthRequirement,
        };
    }

    /// <summary>
    /// Records that the log durably contains the new incarnation. From now on, a log without it is a stale copy that was placed next to this file. Call it once
    /// at startup, after the log has been opened and before anything is sent to another node.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="protectsMs">
    /// The time in milliseconds after hearing from a leader during which the node, in this incarnation, votes for no other candidate.
    /// </param>
    /// <exception cref="IOException">The device failed.</exception>
    public static void OnLogOpened(IDisk disk, uint protectsMs = 0)
    {
        ArgumentNullException.ThrowIfNull(disk);
        Found found = Read(disk, FileName, hasLog: true);
        if (found.Record is { } record && (record.InLog != record.Incarnation.Starts || record.ProtectsMs != protectsMs))
            Overwrite(disk, record with { InLog = record.Incarnation.Starts, ProtectsMs = protectsMs }, found.Copy);
    }

    /// <summary>Durably stores what the node knows about authentication, for its next startup.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    internal static void Remember(IDisk disk, AuthRequirement authRequirement)
    {
        Found found = Read(disk, FileName, hasLog: true);
        if (found.Record is { } record && record.AuthRequirement != authRequirement)
            Overwrite(disk, record with { AuthRequirement = authRequirement }, found.Copy);
    }

    /// <summary>
    /// Reads the record without changing anything, or returns the default if there is none. It gives the identity that the log next to the file must have, and
    /// the incarnation that the log must contain.
    /// </summary>
    internal static IdentityRecord Peek(IDisk disk) =>
        disk.List().FirstOrDefault(IsNameOf) is { } name ? Read(disk, name, hasLog: true).Record.GetValueOrDefault() : default;

    /// <summary>
    /// Reads the newer copy. If the copies have different identities, a startup without a log was interrupted, and a log next to them cannot be attributed to
    /// either with certainty.
    /// </summary>
    private static Found Read(IDisk disk, string name, bool hasLog)
    {
        using IDiskFile file = disk.Open(name);
        Span<byte> bytes = stackalloc byte[2 * IdentityRecord.Bytes];
        bytes.Clear();
        file.Read(0, bytes);
        IdentityRecord? first = IdentityRecord.TryRead(bytes[..IdentityRecord.Bytes]);
        IdentityRecord? second = IdentityRecord.TryRead(bytes[IdentityRecord.Bytes..]);
        if (first is not { } one) return new Found(second, Copy: 1, IsCorrupted: true);
        if (second is not { } two) return new Found(one, Copy: 0, IsCorrupted: true);
        if (one.Identity != two.Identity && hasLog) return new Found(null, Copy: 0, IsCorrupted: true);
        return one.Incarnation.Starts < two.Incarnation.Starts ? new Found(two, Copy: 1, IsCorrupted: false) : new Found(one, Copy: 0, IsCorrupted: false);
    }

    /// <summary>Overwrites both copies. The copy that was read is written last, so that it stays intact until the other one is complete.</summary>
    private static void Overwrite(IDisk disk, in IdentityRecord record, int readCopy)
    {
        Span<byte> bytes = stackalloc byte[IdentityRecord.Bytes];
        record.Write(bytes);
        using IDiskFile file = disk.Open(FileName);

        // An earlier process may have exited before it synced the copy that was read. That copy must be durable before the other one is touched.
        file.Sync();
        foreach (int copy in (ReadOnlySpan<int>)[1 - readCopy, readCopy])
        {
            file.Write(copy * IdentityRecord.Bytes, bytes);
            file.Sync();
        }
    }

    /// <summary>
    /// Renames the file and renames it back. A directory sync that failed in an earlier process can leave a name that is visible but not on the device.
    /// </summary>
    private static void RenameAndRestore(IDisk disk)
    {
        disk.Rename(FileName, TemporaryName);
        disk.Rename(TemporaryName, FileName);
    }

    /// <summary>Creates the file under a temporary name and then renames it, so that a file with the final name is always complete.</summary>
    private static void Create(IDisk disk, in IdentityRecord record)
    {
        if (disk.Exists(UnfinishedName)) disk.Delete(UnfinishedName);
        try
        {
            Span<byte> bytes = stackalloc byte[IdentityRecord.Bytes];
            record.Write(bytes);
            using IDiskFile file = disk.Create(UnfinishedName);
            file.Write(0, bytes);
            file.Write(IdentityRecord.Bytes, bytes);
            file.Sync();
        }
        catch (DiskFullException)
        {
            disk.Delete(UnfinishedName);
            throw;
        }

        disk.Rename(UnfinishedName, FileName);
    }

    private static WrongDirectoryException WrongDirectoryError(DirectoryOwner found, DirectoryOwner owner) =>
        new($"The data directory belongs to {found}, so {owner} cannot use it. Nothing has been changed.", found, owner);

    private static StorageDamagedException MissingLogError() => new(
        $"The log is missing, although the file '{FileName}' shows that this directory had one. Nothing has been changed. Restore the missing files. If they "
        + "are lost, keep a copy of the directory, and try 'dengine snapshot save FILE --data-dir DIR', which saves the newest snapshot if there is one. Only "
        + "then empty the directory ('dengine reset --data-dir DIR --yes'), and start from scratch or from a backup ('dengine snapshot restore'). If voters "
        + "have since been added to the cluster, list the other voters in cluster.initial_cluster before you start the node, and then run 'dengine replace N', "
        + "where N is the node ID.");

    private static StorageDamagedException CorruptionError(bool exists) => new(
        $"The file '{FileName}', which identifies the data directory and its node, {(exists ? "cannot be read" : "is missing")}, but the directory contains a "
        + "log. The directory is corrupted, or is a partial copy of another one. Nothing has been changed. Restore the file or the whole directory if you can. "
        + $"{ResetAdvice.Text}");

    /// <param name="Record">The record, or null if neither copy can be trusted.</param>
    /// <param name="Copy">The copy that the record comes from.</param>
    /// <param name="IsCorrupted">Whether a copy could not be trusted.</param>
    private readonly record struct Found(IdentityRecord? Record, int Copy, bool IsCorrupted);
}
