using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Identity;

/// <summary>
/// The file that says whose a data directory is, which directory it is, and in which of its lives (Z8). Two copies, so that a damaged sector does not make
/// a node a stranger. An identity stands for the log beside it: where the log is gone, so is the identity, and another one is drawn (Z4).
/// </summary>
/// <remarks>
/// The copies of a file that is there are written in place, one when the other is durable: a start needs no room on a full disk, and whichever copy is
/// lost to a crash, the other one is whole. A life counts from when both are durable; nothing is said to another node before.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DirectoryIdentity
{
    /// <summary>The file's name.</summary>
    public const string FileName = "identity";

    private const string UnfinishedName = "identity.new";
    private const string AgainName = "identity.again";

    /// <summary>Whether a file with this name says whose the directory is; one that has not got its name yet says nothing.</summary>
    internal static bool IsNameOf(string file) => file is FileName or AgainName;

    /// <summary>Begins another life of a directory, durably. Once at a start, before anything else in the directory is used.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="owner">The node that is about to use it.</param>
    /// <param name="hasLog">Whether there is any part of a log in the directory.</param>
    /// <param name="draw">A random number for a new identity.</param>
    /// <param name="nonce">A random number for the life that begins.</param>
    /// <param name="isOnlyVoter">
    /// Among other voters a node that has lost its log is a stranger, and waits to be replaced. This one would form a new cluster, so it is refused.
    /// </param>
    /// <exception cref="WrongDirectoryException">It belongs to another node or cluster. Nothing has been changed.</exception>
    /// <exception cref="StorageDamagedException">
    /// There is a log, and the file is missing or unreadable; or the only voter has had a log, and none is there. Nothing has been changed.
    /// </exception>
    /// <exception cref="DiskFullException">No room for a new file; nothing is left of it.</exception>
    /// <exception cref="IOException">The device failed.</exception>
    public static DirectoryLife Begin(IDisk disk, DirectoryOwner owner, bool hasLog, Func<ulong> draw, uint nonce, bool isOnlyVoter = false)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(draw);
        bool isBetweenNames = !disk.Exists(FileName) && disk.Exists(AgainName);
        bool isThere = isBetweenNames || disk.Exists(FileName);
        Found found = isThere ? Read(disk, isBetweenNames ? AgainName : FileName, hasLog) : default;
        if (found.Record is { } other && other.Owner != owner) throw Wrong(other.Owner, owner);
        if (hasLog && found.Record is null) throw Damaged(isThere);
        if (!hasLog && isOnlyVoter && found.Record is { InLog: > 0 }) throw LogGone();
        if (isBetweenNames) disk.Rename(AgainName, FileName);

        IdentityRecord before = hasLog && found.Record is { } same
            ? same
            : new IdentityRecord(owner, new NodeIdentity(Math.Max(draw(), 1)), Incarnation.None, default);
        var next = before with
        {
            Incarnation = new Incarnation(checked(before.Incarnation.Starts + 1), nonce),
            Past = before.Past.After(before.Incarnation),
        };
        if (isThere)
        {
            Overwrite(disk, next, found.Copy);
            NameAgain(disk);
        }
        else
        {
            Create(disk, next);
        }

        disk.SyncDirectory();
        bool isRepaired = found is { IsDamaged: true, Record: not null };
        return new DirectoryLife(next.Identity, next.Incarnation, next.Past, next.InLog, isRepaired, next.ProtectsMs) { Logins = next.Logins };
    }

    /// <summary>
    /// The log knows of the life that has begun, durably. From now on a log that does not is an older one, put beside this file. Once at a start, when the log
    /// has been opened and before anything is said to another node.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="protectsMs">For so many milliseconds after it has heard from a leader the node votes for no other one in this life.</param>
    /// <exception cref="IOException">The device failed.</exception>
    public static void OnLogOpened(IDisk disk, uint protectsMs = 0)
    {
        ArgumentNullException.ThrowIfNull(disk);
        Found found = Read(disk, FileName, hasLog: true);
        if (found.Record is { } record && (record.InLog != record.Incarnation.Starts || record.ProtectsMs != protectsMs))
            Overwrite(disk, record with { InLog = record.Incarnation.Starts, ProtectsMs = protectsMs }, found.Copy);
    }

    /// <summary>Keeps what the node knows of logins for its next start, durably.</summary>
    /// <exception cref="IOException">The device failed.</exception>
    internal static void Remember(IDisk disk, LoginRule logins)
    {
        Found found = Read(disk, FileName, hasLog: true);
        if (found.Record is { } record && record.Logins != logins) Overwrite(disk, record with { Logins = logins }, found.Copy);
    }

    /// <summary>Whose the log beside the file must be, and the life that it must know of; default: not known. Changes nothing.</summary>
    internal static IdentityRecord Peek(IDisk disk) =>
        disk.List().FirstOrDefault(IsNameOf) is { } name ? Read(disk, name, hasLog: true).Record.GetValueOrDefault() : default;

    /// <summary>The newer copy. Two of different directories: a start without a log was interrupted, and a log beside them is of neither for certain.</summary>
    private static Found Read(IDisk disk, string name, bool hasLog)
    {
        using IDiskFile file = disk.Open(name);
        Span<byte> bytes = stackalloc byte[2 * IdentityRecord.Bytes];
        bytes.Clear();
        file.Read(0, bytes);
        IdentityRecord? first = IdentityRecord.TryRead(bytes[..IdentityRecord.Bytes]);
        IdentityRecord? second = IdentityRecord.TryRead(bytes[IdentityRecord.Bytes..]);
        if (first is not { } one) return new Found(second, Copy: 1, IsDamaged: true);
        if (second is not { } two) return new Found(one, Copy: 0, IsDamaged: true);
        if (one.Identity != two.Identity && hasLog) return new Found(null, Copy: 0, IsDamaged: true);
        return one.Incarnation.Starts < two.Incarnation.Starts ? new Found(two, Copy: 1, IsDamaged: false) : new Found(one, Copy: 0, IsDamaged: false);
    }

    /// <summary>The copy that was read is written last: it is whole until the other one is.</summary>
    private static void Overwrite(IDisk disk, in IdentityRecord record, int readCopy)
    {
        Span<byte> bytes = stackalloc byte[IdentityRecord.Bytes];
        record.Write(bytes);
        using IDiskFile file = disk.Open(FileName);

        // An earlier process may have ended before it synced the copy that was read: it is to be on the device before the other one is touched.
        file.Sync();
        foreach (int copy in (ReadOnlySpan<int>)[1 - readCopy, readCopy])
        {
            file.Write(copy * IdentityRecord.Bytes, bytes);
            file.Sync();
        }
    }

    /// <summary>A directory sync that failed under an earlier process leaves a name that is seen and is not on the device.</summary>
    private static void NameAgain(IDisk disk)
    {
        disk.Rename(FileName, AgainName);
        disk.Rename(AgainName, FileName);
    }

    /// <summary>Under another name first: a file of this name is whole.</summary>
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

    private static WrongDirectoryException Wrong(DirectoryOwner found, DirectoryOwner owner) =>
        new($"The data directory belongs to {found}, so {owner} cannot use it. Nothing has been changed.", found, owner);

    private static StorageDamagedException LogGone() => new(
        $"The log is missing, although the file '{FileName}' shows that this directory had one. Nothing has been changed. Restore the missing files. If they "
        + "are lost, keep a copy of the directory, and try 'dengine snapshot save FILE --data-dir DIR', which saves the newest snapshot if there is one. Only "
        + "then empty the directory ('dengine reset --data-dir DIR --yes'), and start from scratch or from a backup ('dengine snapshot restore'). If voters "
        + "have since been added to the cluster, list the other voters in cluster.initial_cluster before you start the node, and then run 'dengine replace N', "
        + "where N is the node ID.");

    private static StorageDamagedException Damaged(bool isThere) => new(
        $"The file '{FileName}', which identifies the data directory and its node, {(isThere ? "cannot be read" : "is missing")}, but the directory contains a "
        + "log. The directory is corrupted, or is a partial copy of another one. Nothing has been changed. Restore the file or the whole directory if you can. "
        + $"{ResetAdvice.Text}");

    /// <param name="Record">Null: neither copy can be believed.</param>
    /// <param name="Copy">The copy that it comes from.</param>
    /// <param name="IsDamaged">A copy could not be believed.</param>
    private readonly record struct Found(IdentityRecord? Record, int Copy, bool IsDamaged);
}
