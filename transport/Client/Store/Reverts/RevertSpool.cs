namespace DEngine.Store;

/// <summary>
/// Stores the changes of a plan in order: in memory while they are small, and otherwise in a temporary file that only this user can read. All changes are added
/// before any is read. It is not thread-safe.
/// </summary>
internal sealed class RevertSpool : IDisposable
{
    private const int MemoryBytesMax = 4 << 20;

    private BinaryWriter _writer = new(new MemoryStream());
    private long _bytes;

    private Stream Stream { get => field ??= _writer.BaseStream; set; }

    /// <exception cref="IOException">The temporary file cannot be written.</exception>
    public void Add(in RevertChange change)
    {
        if (Stream is MemoryStream memory && _bytes + change.Key.Length + change.Value.Length > MemoryBytesMax)
        {
            _writer = new BinaryWriter(Stream = CreateFile());
            memory.WriteTo(Stream);
        }

        _writer.Write((byte)change.Action);
        _writer.Write(change.Revision);
        _writer.Write(change.Key.Length);
        _writer.Write(change.Key.Span);
        _writer.Write(change.Value.Length);
        _writer.Write(change.Value.Span);
        _bytes = Stream.Position;
    }

    /// <summary>Flushes after the last change, so that a full disk is detected while the plan is being created.</summary>
    public void Complete() => _writer.Flush();

    /// <summary>Enumerates the changes. Several enumerations may be interleaved.</summary>
    public IEnumerable<RevertChange> Read()
    {
        using BinaryReader reader = new(Stream, System.Text.Encoding.UTF8, leaveOpen: true);
        for (long position = 0; position < _bytes;)
        {
            Stream.Position = position;
            (var action, long revision) = ((RevertAction)reader.ReadByte(), reader.ReadInt64());
            var change = new RevertChange(action, reader.ReadBytes(reader.ReadInt32()), reader.ReadBytes(reader.ReadInt32()), revision);
            position = Stream.Position;
            yield return change;
        }
    }

    public void Dispose()
    {
        try
        {
            _writer.Dispose();
        }
        catch (IOException)
        {
            // The disk is full, and what could not be written is no longer needed.
        }
    }

    private static FileStream CreateFile()
    {
        string path = Path.Combine(Path.GetTempPath(), $"dengine-revert-{Path.GetRandomFileName()}");
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = 64 << 10 };
        try
        {
            if (OperatingSystem.IsWindows())
            {
                options.Options = FileOptions.DeleteOnClose;
                return new FileStream(path, options);
            }

            // Unlink the file immediately, so that a process that is killed leaves no values behind.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            var file = new FileStream(path, options);
            File.Delete(path);
            return file;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"Cannot create the temporary file for a large revert plan: {error.Message} Set TMPDIR to a directory with free space.", error);
        }
    }
}
