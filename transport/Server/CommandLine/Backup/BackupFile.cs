using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Server.CommandLine.Snapshots;

/// <summary>
/// A file that gets its final name only when it is complete and durable. Until then, it is written as NAME.partial in the same directory. If it is disposed of
/// without <see cref="Complete"/>, nothing is left of it. It is not thread-safe.
/// </summary>
internal sealed class BackupFile : IDisposable
{
    private const string PartialSuffix = ".partial";

    private readonly string _path;
    private readonly bool? _replaces;
    private FileStream? _file;

    /// <param name="path">The file's final path.</param>
    /// <param name="replaces">
    /// Whether an existing file with that name may be replaced. Null means that it may not, and that the command has no option to allow it.
    /// </param>
    /// <exception cref="IOException">A file with that name already exists, or the file cannot be written there.</exception>
    /// <exception cref="UnauthorizedAccessException">The process has no permission to write the file there.</exception>
    public BackupFile(string path, bool? replaces)
    {
        if (path == "-")
        {
            throw new IOException("Cannot write a backup to standard output (-), because it is verified before it is saved. Specify a file; "
                + "for a file named -, use ./- as the path.");
        }

        _path = Path.GetFullPath(path);
        _replaces = replaces;
        ThrowIfTaken();

        // Overwrite anything that an earlier attempt left. The file holds every value, so only the process's user may read it.
        FileStreamOptions options = new() { Mode = FileMode.Create, Access = FileAccess.Write, Share = FileShare.None, BufferSize = 128 << 10 };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        _file = new FileStream(PartialPath, options);
    }

    /// <summary>The file's final path.</summary>
    public string FullPath => _path;

    private string PartialPath => _path + PartialSuffix;

    /// <summary>Writes the next bytes.</summary>
    /// <exception cref="IOException">The device is full or has failed.</exception>
    public void Write(ReadOnlySpan<byte> bytes) => Open().Write(bytes);

    /// <summary>Makes the file durable, and renames it to its final name.</summary>
    /// <param name="check">Called with the temporary path before the file is renamed. If it throws, nothing is left of the file.</param>
    /// <exception cref="IOException">A file with that name has appeared in the meantime, or the device failed.</exception>
    public void Complete(Action<string>? check = null)
    {
        Open().Flush();
        DurableFile.Sync(Open().SafeFileHandle, PartialPath);
        Open().Dispose();
        check?.Invoke(PartialPath);
        try
        {
            File.Move(PartialPath, _path, _replaces == true);
        }
        catch (IOException)
        {
            Dispose();
            ThrowIfTaken();
            throw;
        }

        _file = null;
        RealDisk.SyncNames(Path.GetDirectoryName(_path)!);
    }

    /// <summary>Deletes the file unless it was completed.</summary>
    public void Dispose()
    {
        if (_file is null) return;

        // Closing writes the buffered data, so it fails again if a full volume ended the backup.
        Cleanup.Try(_file.Dispose);
        _file = null;
        Cleanup.Try(() => File.Delete(PartialPath));
    }

    private FileStream Open()
    {
        Invariant.Holds(_file is not null, "a backup file is used only while it is open");
        return _file;
    }

    private void ThrowIfTaken()
    {
        if (_replaces != true && Path.Exists(_path))
            throw new IOException($"The file {_path} already exists. Specify another file{(_replaces is null ? "" : ", or use --force")}.");
    }
}
