using DEngine.Storage.Archive;
using DEngine.Storage.Disk;

namespace DEngine.Archive;

/// <summary>An archive in a directory. Several nodes may write to it concurrently, so it takes no lock.</summary>
/// <param name="root">
/// The full path of the directory. This class never creates it, because if a share were not mounted, the archive would grow on the node's own disk, and be lost
/// with that disk.
/// </param>
internal sealed class DirectoryArchive(string root) : IArchive
{
    /// <summary>The path of the file that this node wrote last, or null if there is no file to check for.</summary>
    private string? _lastWritten;

    public string Location => root;

    public IEnumerable<ArchiveItem> List(string prefix)
    {
        ThrowIfAbsent();

        // Skip folders such as lost+found, which are not part of the archive, and may be inaccessible to this user.
        return Guarded(() => new DirectoryInfo(root).GetDirectories($"{prefix}*")).Where(static folder => folder.Name.Count('-') == 2)
            .SelectMany(static folder => FilesIn(folder).Where(IsBackup).Concat(FilesIn(folder).Where(static file => !IsBackup(file)))

                // Another node may delete a file meanwhile.
                .Where(static file => file.Exists).Select(file => new ArchiveItem($"{folder.Name}/{file.Name}", file.Length)));
    }

    public Stream Open(string name) => Guarded(() =>
    {
        try
        {
            return new FileStream(PathOf(name), FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, bufferSize: 0);
        }
        catch (DirectoryNotFoundException gone)
        {
            // A folder is deleted with its last file.
            throw new FileNotFoundException(gone.Message, gone);
        }
    });

    public IArchiveUpload Create(string name)
    {
        ThrowIfAbsent();

        // This failure makes the leader list the archive immediately, so that it does not keep adding log files that no full backup precedes. If the file
        // is missing but its folder still has backups, another leader has merged it into a larger file.
        if (Interlocked.Exchange(ref _lastWritten, null) is { } last && !File.Exists(last) && !FilesIn(new FileInfo(last).Directory!).Any(IsBackup))
            throw new IOException(
                $"The most recently written archive file, {last}, is missing. "
                + "Files were deleted, or a network share was mounted or unmounted at that location.");
        return Guarded(() => new Upload(PathOf(name), path => Volatile.Write(ref _lastWritten, path)));
    }

    public void Delete(IReadOnlyList<string> names) => _ = Guarded(() =>
    {
        Volatile.Write(ref _lastWritten, null);
        foreach (string path in names.Select(PathOf).Where(File.Exists)) File.Delete(path);
        foreach (string folder in names.Select(name => Path.GetDirectoryName(PathOf(name))!).Distinct())
            if (Directory.Exists(folder) && !Directory.EnumerateFileSystemEntries(folder).Any()) Cleanup.Try(() => Directory.Delete(folder));
        return names;
    });

    public void Dispose()
    {
    }

    /// <summary>Runs an operation, and reports a missing permission as an <see cref="IOException"/>, like any other failure of the archive.</summary>
    private static T Guarded<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (UnauthorizedAccessException rejected)
        {
            throw new IOException(rejected.Message, rejected);
        }
    }

    private static bool IsBackup(FileInfo file) => file.Extension == ".snap";

    private static IEnumerable<FileInfo> FilesIn(DirectoryInfo folder) => Guarded(() =>
    {
        try
        {
            return folder.EnumerateFiles();
        }
        catch (DirectoryNotFoundException)
        {
            // The folder was deleted together with its last file.
            return [];
        }
    });

    private void ThrowIfAbsent()
    {
        if (!Directory.Exists(root))
            throw new IOException(
                $"The archive directory {root} does not exist, or this user cannot access it. Check the path and the mount. "
                + "For a new archive, create the directory first.");
    }

    private string PathOf(string name) => Path.Combine(root, name);

    private sealed class Upload : IArchiveUpload
    {
        /// <summary>
        /// The number of written bytes after which the file is synced. The node's log may be on the same device, and its next sync would have to wait for all
        /// data that has accumulated.
        /// </summary>
        private const long UnsyncedBytesMax = 8 << 20;

        private readonly string _path;
        private readonly Action<string> _onComplete;
        private readonly FileStream _file;
        private long _syncedBytes;
        private bool _isComplete;

        public Upload(string path, Action<string> onComplete)
        {
            (_path, _onComplete) = (path, onComplete);
            if (!Directory.Exists(Folder)) PrivateFiles.MakeDirectory(Folder);

            // The file contains stored values, so only the user that runs the process may read it.
            FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.Read, BufferSize = 0 };
            if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            _file = new FileStream($"{path}{ArchiveFile.PartialMark}{Path.GetRandomFileName()}", options);
        }

        private string Folder => Path.GetDirectoryName(_path)!;

        public void Write(ReadOnlyMemory<byte> bytes)
        {
            _file.Write(bytes.Span);
            if (_file.Position - _syncedBytes >= UnsyncedBytesMax) Sync();
        }

        public void Complete()
        {
            Sync();
            _file.Dispose();
            _isComplete = Guarded(() =>
            {
                File.Move(_file.Name, _path, overwrite: true);
                return true;
            });
            RealDisk.SyncNames(Folder);
            _onComplete(_path);
        }

        public void Dispose()
        {
            Cleanup.Try(_file.Dispose);
            if (!_isComplete) Cleanup.Try(() => File.Delete(_file.Name));
        }

        private void Sync()
        {
            _syncedBytes = _file.Position;
            DurableFile.Sync(_file.SafeFileHandle, _file.Name);
        }
    }
}
