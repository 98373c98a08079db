using System.Globalization;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Durable;
using DEngine.Directories;
using DEngine.Platform;
using DEngine.Storage.Disk;

namespace DEngine.StateMachines;

/// <summary>
/// The directories of one durable state machine, as <c>machines/NAME-ID</c> in a node's data directory. An empty file <c>NAME-ID.referenced</c> marks each
/// one that a checkpoint may reference, and <c>NAME-ID.sync-failed</c> each one that could not be flushed. Nothing is read before the first call, which comes
/// after the data directory has been locked.
/// </summary>
internal sealed class MachineDirectories(string dataDirectory, string name) : IStateDirectories
{
    private const string FolderName = "machines";
    private const string MarkSuffix = ".referenced";
    private const string SyncFailedSuffix = ".sync-failed";
    private const int IdDigits = 16;

    private readonly string _folder = Path.Combine(dataDirectory, FolderName);
    private readonly Lock _gate = new();
    private StateDirectory[]? _directories;

    /// <summary>The directories that earlier processes left without a mark. Null once they have been deleted.</summary>
    private StateDirectory[]? _leftovers;

    /// <summary>Copies the directories of all state machines of a stopped node.</summary>
    public static void CopyAll(string dataDirectory, string newDataDirectory)
    {
        string folder = Path.Combine(dataDirectory, FolderName);
        if (Directory.Exists(folder)) Copy(folder, Path.Combine(newDataDirectory, FolderName));
    }

    /// <summary>
    /// Moves the directories of all state machines of a stopped node to another data directory. If their folder is a link or a mount point, they stay, and the
    /// node deletes them once no checkpoint references them.
    /// </summary>
    public static void MoveAll(string dataDirectory, string newDataDirectory)
    {
        var folder = new DirectoryInfo(Path.Combine(dataDirectory, FolderName));
        if (folder is { Exists: true, LinkTarget: null }) Cleanup.Try(() => folder.MoveTo(Path.Combine(newDataDirectory, FolderName)));
    }

    /// <summary>Deletes the directories of all state machines of a stopped node. Anything else in the folder stays.</summary>
    public static void DeleteAll(string dataDirectory)
    {
        string folder = Path.Combine(dataDirectory, FolderName);
        if (!Directory.Exists(folder)) return;
        foreach (string path in Directory.GetDirectories(folder).Where(static entry => EndsWithId(entry, ""))) Directory.Delete(path, recursive: true);
        foreach (string path in Directory.GetFiles(folder).Where(static entry => EndsWithId(entry, MarkSuffix) || EndsWithId(entry, SyncFailedSuffix)))
            File.Delete(path);
        if (Directory.GetFileSystemEntries(folder).Length == 0) Directory.Delete(folder);
    }

    public IReadOnlyList<StateDirectory> List()
    {
        lock (_gate) return _directories ??= Load();
    }

    public StateDirectory Create()
    {
        DeleteLeftovers();
        ulong id = SystemRandom.Next();
        var directory = new StateDirectory(id, Path.Combine(_folder, $"{name}-{id:x16}")) { IsBeingFilled = true };
        Run(() => OfflineDirectory.MakeForOwnerOfParent(directory.Path));
        lock (_gate) _directories = [.. List(), directory];
        return directory;
    }

    public void Sync(StateDirectory directory) => Run(() =>
    {
        if (!Directory.Exists(directory.Path)) throw new DirectoryNotFoundException("The directory is missing.");
        if (!File.Exists(directory.Path + MarkSuffix)) File.Create(directory.Path + MarkSuffix).Dispose();
        foreach (string path in (string[])[directory.Path, _folder, dataDirectory]) RealDisk.SyncNames(path);
    });

    public void SetSyncFailed(StateDirectory directory, bool hasFailed) => Cleanup.Try(() =>
    {
        // The marker needs no fsync. After a power loss, the state machine's own records of applied entries show what has reached the disk.
        if (hasFailed) File.Create(directory.Path + SyncFailedSuffix).Dispose();
        else File.Delete(directory.Path + SyncFailedSuffix);
    });

    public void Delete(StateDirectory directory) => Run(() =>
    {
        File.Delete(directory.Path + MarkSuffix);
        if (Directory.Exists(directory.Path)) Directory.Delete(directory.Path, recursive: true);
        File.Delete(directory.Path + SyncFailedSuffix);
        lock (_gate) _directories = [.. List().Where(other => other != directory)];
    });

    /// <summary>Whether a path ends in "-ID" followed by a suffix.</summary>
    private static bool EndsWithId(string path, string suffix)
    {
        int start = path.Length - suffix.Length - IdDigits;
        return start > 0 && path[start - 1] == '-' && path.EndsWith(suffix, StringComparison.Ordinal)
            && ulong.TryParse(path.AsSpan(start, IdDigits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out _);
    }

    private static void Copy(string folder, string newFolder)
    {
        RealDisk.MakeDirectory(newFolder);
        foreach (string file in Directory.GetFiles(folder)) NodeFileCopy.Make(file, Path.Combine(newFolder, Path.GetFileName(file)));
        foreach (string inner in Directory.GetDirectories(folder)) Copy(inner, Path.Combine(newFolder, Path.GetFileName(inner)));
    }

    /// <summary>Converts failures to the exceptions by which a replica decides how to recover.</summary>
    private static void Run(Action action)
    {
        try
        {
            action();
        }
        catch (IOException failure) when (RealDisk.IsFull(failure))
        {
            throw new DiskFullException(failure.Message, failure);
        }
        catch (UnauthorizedAccessException failure)
        {
            throw new IOException(failure.Message, failure);
        }
    }

    private StateDirectory[] Load()
    {
        List<StateDirectory> found = [];
        foreach (string path in Directory.Exists(_folder) ? Directory.GetDirectories(_folder) : [])
        {
            string own = Path.GetFileName(path);
            if (own.Length == name.Length + 1 + IdDigits && own.StartsWith($"{name}-", StringComparison.Ordinal)
                && ulong.TryParse(own.AsSpan(name.Length + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id))
            {
                StorageDamagedException? corruption = File.Exists(path + SyncFailedSuffix) ? StateDirectory.EarlierSyncFailure(path) : null;
                found.Add(new StateDirectory(id, path) { IsReferenced = File.Exists(path + MarkSuffix), Corruption = corruption });
            }
        }

        _leftovers = [.. found.Where(static directory => !directory.IsReferenced)];
        return [.. found];
    }

    /// <summary>
    /// Deletes the unmarked directories that earlier processes left. Otherwise, a node that is repeatedly killed while it restores at startup would fill its
    /// disk with partial states.
    /// </summary>
    private void DeleteLeftovers()
    {
        StateDirectory[] leftovers;
        lock (_gate)
        {
            _ = List();
            (leftovers, _leftovers) = (_leftovers ?? [], null);
        }

        // A leftover that cannot be deleted stays listed, so the node tries again later, and logs the failure then.
        foreach (StateDirectory leftover in leftovers.Where(static directory => !directory.IsReferenced)) Cleanup.Try(() => Delete(leftover));
    }
}
