using System.Numerics;
using DEngine.Core.Persistence;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Faster.Log;

/// <summary>
/// The file that records how much of a <see cref="FasterLogStorage"/> is durable. Each sync of the log writes such a record, called a commit, which is
/// unrelated to a Raft commit. Commits alternate between two locations, so that the previous commit stays intact while the next is written. Each commit is
/// stored twice, some pages apart, so that a single unreadable page loses none. The file gets its name only when it contains a durable commit.
/// </summary>
/// <remarks>
/// One of the two copies of a commit is intact on the device at any time, wherever a write was interrupted. So if neither copy can be read, the commit is
/// corrupted. It may have been the newest, and the previous commit lacks the votes and entries that were acknowledged with it (D10).
/// </remarks>
internal sealed class CommitFile : IDisposable
{
    public const string Name = "faster-log.commit";

    private const string NewName = "faster-log.commit.new";
    private const string TemporaryName = "faster-log.commit.again";
    private const int PageBytes = 4096;
    private const int Locations = 2;
    private const int Copies = 2;
    private const int FileBytes = (((Locations * Copies) - 1) * PageBytes) + FasterCommit.Bytes;

    private readonly IDiskFile _file;
    private readonly byte[] _sector = new byte[FasterCommit.Bytes];
    private readonly uint _unreadable;

    /// <param name="file">The file, which this object now owns.</param>
    /// <param name="newest">The newest commit in the file.</param>
    /// <param name="unreadable">One bit for each location in which no commit can be read.</param>
    private CommitFile(IDiskFile file, FasterCommit newest, uint unreadable = 0)
    {
        _file = file;
        _unreadable = unreadable;
        Newest = newest;
    }

    /// <summary>The newest durable commit.</summary>
    public FasterCommit Newest { get; private set; }

    /// <summary>The number of copies that could not be read. <see cref="Renew"/> rewrites them.</summary>
    public int Repairs => BitOperations.PopCount(_unreadable);

    public static bool IsIn(IDisk disk) => disk.Exists(Name) || disk.Exists(TemporaryName);

    /// <summary>Creates the file with its first commit, which is durable on return.</summary>
    public static CommitFile Create(IDisk disk, FasterCommit first)
    {
        disk.Delete(NewName);
        var file = new CommitFile(disk.Create(NewName), first);
        try
        {
            // Write to both locations, so that at most one is ever without a commit: the one that was being written during a crash.
            file.Put(first, turn: (first.Sequence + 1) % Locations);
            file.Write(first);
            disk.Rename(NewName, Name);
            disk.SyncDirectory();
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Opens the existing file without changing it.</summary>
    /// <exception cref="StorageDamagedException">A commit in it cannot be read, and may have been the newest.</exception>
    public static CommitFile Open(IDisk disk)
    {
        IDiskFile file = disk.Open(disk.Exists(Name) ? Name : TemporaryName);
        FasterCommit? newest = null;
        uint unreadable = file.Length < FileBytes ? uint.MaxValue : 0;
        Span<byte> sector = stackalloc byte[FasterCommit.Bytes];
        for (int place = 0; place < Locations * Copies && unreadable != uint.MaxValue; place++)
        {
            FasterCommit? commit = file.Read(place * PageBytes, sector) < sector.Length ? null : FasterCommit.Read(sector);
            if (commit is null) unreadable |= 1u << place;
            else if (newest is null || commit.Sequence > newest.Sequence) newest = commit;
        }

        // The two copies of a commit are Turns positions apart.
        if (newest is not null && (unreadable & unreadable >> Locations) == 0) return new CommitFile(file, newest, unreadable);
        file.Dispose();
        throw FasterLogErrors.Commit(Name);
    }

    /// <summary>
    /// Makes the commit that was found durable, regardless of how far the previous process got. If that process's sync failed, it left pages and names that are
    /// visible and count as clean, but are not on the device. Only writing and renaming them again makes the next sync reliable.
    /// </summary>
    public void Renew(IDisk disk, FasterCommit found)
    {
        disk.Delete(NewName);
        for (int turn = _unreadable == 0 ? 1 : 0; turn < Locations; turn++)
        {
            found = found with { Sequence = found.Sequence + 1 };
            WriteCopiesSeparately(found);
        }

        if (disk.Exists(Name)) disk.Rename(Name, TemporaryName);
        disk.Rename(TemporaryName, Name);
        disk.SyncDirectory();
    }

    /// <summary>
    /// Writes and syncs the two copies one after the other, starting with an unreadable one, because the state of the other copy on the device is unknown
    /// before a sync.
    /// </summary>
    private void WriteCopiesSeparately(FasterCommit commit)
    {
        int turn = (int)(commit.Sequence % Locations);
        int first = (int)(_unreadable >> (Locations + turn) & 1);
        commit.Write(_sector);
        foreach (int copy in (ReadOnlySpan<int>)[first, 1 - first])
        {
            _file.Write(((copy * Locations) + turn) * PageBytes, _sector);
            _file.Sync();
        }

        Newest = commit;
    }

    /// <summary>Writes a commit, which is durable on return.</summary>
    /// <exception cref="IOException">The device failed, so it is unknown which commit will be found.</exception>
    public void Write(FasterCommit commit)
    {
        Put(commit, commit.Sequence % Locations);
        _file.Sync();
        Newest = commit;
    }

    public void Dispose() => _file.Dispose();

    private void Put(FasterCommit commit, long turn)
    {
        commit.Write(_sector);
        for (int copy = 0; copy < Copies; copy++) _file.Write(((copy * Locations) + turn) * PageBytes, _sector);
    }
}
